"""Was this customer charged twice? What is known, in words, and the evidence for them.

A verdict says only what the records prove. Where money may have moved and nobody knows, it says
that, and never "no".
"""

from __future__ import annotations

from dataclasses import dataclass, field

from django.db.models import Q, QuerySet

from orders.anomalies.double_charge_rules import (
    MORE_THAN_ONCE,
    NOT_KNOWN,
    ONCE,
    UNDER_WAY,
    UNKNOWN_KEY,
    after_restore,
    verdict_about,
    with_lost_charge,
    with_possible_charge,
    with_released_charge,
)
from orders.anomalies.likely_duplicates import (
    doubt_about,
    intended_repeats_of,
    is_money_back,
    looking_like,
    paying_for,
    unsettled_like,
)
from orders.anomalies.spending_verdicts import spending_verdict
from orders.core.operation_messages import (
    pending_message,
)
from orders.core.pending import IS_WAITING
from orders.core.request_log import Requests, requests_about
from orders.currencies import format_amount
from orders.handlers.base import BY_HAND
from orders.models import CheckoutSession, Merchant, Operation, Order, OrphanCharge

ALONE, LIKELY_DUPLICATES, CANNOT_TELL = "alone", "likely_duplicates", "cannot_tell"
MOST = 500


@dataclass(frozen=True, slots=True, kw_only=True)
class Verdict:
    """What was charged for a key or a checkout, and the rows that prove it, oldest first."""

    verdict: str
    sentence: str
    requests: Requests
    operations: list[Operation] = field(default_factory=list)


@dataclass(frozen=True, slots=True, kw_only=True)
class BuyerVerdict:
    """Whether the same buyer bought the same under another key within a day."""

    verdict: str
    sentence: str
    similar: list[Order] = field(default_factory=list)


def key_verdict(merchant_id: str, key: str) -> Verdict:
    """Return everything that arrived for a key, what it set in motion, and what that proves."""
    requests = requests_about(merchant_id, key=key)
    if not requests.records:
        sentence = "No request with this key has been processed."
        return Verdict(verdict=UNKNOWN_KEY, sentence=sentence, requests=requests)
    of_key = Operation.tries_under(merchant_id, key)
    operations = _that_count(of_key)
    if operations and not operations[-1].checkout_id:
        verdict, sentence = spending_verdict(operations)
    else:
        # An earlier generation of the key may have been used for something other than a purchase.
        operations = [operation for operation in operations if operation.checkout_id]
        verdict, sentence = verdict_about(operations, requests.later_by_outcome)
        verdict, sentence = _with_other_payments(verdict, sentence, operations)
    if not any(operation.type == Operation.Type.CHARGE for operation in operations):
        # Of a charge its whole checkout is judged.
        merchant = Merchant.objects.get(id=merchant_id)
        verdict, sentence = after_restore(verdict, sentence, merchant)
    return Verdict(
        verdict=verdict, sentence=sentence, requests=requests, operations=_newest(of_key)
    )


def checkout_verdict(checkout: CheckoutSession) -> Verdict:
    """Return every request about a checkout under any key, and what was charged for it."""
    requests = requests_about(checkout.merchant_id, subject=checkout.id)
    operations = Operation.objects.filter(checkout=checkout)
    charges = _that_count(operations.filter(type=Operation.Type.CHARGE))
    verdict, sentence = verdict_about(charges, requests.later_by_outcome)
    verdict, sentence = _with_other_payments(verdict, sentence, charges)
    verdict, sentence = _with_lost_charges(verdict, sentence, checkout)
    verdict, sentence = after_restore(verdict, sentence, checkout.merchant)
    return Verdict(
        verdict=verdict, sentence=sentence, requests=requests, operations=_newest(operations)
    )


def _with_lost_charges(verdict: str, sentence: str, checkout: CheckoutSession) -> tuple[str, str]:
    """Return the verdict and its sentence, counting charges that the database has lost."""
    of_checkout = Q(checkout_session_id=checkout.id)
    if checkout.shop_order_digits:  # whose checkout may be lost as well
        of_checkout |= Q(shop_order_digits=checkout.shop_order_digits)
    charges = OrphanCharge.without_order().filter(of_checkout, merchant_id=checkout.merchant_id)
    released = charges.exclude(released_at=None)
    # What was recovered and released after that is in the verdict by its operation.
    released = released.exclude(reference__in=checkout.operations.values("reference"))
    orphan = charges.filter(released_at=None).first()
    verdict, sentence = with_lost_charge(verdict, sentence, orphan)
    possible = OrphanCharge.held_for(checkout).first()
    verdict, sentence = with_possible_charge(verdict, sentence, possible)
    return with_released_charge(verdict, sentence, released.first())


def _with_other_payments(
    verdict: str, sentence: str, operations: list[Operation]
) -> tuple[str, str]:
    """Return the verdict and its sentence, counting what else was paid for the same shop's order.

    Such a payment was made in another checkout under another key, and each of them once.
    """
    paid_orders = {
        operation.order.merchant_order_id: operation.merchant_id
        for operation in operations
        if operation.type == Operation.Type.CHARGE
        and operation.order
        and operation.order.merchant_order_id
    }
    for merchant_order_id, merchant_id in paid_orders.items():
        payments = list(paying_for(merchant_id, merchant_order_id)[:MOST])
        if len(payments) > 1:
            references = " and ".join(payment.payment_reference for payment in payments)
            verdict = MORE_THAN_ONCE if verdict == ONCE else verdict
            sentence = (
                f"Paid more than once: the provider took {references} for one order of the shop,"
                f" {merchant_order_id}. Of what was asked about: {sentence}"
            )
            continue
        other = _paid_beside(merchant_id, merchant_order_id, operations)
        if verdict == ONCE and other is not None:
            is_waiting = other.operations.filter(IS_WAITING).exists()
            verdict, opening = (
                (UNDER_WAY, "Pending") if is_waiting else (NOT_KNOWN, "Not known yet")
            )
            sentence = (
                f"{opening}: checkout {other.id} is being paid for the same order of the shop,"
                f" {merchant_order_id}. Of what was asked about: {sentence}"
            )
    return verdict, sentence


def _paid_beside(
    merchant_id: str, merchant_order_id: str, operations: list[Operation]
) -> CheckoutSession | None:
    """Return another checkout that may have been paid for the same order of a shop."""
    rows = CheckoutSession.being_paid_for(merchant_id, merchant_order_id)
    checkout_ids = {operation.checkout_id for operation in operations}
    return next(iter(rows.exclude(id__in=checkout_ids)), None)


def _that_count(rows: QuerySet[Operation]) -> list[Operation]:
    """Return all that moved money or may have, and the newest of all, oldest first.

    However many tries moved nothing, none that did is left out.
    """
    rows = rows.select_related("checkout", "order")
    nothing = Q(
        status__in=(Operation.Status.FAILED, Operation.Status.CANCELLED), contradicted_by=""
    ) & ~Q(may_complete_late=True, error_code=BY_HAND)
    by_id = {row.id: row for row in [*rows.exclude(nothing), *rows.order_by("-id")[:1]]}
    return [by_id[operation_id] for operation_id in sorted(by_id)]


def _newest(rows: QuerySet[Operation]) -> list[Operation]:
    return list(rows.order_by("-id")[:MOST])[::-1]


def buyer_verdict(order: Order) -> BuyerVerdict:
    """Return the buyer's other orders of the same goods at the same price, a day around this."""
    if order.is_free:
        return BuyerVerdict(verdict=ALONE, sentence="")
    email = order.buyer.get("email")
    if not email:
        return BuyerVerdict(
            verdict=CANNOT_TELL,
            sentence="The buyer left no address, so other orders cannot be compared with this one.",
        )
    similar = list(looking_like(order)[:MOST])
    paid = [other for other in similar if not is_money_back(other)]
    money = format_amount(order.amount_total, order.currency)
    unsettled = unsettled_like(order)
    if doubt := doubt_about(order, money, is_alone=not paid, unsettled=unsettled):
        return BuyerVerdict(verdict=NOT_KNOWN, sentence=doubt, similar=similar)
    if not paid and (waiting := [charge for charge in unsettled if charge.is_waiting]):
        sentence = (
            f"Not so far: another payment of {money} by {email} for the same goods is"
            f" {pending_message(waiting[0].waiting_for)}."
        )
        return BuyerVerdict(verdict=UNDER_WAY, sentence=sentence, similar=similar)
    if not similar:
        sentence = f"{email} has no other order of these goods for {money} within 24 hours."
        return BuyerVerdict(verdict=ALONE, sentence=sentence)
    if not paid:
        sentence = (
            f"{email} has ordered the same for {money} once more within 24 hours, and that money is"
            " back."
        )
        return BuyerVerdict(verdict=ALONE, sentence=sentence, similar=similar)
    intended = intended_repeats_of(order.checkout_id)
    if all(other.checkout_id in intended for other in paid):
        sentence = (
            f"{email} bought the same for {money} within 24 hours, and meant to:"
            f" {intended[paid[0].checkout_id].reason}"
        )
        return BuyerVerdict(verdict=ALONE, sentence=sentence, similar=similar)
    sentence = (
        f"Perhaps: {email} has {len(paid)} other order{'s' if len(paid) > 1 else ''} of the same"
        f" goods for {money} within 24 hours. Ask the buyer whether that was meant."
    )
    return BuyerVerdict(verdict=LIKELY_DUPLICATES, sentence=sentence, similar=similar)
