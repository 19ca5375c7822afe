"""Allow one payment per `merchant_order_id`, however many checkouts are created for it.

A checkout holds the merchant's order from before its charge is sent until its payment is fully
returned. A unique constraint decides between concurrent checkouts.
"""

from __future__ import annotations

from itertools import chain

from django.db import IntegrityError, transaction
from django.db.models import Q

from idempotency.rows import Rows, write
from orders.base.constraints import violated_constraint
from orders.core import locks
from orders.models import CheckoutSession, ExternalMovement, Merchant, Operation, Order

ONE_PAYMENT = "one_paid_checkout_per_merchant_order"


def paid_by_another(checkout: CheckoutSession) -> CheckoutSession | None:
    """Return another checkout that paid, or may have paid, the locked checkout's merchant order.

    A checkout has no hold if it started while the merchant allowed multiple payments, or before
    holds existed. It may still have paid, even if it has no order yet. Checkouts in progress are
    therefore read before orders: if one completes in between, the second query finds its order.
    """
    merchant = checkout.merchant
    if checkout.merchant_order_id and merchant.order_payments == Merchant.OrderPayments.MANY:
        # This charge takes no hold. Lock the setting, so that the first charge after a switch to
        # single payments sees this one.
        merchant.order_payments = locks.order_payments(merchant.id)
    merchant_order_id = checkout.exclusive_order_id
    if merchant_order_id is None:
        return None
    being_paid = CheckoutSession.completing_for(merchant.id, merchant_order_id).exclude(
        id=checkout.id
    )
    in_progress = list(being_paid)
    orders = Order.objects.filter(merchant=merchant, merchant_order_id=merchant_order_id)
    # The same number in a previously connected store is a different order.
    orders = orders.filter(Q(store_order=None) | Q(store_order__store=merchant.store_id))
    other_orders = (
        orders.exclude(checkout=checkout).select_related("checkout").order_by("created_at")
    )
    paid_checkouts = (order.checkout for order in other_orders if _may_have_money(order.checkout))
    holders = CheckoutSession.objects.filter(
        merchant=merchant, pays_merchant_order=merchant_order_id
    )
    return next(chain(paid_checkouts, in_progress, holders.exclude(id=checkout.id)), None)


def sync_merchant_order_hold(checkout: CheckoutSession, changed: Order | None = None) -> Rows:
    """Hold the merchant's order while the locked checkout may have funds, or else release it.

    `changed` is an order of the checkout with unsaved changes. Returns the rows to write.

    If funds return to the merchant after another checkout took the hold, that checkout keeps it.
    Both payments are then listed as anomalies.
    """
    merchant_order_id = checkout.exclusive_order_id
    is_held = checkout.pays_merchant_order is not None
    if merchant_order_id is None and not is_held:
        return []
    if _may_have_money(checkout, changed):
        if merchant_order_id is not None and not is_held:
            _hold(checkout, merchant_order_id)
    elif is_held:
        checkout.pays_merchant_order = None
    return [checkout]


def _hold(checkout: CheckoutSession, merchant_order_id: str) -> None:
    """Save the checkout with its hold on the merchant's order, unless another has it."""
    checkout.pays_merchant_order = merchant_order_id
    try:
        with transaction.atomic():  # a savepoint, so that the transaction survives a violation
            write([checkout])
    except IntegrityError as error:
        if violated_constraint(error) != ONE_PAYMENT:
            raise
        checkout.pays_merchant_order = None


def _may_have_money(checkout: CheckoutSession, changed: Order | None = None) -> bool:
    if checkout.status == CheckoutSession.Status.COMPLETING:
        return True
    orders = [changed if order == changed else order for order in checkout.orders.all()]
    counted = (order for order in orders if not checkout.merchant.excludes(order.livemode))
    if any(map(_is_money_left, counted)):
        return True
    contradicted = checkout.operations.filter(
        type=Operation.Type.CHARGE, contradiction_ended_at=None
    ).exclude(contradicted_by="")
    return contradicted.exclude(
        contradicted_by__in=[order.payment_reference for order in orders]
    ).exists()


def _is_money_left(order: Order) -> bool:
    """Whether the merchant has any of the order's funds, or may get them back.

    A pending refund may still fail, and an open dispute may still be won.
    """
    if order.payment_status == Order.Payment.VOIDED:
        return bool(order.provider_differs)
    returned = order.amount_refunded
    for movement in order.external_movements.all():
        if movement.counts_in(order.currency):
            if movement.status == ExternalMovement.Status.PENDING:
                returned -= movement.amount
            elif movement.status == ExternalMovement.Status.LOST:
                returned += movement.amount
    return returned < order.amount_captured or not order.amount_captured
