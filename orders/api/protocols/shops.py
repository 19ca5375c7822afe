"""A merchant's public settings, and the merchant that a hostname serves."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import urlsplit

from django.conf import settings
from django.core.exceptions import DisallowedHost
from django.http import HttpRequest
from django.http.request import split_domain_port

from orders.api.protocols.caches import ExpiringCache
from orders.api.public_url import public_url
from orders.handlers.modes import offered_handlers, provider_mode, with_credentials
from orders.models import AgentSettings, Merchant, MerchantHost
from orders.platforms.payment_settings import PaymentSettings, payment_forms_of, payment_settings_of


@dataclass(frozen=True, slots=True, kw_only=True)
class Shop:
    """`links` and `texts` have what the merchant entered; `handlers` has the offered ones."""

    id: str
    name: str
    hosts: tuple[str, ...]
    links: Mapping[str, str]
    handlers: Mapping[str, PaymentSettings]
    # Configured but not offered. The core rejects a payment at one, unless it has been made.
    withheld: tuple[str, ...] = ()
    accepts_buyer_payments: bool = False  # an offered handler has a form on the buyer's page
    verifies_buyer_entry: bool = False  # the buyer can pay there without the agent's mandate
    accepts_guests: bool = False
    offers_completion: bool = True  # Sarvex's MCP server has `complete_checkout`
    modes: Mapping[str, bool | None] = field(default_factory=dict)  # `livemode` of each offered one
    locale: str = "en"
    support_email: str = ""
    texts: Mapping[str, str] = field(default_factory=dict)
    logo_url: str = ""
    colour: str = ""
    card_handler: str = ""
    sells_to_eu: bool | None = None
    openai_challenge: str = ""
    has_store: bool = False

    def public_number(self, order: Mapping[str, Any]) -> str:
        """Return `Order.public_number` from a completion's response, without a query."""
        return order.get("merchant_order_id" if self.has_store else "number") or ""


_shops: ExpiringCache[str, Shop] = ExpiringCache()
_merchants_by_host: ExpiringCache[str, str] = ExpiringCache()


def shop_of(merchant_id: str) -> Shop:
    """Return an existing merchant's settings, at most a few seconds old."""
    return _shops.load(merchant_id, _read_shop)


def find_shop(merchant_id: str | None) -> Shop | None:
    """Return None if there is no such merchant."""
    try:
        return shop_of(merchant_id) if merchant_id else None
    except Merchant.DoesNotExist:
        return None


def merchant_of_host(request: HttpRequest) -> str | None:
    """Return the id of the host's merchant, or else of the default merchant.

    A host outside `ALLOWED_HOSTS` has none.
    """
    try:
        host, _ = split_domain_port(request.get_host())
    except DisallowedHost:
        return None
    return _merchants_by_host.load(host, _read_merchant_id) or None


def merchant_of_public_url() -> str | None:
    """Return the id of the merchant that the host of `SARVEX_URL` serves."""
    if not settings.SARVEX_URL:
        return None
    host, _ = split_domain_port(urlsplit(settings.SARVEX_URL).netloc)
    return _merchants_by_host.load(host, _read_merchant_id) or None


def shop_url(request: HttpRequest, shop: Shop) -> str:
    """Return a URL that serves this merchant: without an API key, only the host selects it."""
    url = public_url(request)
    if not shop.hosts or urlsplit(url).hostname in shop.hosts:
        return url
    scheme = urlsplit(url).scheme
    if merchant_of_host(request) == shop.id:
        return f"{scheme}://{request.get_host()}"
    return f"{scheme}://{shop.hosts[0]}"


def only_merchant() -> str | None:
    """Return the id of the installation's merchant, unless there are several."""
    ids = list(Merchant.objects.values_list("id", flat=True)[:2])
    return ids[0] if len(ids) == 1 else None


def _read_shop(merchant_id: str) -> Shop:
    merchant, stored = (
        with_credentials(Merchant.objects.get(id=merchant_id)),
        AgentSettings.of(merchant_id),
    )
    configured, offered = payment_settings_of(merchant, stored.payment), offered_handlers(merchant)
    forms = [form for name, form in payment_forms_of(merchant).items() if name in offered]
    return Shop(
        id=merchant.id,
        name=merchant.name,
        hosts=tuple(merchant.hosts.order_by("id").values_list("host", flat=True)),
        links=stored.links,
        handlers={name: values for name, values in configured.items() if name in offered},
        withheld=tuple(name for name in configured if name not in offered),
        accepts_buyer_payments=bool(forms),
        verifies_buyer_entry=any(form.verifies_entry for form in forms),
        accepts_guests=stored.accepts_guests,
        offers_completion=stored.offers_completion,
        modes={name: provider_mode(name, merchant) for name in offered},
        locale=merchant.locale,
        support_email=merchant.support_email,
        texts=stored.texts,
        logo_url=stored.logo_url,
        colour=stored.colour,
        card_handler=stored.card_handler,
        sells_to_eu=stored.sells_to_eu,
        openai_challenge=stored.openai_challenge,
        has_store=merchant.store_id is not None,
    )


def _read_merchant_id(host: str) -> str:
    if row := MerchantHost.objects.filter(host=host).first():
        return row.merchant_id
    default: str = settings.SARVEX_DEFAULT_MERCHANT
    return default if default and Merchant.objects.filter(id=default).exists() else ""
