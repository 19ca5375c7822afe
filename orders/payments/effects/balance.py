"""What happens to a locked order's money and status, and what is said of it.

Each function changes the order and returns the rows that are to be written: the order itself, the
lines and the events that belong to the change. The caller's transaction holds the order's lock.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from django.db.models import Q
from django.db.models.functions import Now

from idempotency.rows import Rows, write
from orders.core import audit_lines, mail_events
from orders.core.audit_lines import Origin
from orders.core.events import order_updated
from orders.core.rules.transitions import ends_refunded, preconditions, step
from orders.models import (
    CheckoutSession,
    DailyRollup,
    ExternalMovement,
    Operation,
    Order,
    OrphanCharge,
)
from orders.models.orders import all_money_is_back, is_in_stock
from orders.payments.effects import stock
from orders.payments.effects.reservations import follow_order
from orders.search.searchable_fields import shipping_search


def captured(order: Order, amount: int, *, confirm: bool, origin: Origin) -> Rows:
    """The reserved money is captured; the order is confirmed where that follows.

    Money that is known to be captured changes nothing. All of it may have gone back already, at the
    provider's own desk.
    """
    if order.amount_captured:
        return []
    order.amount_captured, order.captured_at = amount, origin.now
    order.tell_payment_status()
    steps: Rows = []
    if confirm and is_in_stock(order) and not all_money_is_back(order):
        steps.append(step(order, order.confirm, Order.Status.CONFIRMED, origin=origin))
    receipt = mail_events.payment_captured(order, traceparent=origin.traceparent)
    return [*steps, *_balanced(order, origin=origin), *receipt]


def may_take_over(order: Order, amount: int) -> bool:
    """Whether the amount captured at the provider can be the order's: our refunds must fit in."""
    refunded_by_us = (
        order.amount_refunded - order.amount_refunded_externally + order.amount_refund_pending
    )
    return order.amount_captured > 0 and amount >= max(1, refunded_by_us)


def captured_amount_corrected(order: Order, amount: int, *, origin: Origin) -> Rows:
    """Another amount is captured than was known: more was taken since, or a person had erred."""
    order.amount_captured = amount
    source = DailyRollup.Source.CAPTURES if order.captured_at else DailyRollup.Source.PAYMENTS
    DailyRollup.invalidate(order.merchant_id, source, since=order.captured_at or order.created_at)
    return _balanced(order, origin=origin)


def confirm(order: Order, *, origin: Origin) -> Rows:
    """The merchant stands by the order."""
    return _by_hand(order, order.confirm, Order.Status.CONFIRMED, "confirm", origin=origin)


def tell_stock(order: Order, available: bool, *, origin: Origin) -> Rows:
    """The merchant says whether the goods are there, which counts while the order is created."""
    if order.status != Order.Status.CREATED or order.stock_available == available:
        return []
    order.stock_available = available
    return order_updated(order, origin=origin)


def ship(order: Order, carrier: str | None, tracking_number: str | None, *, origin: Origin) -> Rows:
    """The goods are on their way, with whom and under which number if that is known."""
    shipping = partial(order.ship, carrier=carrier, tracking_number=tracking_number)
    rows = _by_hand(order, shipping, Order.Status.SHIPPED, "ship", origin=origin)
    order.search = shipping_search(order)
    return rows


def _by_hand(
    order: Order, transition: Callable[[], None], to: str, verb: str, *, origin: Origin
) -> Rows:
    before, checked = order.status, preconditions(order, to)
    transition()
    line = audit_lines.of_order(
        order, verb, origin=origin, from_status=before, to_status=to, preconditions=checked
    )
    return [line, *order_updated(order, origin=origin)]


def voided(order: Order, *, has_expired: bool = False, origin: Origin) -> Rows:
    """The reserved money is released, and the order is off; done before, it changes nothing."""
    if order.payment_status == Order.Payment.VOIDED:
        return []
    order.payment_status = Order.Payment.VOIDED
    line = step(order, order.cancel, Order.Status.CANCELLED, origin=origin)
    charge = Operation.objects.get(
        order=order, type=Operation.Type.CHARGE, status=Operation.Status.SUCCEEDED
    )
    charge.released_at = origin.now
    charge.reversal_reason = Operation.EXPIRED if has_expired else ""
    charge.save(update_fields=["released_at", "reversal_reason"])
    if order.checkout.pricing is not None:
        stock.release(order.checkout)
    if order.mandate_id:
        follow_order(order)
    return [line, *order_updated(order, origin=origin)]


def reopen(checkout: CheckoutSession) -> None:
    """Let a checkout be bought again whose reserved money the provider gave up by itself.

    After a restore the database may have lost a void, and the merchant does not sell it again.
    Money that another charge has moved for it goes on holding it. A second payment under the name
    of one that was made can have no order: with that the checkout stays completed.
    """
    if checkout.merchant.restored_since is not None:
        return
    charges = checkout.operations.filter(
        type=Operation.Type.CHARGE, status=Operation.Status.SUCCEEDED, contradiction_ended_at=None
    )
    was_paid_twice = charges.exclude(contradicted_by="").exists()
    if checkout.status == CheckoutSession.Status.COMPLETED and not was_paid_twice:
        give_up_lost_charges(checkout)
        checkout.reopen()
        write([checkout])
        if _is_held(checkout):
            checkout.begin()
            write([checkout])


def reopen_unless_held(checkout: CheckoutSession, *, ended_charge: Operation | None = None) -> None:
    """Open a checkout again that was being paid for, unless money holds it or may do so.

    `ended_charge` moved nothing, which is not written to the database yet.
    """
    if checkout.status == CheckoutSession.Status.COMPLETING and not _is_held(
        checkout, ended_charge
    ):
        checkout.reopen()
        if checkout.pricing is not None:
            stock.release(checkout)


def give_up_lost_charges(checkout: CheckoutSession) -> None:
    """Let the requests buy nothing more whose lost charges had been taken up for a checkout.

    Where a person had made the order, no record of ours has the request's key.
    """
    taken_up = OrphanCharge.objects.filter(operation__checkout=checkout)
    taken_up.update(operation=None, released_at=Now())


def _is_held(checkout: CheckoutSession, ended_charge: Operation | None = None) -> bool:
    """Whether a charge has paid for a checkout that is not completed, or may have."""
    over = Q(status__in=[Operation.Status.FAILED, Operation.Status.CANCELLED])
    if ended_charge is not None:
        over |= Q(id=ended_charge.id)
    charges = checkout.operations.filter(type=Operation.Type.CHARGE, released_at=None)
    return (
        charges.exclude(over).exists()
        or Operation.stray_charges().filter(checkout=checkout).exists()
        or OrphanCharge.holds(checkout)
    )


def refunded(order: Order, amount: int, *, origin: Origin) -> Rows:
    """A refund that held its amount was made; with all the money back the order is refunded."""
    order.amount_refund_pending -= amount
    order.amount_refunded += amount
    return _balanced(order, origin=origin)


def refund_failed(order: Order, amount: int, *, origin: Origin) -> Rows:
    """A refund that held its amount moved nothing."""
    order.amount_refund_pending -= amount
    return order_updated(order, origin=origin)


def refund_reversed(order: Order, amount: int, *, origin: Origin) -> Rows:
    """A refund that was made has been turned back by the bank. The order's status stands."""
    order.amount_refunded -= amount
    return _balanced(order, origin=origin)


def count_external(order: Order, *, origin: Origin) -> Rows:
    """Bring the order's figures in line with what others sent or took back.

    What has no place in its figures is left out.
    """
    movements = [
        movement
        for movement in order.external_movements.all()
        if movement.counts_in(order.currency)
    ]
    refunded = sum(
        movement.amount for movement in movements if movement.kind == ExternalMovement.Kind.REFUND
    )
    disputed = sum(
        movement.amount for movement in movements if movement.kind == ExternalMovement.Kind.DISPUTE
    )
    if (refunded, disputed) == (
        order.amount_refunded_externally,
        order.amount_disputed,
    ) and not ends_refunded(order):
        return []
    order.amount_refunded += refunded - order.amount_refunded_externally
    order.amount_refunded_externally, order.amount_disputed = refunded, disputed
    return _balanced(order, origin=origin)


def _balanced(order: Order, *, origin: Origin) -> Rows:
    """Tell the payment's status anew, and end the order once all its money is back for good."""
    order.tell_payment_status()
    if order.mandate_id:
        follow_order(order)
    steps: Rows = []
    if ends_refunded(order):
        steps.append(step(order, order.refund, Order.Status.REFUNDED, origin=origin))
    return [*steps, *order_updated(order, origin=origin)]
