"""Violations of the constraints on stores, stock holds and store-priced checkouts."""

from orders.models import CheckoutSession, StockHold, Store, StoreOrder
from tests.audit.rules import Violation
from tests.orders.models.lifecycles import CHECKOUTS
from tests.orders.models.rows import a_checkout, an_order


def pending_and_never_due():
    order = an_order()
    store = Store.objects.create(merchant=order.merchant, kind="http", url="https://shop.example")
    StoreOrder.objects.create(order=order, store=store, due_at=None)


def held_twice():
    checkout = a_checkout()
    for _ in range(2):
        StockHold.objects.create(checkout=checkout, merchant=checkout.merchant, sku="A", quantity=1)


def changed(*, status="open", pricing=None, version=1):
    def violate():
        rows = CheckoutSession.objects.filter(id=a_checkout(pricing=pricing).id)
        rows.update(status=status)
        rows.update(line_items=[{"sku": "OTHER"}], version=version)

    return violate


BY_STORE = {"store_id": None}
VIOLATIONS = [
    Violation("unwritten_store_orders_stay_due", "an order left unwritten", pending_and_never_due),
    Violation("one_hold_per_checkout_and_sku", "stock held twice", held_twice),
    Violation(CHECKOUTS, "a merchant's basket changed", changed()),
    Violation(CHECKOUTS, "a cart changed in its version", changed(pricing=BY_STORE, version=0)),
    Violation(
        CHECKOUTS, "a cart changed during payment", changed(pricing=BY_STORE, status="completing")
    ),
]
