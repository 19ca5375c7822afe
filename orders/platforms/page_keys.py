"""The public keys that the buyer's page needs, which setup takes together with credentials."""

from __future__ import annotations

from datetime import datetime

from django.core.exceptions import ValidationError

from orders.errors import Invalid
from orders.handlers.credentials import CredentialField
from orders.handlers.modes import provider_mode
from orders.handlers.registry import label_of, schema_of
from orders.merchants.credential_change import Accounts
from orders.merchants.lookup import find_merchant
from orders.models import AgentSettings
from orders.platforms.agent_settings import TEST_KEY_PREFIXES, set_agent_settings
from orders.platforms.payment_settings import FIELDS

PAGE_KEY = "publishable_key"
HANDLERS = ("stripe", "adyen")  # Braintree's is only for Google Pay


def page_key_field(handler: str) -> CredentialField | None:
    """Return None if the handler needs no key, or a custom one has it among its credentials."""
    schema = schema_of(handler) if handler in HANDLERS else None
    if schema is None or any(field.name == PAGE_KEY for field in schema.fields):
        return None
    return next(field for field in FIELDS[handler] if field.name == PAGE_KEY)


def stored_page_key(merchant_id: str, handler: str) -> str:
    return str(AgentSettings.of(merchant_id).payment.get(handler, {}).get(PAGE_KEY, ""))


def set_page_key(*, merchant_id: str, handler: str, key: str, actor: str, now: datetime) -> None:
    """Store the key, or remove it if it is empty. Raises `ValidationError`.

    An unchanged key is not checked, so it never blocks an urgent change of credentials.
    """
    if key == stored_page_key(merchant_id, handler):
        return
    name = f"{handler}.{PAGE_KEY}"
    try:
        set_agent_settings(merchant_id=merchant_id, values={name: key}, actor=actor, now=now)
    except Invalid as error:
        raise ValidationError({PAGE_KEY: error.extra_fields["errors"][name]}) from None


def page_key_problem(merchant_id: str, handler: str) -> str:
    """Return why a configured handler's key cannot work, or an empty string."""
    if not (field := page_key_field(handler)):
        return ""
    key = stored_page_key(merchant_id, handler)
    is_test_key = key.startswith(TEST_KEY_PREFIXES)
    is_live = provider_mode(handler, find_merchant(merchant_id))
    if not key:
        reason = "is missing"
    elif is_test_key and is_live:
        reason = "is a test key, but the credentials are live"
    elif not is_test_key and is_live is False:
        reason = "is a live key, but the credentials are for testing"
    else:
        return ""
    return (
        f"Buyers cannot pay with {label_of(handler)} on the buyer's page:"
        f" the {field.label.lower()} {reason}."
    )


def kept_key_warnings(
    merchant_id: str, handler: str, accounts: Accounts, *, previous_key: str
) -> list[str]:
    """After a change of credentials, warn of a key from the previous mode or account."""
    field = page_key_field(handler)
    if not (field and previous_key) or previous_key != stored_page_key(merchant_id, handler):
        return []
    if problem := page_key_problem(merchant_id, handler):
        return [problem]
    if accounts.present not in ("", accounts.next):
        return [f"Replace the {field.label.lower()} too, if it belongs to the previous account."]
    return []
