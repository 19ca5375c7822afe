"""Keep `Merchant.is_live` current, and release test orders' holds when a merchant goes live."""

from __future__ import annotations

from django.core.exceptions import NON_FIELD_ERRORS, ValidationError
from django.db import transaction
from django.db.models import F
from django.db.models.functions import Now

from orders.core.noted_holds import announce_later
from orders.handlers.modes import provider_mode, with_credentials
from orders.handlers.registry import schema_of
from orders.merchants.lookup import find_merchant
from orders.models import (
    CheckoutSession,
    LostSpend,
    Merchant,
    Operation,
    Order,
    Reservation,
    StockHold,
)
from orders.models.secrets import SecretUnreadable

NO_TIME_ZONE = (
    "Choose the time zone before you go live, because a sale stays in the month that it is booked"
    " in. Choose it under Account > Settings, or pass --time-zone to create_merchant or"
    " set_merchant. UTC is a valid choice."
)


def update_mode(merchant_id: str, *, changed_handler: str = "") -> None:
    """Derive the merchant's mode from its credentials, in the transaction that changed them.

    Raises `ValidationError` if `changed_handler` would make it live without a time zone.
    """
    with transaction.atomic(savepoint=False):
        merchant = find_merchant(merchant_id, lock=True)
        is_live = _has_live_provider(merchant)
        if is_live == merchant.is_live:
            return
        if is_live and changed_handler and not merchant.chosen_time_zone:
            raise ValidationError({NON_FIELD_ERRORS: NO_TIME_ZONE})
        Merchant.objects.filter(id=merchant_id).update(is_live=is_live)
        if is_live:
            _release_test_orders(merchant)
            return
        announce_later(Order.objects.filter(merchant=merchant, livemode=False))
        if Order.objects.filter(merchant=merchant, livemode=True).exists():
            _disable_test_providers(merchant, keep=changed_handler)


def update_modes() -> None:
    """Catch up with modes that changed without a write, as when credentials become readable."""
    for merchant in Merchant.objects.all():
        if _has_live_provider(merchant) != merchant.is_live:
            update_mode(merchant.id)


def _has_live_provider(merchant: Merchant) -> bool:
    """A disabled provider counts. Unreadable credentials do not prove that it has none."""
    merchant = with_credentials(merchant)
    for name, row in merchant.pinned_credentials.items():
        try:
            if schema_of(name) and row.values() and provider_mode(name, merchant):
                return True
        except SecretUnreadable:
            if merchant.is_live:
                return True
    return False


def _release_test_orders(merchant: Merchant) -> None:
    """Free their order numbers, stock and budgets, and announce their shipping hold.

    The rows are locked in the order in which payments lock them.
    """
    orders = Order.objects.filter(merchant=merchant, livemode=False)
    # A cancelled order holds nothing, and its checkout may have been paid again.
    checkouts = orders.exclude(status=Order.Status.CANCELLED).values("checkout")
    CheckoutSession.objects.filter(id__in=checkouts).update(pays_merchant_order=None)
    announce_later(orders)
    sold = merchant.products.filter(test_sold__gt=0)
    locked = list(sold.select_for_update(no_key=True).order_by("sku").values_list("id", flat=True))
    sold.filter(id__in=locked).update(stock=F("stock") + F("test_sold"), test_sold=0)
    StockHold.objects.filter(checkout__in=checkouts).delete()
    charges = merchant.operations.filter(type=Operation.Type.CHARGE, livemode=False)
    unresolved = charges.exclude(status__in=Operation.FINAL).values("checkout")
    StockHold.objects.filter(checkout__in=unresolved).delete()
    reservations = Reservation.objects.filter(mandate__merchant=merchant, operation__livemode=False)
    reservations.update(held=0, spent=0, late=0, updated_at=Now())
    LostSpend.objects.filter(mandate__merchant=merchant, livemode=False).update(amount=0)


def _disable_test_providers(merchant: Merchant, *, keep: str) -> None:
    """Keep a forgotten test provider out of use when a real shop loses its last live one."""
    rows = merchant.provider_credentials.exclude(handler=keep).exclude(sealed={})
    names = [row.handler for row in rows if provider_mode(row.handler, merchant) is False]
    rows.filter(handler__in=names).update(is_disabled=True)
