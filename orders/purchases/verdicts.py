"""Double-charge verdicts for a key, checkout or buyer, with their evidence.

A verdict states only what the records prove. An unknown outcome is never reported as "no".
"""

from __future__ import annotations

from dataclasses import dataclass, field
from operator import attrgetter

from django.db.models import Q, QuerySet, Subquery

from orders.anomalies.double_charge_rules import (
    IN_PROGRESS,
    MORE_THAN_ONCE,
    NOT_KNOWN,
    ONCE,
    UNKNOWN_KEY,
    after_restore,
    verdict_for,
    with_lost_charge,
    with_possible_charge,
    with_released_charge,
)
from orders.anomalies.likely_duplicates import (
    buyer_name,
    can_be_compared,
    intended_repeats_of,
    paid_orders_for,
    refunded_for_same_order,
    separate_purchases,
    similar_orders,
)
from orders.anomalies.possible_duplicates import (
    similar_erased_order,
    similar_unsettled_charges,
    uncertainty_reason,
)
from orders.anomalies.spending_verdicts import spending_verdict
from orders.core.messages.operation_messages import (
    pending_message,
)
from orders.core.pending import IS_UNCONFIRMED, IS_WAITING
from orders.core.purchase_status.warnings import order_names
from orders.core.request_log import Requests, requests_about
from orders.currencies import format_amount
from orders.models import CheckoutSession, Merchant, Operation, Order, OrphanCharge
from orders.purchases.refunded_duplicates import (
    UNFINISHED,
    describe_reversals,
    incomplete_refunds,
    position_of,
    reversals_of,
)

NO_DUPLICATES, LIKELY_DUPLICATES, INCONCLUSIVE = "alone", "likely_duplicates", "cannot_tell"
MAX_ROWS = 500


@dataclass(frozen=True, slots=True, kw_only=True)
class Verdict:
    """The verdict for a key or checkout, and the supporting rows, oldest first."""

    verdict: str
    sentence: str
    requests: Requests
    operations: list[Operation] = field(default_factory=list)


@dataclass(frozen=True, slots=True, kw_only=True)
class BuyerVerdict:
    """Whether the buyer ordered the same items under another key within a day.

    `is_reversed` means that a duplicate was refunded or voided.
    """

    verdict: str
    sentence: str
    detail: str = ""
    is_reversed: bool = False
    similar: list[Order] = field(default_factory=list)


def key_verdict(merchant_id: str, key: str) -> Verdict:
    """Return a key's verdict, with its requests and operations."""
    requests = requests_about(merchant_id, key=key)
    if not requests.records:
        sentence = "No request with this key has been processed."
        return Verdict(verdict=UNKNOWN_KEY, sentence=sentence, requests=requests)
    attempts = Operation.attempts_for_key(merchant_id, key)
    operations = _relevant_operations(attempts)
    if operations and not operations[-1].checkout_id:
        verdict, sentence = spending_verdict(operations)
    else:
        # An earlier generation of the key may have been used for something other than a purchase.
        operations = [operation for operation in operations if operation.checkout_id]
        verdict, sentence = verdict_for(operations, requests.later_by_outcome)
        verdict, sentence = _with_other_payments(verdict, sentence, operations)
    if not any(operation.type == Operation.Type.CHARGE for operation in operations):
        # For a charge, `checkout_verdict` accounts for a restore.
        merchant = Merchant.objects.get(id=merchant_id)
        verdict, sentence = after_restore(verdict, sentence, merchant)
    return Verdict(
        verdict=verdict, sentence=sentence, requests=requests, operations=_newest(attempts)
    )


def checkout_verdict(checkout: CheckoutSession) -> Verdict:
    """Return a checkout's verdict, with its requests and operations under all keys."""
    requests = requests_about(checkout.merchant_id, subject=checkout.id)
    operations = Operation.objects.filter(checkout=checkout)
    charges = _relevant_operations(operations.filter(type=Operation.Type.CHARGE))
    verdict, sentence = verdict_for(charges, requests.later_by_outcome)
    verdict, sentence = _with_other_payments(verdict, sentence, charges)
    verdict, sentence = _with_lost_charges(verdict, sentence, checkout)
    verdict, sentence = after_restore(verdict, sentence, checkout.merchant)
    return Verdict(
        verdict=verdict, sentence=sentence, requests=requests, operations=_newest(operations)
    )


def _with_lost_charges(verdict: str, sentence: str, checkout: CheckoutSession) -> tuple[str, str]:
    """Return the verdict and its sentence, counting charges that the database has lost."""
    of_checkout = Q(checkout_session_id=checkout.id)
    if checkout.merchant_order_digest:  # the charge's own checkout may be lost too
        of_checkout |= Q(shop_order_digits=checkout.merchant_order_digest)
    charges = OrphanCharge.without_order().filter(of_checkout, merchant_id=checkout.merchant_id)
    released = charges.exclude(released_at=None)
    # A charge that was recovered and then released is already counted through its operation.
    released = released.exclude(reference__in=checkout.operations.values("reference"))
    orphan = charges.filter(released_at=None).first()
    verdict, sentence = with_lost_charge(verdict, sentence, orphan)
    possible = OrphanCharge.held_for(checkout).first()
    verdict, sentence = with_possible_charge(verdict, sentence, possible)
    return with_released_charge(verdict, sentence, released.first())


def _with_other_payments(
    verdict: str, sentence: str, operations: list[Operation]
) -> tuple[str, str]:
    """Adjust the verdict for other payments with the same `merchant_order_id`.

    Each has its own checkout and key, so it looks like a single charge in isolation.
    """
    paid_orders = {
        operation.order.merchant_order_id: operation.merchant_id
        for operation in operations
        if operation.type == Operation.Type.CHARGE
        and operation.order
        and operation.order.merchant_order_id
    }
    for merchant_order_id, merchant_id in paid_orders.items():
        payments = list(paid_orders_for(merchant_id, merchant_order_id)[:MAX_ROWS])
        if len(payments) > 1:
            references = " and ".join(payment.payment_reference for payment in payments)
            verdict = MORE_THAN_ONCE if verdict == ONCE else verdict
            sentence = (
                f"Paid more than once: order {merchant_order_id} has the payments {references}."
                f" This purchase: {sentence}"
            )
            continue
        other = _other_pending_checkout(merchant_id, merchant_order_id, operations)
        if verdict == ONCE and other is not None:
            is_waiting = other.operations.filter(IS_WAITING).exists()
            verdict, opening = (
                (IN_PROGRESS, "Pending") if is_waiting else (NOT_KNOWN, "Not known yet")
            )
            sentence = (
                f"{opening}: checkout {other.id} is also being paid for order {merchant_order_id}."
                f" This purchase: {sentence}"
            )
    return verdict, sentence


def _other_pending_checkout(
    merchant_id: str, merchant_order_id: str, operations: list[Operation]
) -> CheckoutSession | None:
    """Return another checkout that may have been paid for the same merchant order."""
    rows = CheckoutSession.completing_for(merchant_id, merchant_order_id)
    checkout_ids = {operation.checkout_id for operation in operations}
    return next(iter(rows.exclude(id__in=checkout_ids)), None)


def _relevant_operations(rows: QuerySet[Operation]) -> list[Operation]:
    """Return the operations that moved money or may have, plus the latest, oldest first.

    There is no limit, so failed attempts cannot crowd out a payment.
    """
    moved_no_money = (
        Q(
            status__in=(Operation.Status.FAILED, Operation.Status.CANCELLED),
            contradicted_by="",
            mismatch_amount=None,
        )
        & ~IS_UNCONFIRMED
    )
    is_latest = Q(id=Subquery(rows.order_by("-id").values("id")[:1]))
    relevant = rows.filter(~moved_no_money | is_latest).select_related("checkout", "order")
    return sorted(relevant, key=attrgetter("id"))


def _newest(rows: QuerySet[Operation]) -> list[Operation]:
    return list(rows.order_by("-id")[:MAX_ROWS])[::-1]


def buyer_verdict(order: Order) -> BuyerVerdict:
    """Check the buyer's other orders for the same items and price within 24 hours."""
    if order.is_free or order.merchant.excludes(order.livemode):
        return BuyerVerdict(verdict=NO_DUPLICATES, sentence="")
    same_number = refunded_for_same_order(order)
    if not (same_number or can_be_compared(order)):
        return BuyerVerdict(
            verdict=INCONCLUSIVE,
            sentence="Sarvex cannot tell whether the customer also placed another order: this"
            " order's customer details are missing or were erased.",
        )
    matches, may_have_more = similar_orders(order)
    # An earlier order of the same checkout was released before it could be paid again.
    candidates = list(matches.exclude(checkout=order.checkout_id).select_related("checkout"))
    separate = separate_purchases(order, [other.id for other in candidates])
    similar = [other for other in candidates if other.id not in separate][:MAX_ROWS]
    similar += [other for other in same_number if other not in similar]
    intended = intended_repeats_of(order.checkout_id) if similar else {}
    duplicates = [other for other in similar if other.checkout_id not in intended]
    reversals = reversals_of([order, *duplicates]) if duplicates else {}
    paid = [other for other in duplicates if other.id not in reversals]
    money, buyer = format_amount(order.amount_total, order.currency), buyer_name(order)
    unsettled = similar_unsettled_charges(order)
    if uncertainty := uncertainty_reason(order, money, is_alone=not paid, unsettled=unsettled):
        return BuyerVerdict(verdict=NOT_KNOWN, sentence=uncertainty, similar=similar)
    if not paid and (waiting := [charge for charge in unsettled if charge.is_waiting]):
        sentence = (
            f"Not so far: another payment of {money} by {buyer} for the same items is"
            f" {pending_message(waiting[0].waiting_for)}."
        )
        return BuyerVerdict(verdict=IN_PROGRESS, sentence=sentence, similar=similar)
    if not paid and (reason := _why_inconclusive(order, similar, may_have_more)):
        return BuyerVerdict(verdict=INCONCLUSIVE, sentence=reason, similar=similar)
    if not similar and candidates:
        sentence = f"The matching {order_names(candidates[:1])} counts as a separate purchase."
        return BuyerVerdict(
            verdict=NO_DUPLICATES, sentence=f"{sentence} {separate[candidates[0].id]}"
        )
    if not similar:
        sentence = f"No other order by {buyer} has the same items for {money} within 24 hours."
        return BuyerVerdict(verdict=NO_DUPLICATES, sentence=sentence)
    if not duplicates:
        sentence = (
            f"The matching {order_names(similar)} was marked as not a duplicate:"
            if len(similar) == 1
            else f"The matching {order_names(similar)} were marked as not duplicates:"
        )
        reason = intended[similar[0].checkout_id].reason
        return BuyerVerdict(verdict=NO_DUPLICATES, sentence=f"{sentence} {reason}", similar=similar)
    orders = sorted([order, *duplicates], key=lambda each: (each.created_at, each.id))
    active = [each for each in orders if each.id not in reversals]
    if len(active) > 1 and order.id not in reversals:
        sentence = (
            f"Possibly: {buyer} also placed {order_names(paid)} with the same items for {money}"
            " within 24 hours. Ask the customer whether that was intended."
        )
        earlier = [describe_reversals(orders, reversals).partition("; ")[2]] if reversals else []
        details = [*(text[0].upper() + text[1:] for text in earlier), *incomplete_refunds(active)]
        return BuyerVerdict(
            verdict=LIKELY_DUPLICATES, sentence=sentence, detail=" ".join(details), similar=similar
        )
    is_finished = len(active) < 2 and not set(reversals.values()) & set(UNFINISHED)
    return BuyerVerdict(
        verdict=NO_DUPLICATES if is_finished else LIKELY_DUPLICATES,
        sentence=describe_reversals(orders, reversals),
        detail=position_of(order, orders),
        is_reversed=True,
        similar=similar,
    )


def _why_inconclusive(order: Order, similar: list[Order], may_have_more: bool) -> str:
    """Explain why finding no duplicate proves nothing, or return ""."""
    money, buyer = format_amount(order.amount_total, order.currency), buyer_name(order)
    if may_have_more:
        return (
            f"Sarvex cannot tell whether {buyer} placed this order twice: too many of their orders"
            f" have the same items for {money} within 24 hours to compare them all."
        )
    if not similar and (erased := similar_erased_order(order)):
        return (
            f"Sarvex cannot tell whether {buyer} also placed {order_names([erased])}: it has the"
            f" same items for {money} within 24 hours, but its customer details were erased."
        )
    return ""
