"""A merchant's payment providers, as pages and commands show them."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from django.conf import settings
from django.utils.module_loading import import_string
from django.utils.text import get_text_list

from orders.handlers.defaults import implements
from orders.handlers.modes import provider_mode, with_credentials
from orders.handlers.registry import known_handlers, label_of
from orders.merchants.credentials import readable_values, schemas
from orders.models import Merchant, ProviderCredential


@dataclass(frozen=True, slots=True, kw_only=True)
class ProviderStatus:
    """One handler's set-up for a merchant. It holds no credential values."""

    handler: str
    label: str
    is_configured: bool
    webhook_url: str
    changed_at: datetime | None
    lacks_webhook_secret: bool = False  # it is configured, but its events are rejected
    is_disabled: bool = False


@dataclass(frozen=True, slots=True)
class Modes:
    """The names of a merchant's handlers. `other` ones are live, or do not report test mode."""

    test: list[str]
    other: list[str]

    @property
    def test_labels(self) -> str:
        return get_text_list([label_of(name) for name in self.test], "and")

    @property
    def other_labels(self) -> str:
        return get_text_list([label_of(name) for name in self.other], "and")


def providers_of(merchant_id: str) -> list[ProviderStatus]:
    """Return each handler that stores credentials, the configured ones first."""
    rows = _rows(merchant_id)
    providers = []
    for name, schema in schemas().items():
        stored = rows[name].sealed.keys() if name in rows else set()
        is_configured = name in rows and stored >= set(schema.required)
        webhook_secret = schema.webhook.secret_field
        providers.append(
            ProviderStatus(
                handler=name,
                label=label_of(name),
                is_configured=is_configured,
                is_disabled=is_configured and rows[name].is_disabled,
                webhook_url=webhook_url(merchant_id, name),
                changed_at=rows[name].updated_at if name in rows else None,
                lacks_webhook_secret=is_configured and webhook_secret not in ("", *stored),
            )
        )
    return sorted(providers, key=lambda provider: not provider.is_configured)


def modes_of(merchant: Merchant, *, only_enabled: bool = False) -> Modes:
    """Sort the handlers that the merchant can use by mode, with one query and no request."""
    merchant = with_credentials(merchant)
    rows, known_schemas, modes = merchant.pinned_credentials, schemas(), Modes([], [])
    for name in known_handlers():
        if only_enabled and name in rows and rows[name].is_disabled:
            continue
        if name not in known_schemas:  # Sarvex cannot see its credentials, so it may be in use
            is_test = _is_test(name, merchant)
        elif name in rows and rows[name].sealed.keys() >= set(known_schemas[name].required):
            is_readable = readable_values(rows[name]).keys() == rows[name].sealed.keys()
            is_test = is_readable and _is_test(name, merchant)
        else:
            continue
        (modes.test if is_test else modes.other).append(name)
    return modes


def webhook_url(merchant_id: str, handler: str) -> str:
    """Return the URL for the provider's events, with a placeholder if `SARVEX_URL` is unset."""
    base = settings.SARVEX_URL.rstrip("/") or "https://YOUR-HOST"
    return f"{base}/handlers/{handler}/{merchant_id}/events"


def _rows(merchant_id: str) -> dict[str, ProviderCredential]:
    return {row.handler: row for row in ProviderCredential.objects.filter(merchant=merchant_id)}


def _is_test(name: str, merchant: Merchant) -> bool:
    if not implements(import_string(settings.PAYMENT_HANDLERS[name]), "uses_live_account"):
        return False
    return provider_mode(name, merchant) is False
