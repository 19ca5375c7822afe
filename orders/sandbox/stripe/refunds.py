"""Refunds. Their total, including pending ones, cannot exceed the captured amount."""

from __future__ import annotations

from hashlib import sha256

from ..identifiers import new_id
from . import balance, lists, radar
from .accounts import Account
from .bank_methods import BANK_METHODS
from .calls import Call
from .cards import stored_card
from .currencies import check_divisible
from .errors import state_error
from .forms import (
    exclusive,
    integer,
    merged_metadata,
    metadata,
    names,
    non_empty,
    one_of,
    only,
    required,
)
from .records import Charge, Refund
from .rendering import Document, render

CREATE = names("payment_intent charge amount reason metadata")
REASONS = ("duplicate", "fraudulent", "requested_by_customer")
FAILURE = "lost_or_stolen_card"  # the default failure reason
INSUFFICIENT_FUNDS = "insufficient_funds"
LOST = ("failed", "canceled")  # the amount returns to the merchant's balance


def create(call: Call) -> Document:
    """Create a refund.

    Raises: ApiError 400 if the charge is uncaptured, fully refunded (`charge_already_refunded`) or
    disputed (`charge_disputed`), if its method's time limit has passed, or if `amount` exceeds
    the refundable amount.
    """
    only(call.form, CREATE)
    amount = integer(call.form, "amount", minimum=1)
    reason = one_of(call.form, "reason", REASONS)
    refund_metadata = metadata(call.form)
    exclusive(call.form, "charge", "payment_intent")
    if charge_id := non_empty(call.form, "charge"):
        charge = call.account.charges.require("charge", charge_id, param="charge")
        _refundable(call.account, charge, amount)  # an earlier, failed charge of a paid intent
        intent_id = charge.payment_intent
    else:
        intent_id = required(call.form, "payment_intent")
    return render(refund_payment(call, intent_id, amount, reason=reason, metadata=refund_metadata))


def refund_payment(
    call: Call,
    intent_id: str,
    amount: int | None,
    *,
    reason: str | None = None,
    metadata: dict[str, str] | None = None,
) -> Refund:
    """Refund a payment intent, by default for its whole refundable amount.

    Raises: ApiError as `create` does.
    """
    account = call.account
    charge = account.charge_of(account.intent(intent_id, param="payment_intent"))
    if charge is None:
        raise state_error(f"This PaymentIntent ({intent_id}) has no successful charge to refund.")
    amount = _refundable(account, charge, amount)
    card = stored_card(charge.card)
    refund = _new_refund(call, charge, amount, reason)
    refund.metadata = metadata or {}
    if account.options.insufficient_balance:
        refund.status = refund.ends = "pending"
        refund.pending_reason = INSUFFICIENT_FUNDS
    else:
        refund.status = "pending" if charge.method_type in BANK_METHODS else card.refund
        refund.ends = card.refund_ends
        refund.pending_reason = "processing" if refund.status == "pending" else None
        balance.refunded(account, refund)
    refund.trace_reference = _trace_reference(refund)
    call.save(refund)
    _recount(account, charge)
    call.emit("refund.created", refund)
    call.emit("charge.refunded", charge)
    if charge.refunded:
        radar.resolve(
            account, charge, "refunded_as_fraud" if reason == "fraudulent" else "refunded"
        )
    return refund


def record_release(call: Call, charge: Charge, reason: str | None = None) -> None:
    """List the uncaptured amount as a refund, as API versions before 2025-03-31 do."""
    refund = _new_refund(call, charge, charge.amount - charge.amount_captured, reason)
    refund.is_release = True
    if charge.captured:
        balance.refunded(call.account, refund)
    call.save(refund)
    _recount(call.account, charge)
    call.emit("refund.created", refund)
    call.emit("charge.refunded", charge)


def _new_refund(call: Call, charge: Charge, amount: int, reason: str | None) -> Refund:
    return Refund(
        id=new_id("pyr" if charge.method_type in BANK_METHODS else "re"),
        created=call.now,
        amount=amount,
        currency=charge.currency,
        charge=charge.id,
        payment_intent=charge.payment_intent,
        reason=reason,
        customer=charge.customer,
        payment_method=charge.payment_method,
        method_type=charge.method_type,
    )


def _refundable(account: Account, charge: Charge, amount: int | None) -> int:
    """Validate and return the amount to refund."""
    if not charge.paid or not charge.captured:
        raise state_error(
            "Only a captured charge can be refunded; cancel the payment intent instead."
        )
    refundable = _unrefunded(account, charge)
    for dispute in account.disputes if charge.dispute else ():
        if dispute.charge != charge.id:
            continue
        if not dispute.is_charge_refundable:
            raise state_error("The charge has been disputed.", code="charge_disputed")
        if dispute.status == "lost":
            refundable -= dispute.amount
    if refundable <= 0:
        raise state_error(
            f"Charge {charge.id} has already been refunded.", code="charge_already_refunded"
        )
    bank = BANK_METHODS.get(charge.method_type)
    if bank and account.clock.now() > charge.created + bank.days_to_refund * 86400:
        raise state_error(
            f"{bank.label} payments cannot be refunded after {bank.days_to_refund} days.",
            code="charge_not_refundable",
        )
    if amount is None:
        return refundable
    check_divisible(amount, charge.currency)
    if amount > refundable:
        raise state_error(
            f"Refund amount ({amount}) is more than what is left ({refundable}).", param="amount"
        )
    return amount


def _effective(account: Account, charge: Charge) -> list[Refund]:
    """Return a charge's refunds without the failed and canceled ones."""
    refunds = (account.refunds[object_id] for object_id in account.refunds_of.get(charge.id, []))
    return [refund for refund in refunds if refund.status not in LOST]


def _unrefunded(account: Account, charge: Charge) -> int:
    refunded = sum(refund.amount for refund in _effective(account, charge) if not refund.is_release)
    return charge.amount_captured - refunded


def _recount(account: Account, charge: Charge) -> None:
    charge.amount_refunded = sum(refund.amount for refund in _effective(account, charge))
    charge.refunded = _unrefunded(account, charge) == 0
    account.save(charge)


def _trace_reference(refund: Refund) -> str | None:
    """Return a successful refund's 23-digit acquirer reference number."""
    if refund.status != "succeeded":
        return None
    return "7" + str(int(sha256(refund.id.encode()).hexdigest(), 16))[:22]


def end(account: Account, refund: Refund, status: str, failure_reason: str = FAILURE) -> None:
    """Set a refund's status, simulating a later update from the bank."""
    was_debited = refund.status not in LOST and refund.pending_reason != INSUFFICIENT_FUNDS
    if was_debited != (status not in LOST):
        book = balance.refund_failed if status in LOST else balance.refunded
        book(account, refund)
    refund.status = refund.ends = status
    refund.pending_reason = "processing" if status == "pending" else None
    refund.trace_reference = _trace_reference(refund)
    refund.failure_reason = failure_reason if status == "failed" else None
    account.save(refund)
    _recount(account, account.charges[refund.charge])
    account.emit("refund.updated", refund)
    account.emit("charge.refund.updated", refund)
    if status == "failed":
        account.emit("refund.failed", refund)


def top_up(account: Account) -> None:
    """Complete the refunds that were waiting for funds."""
    for refund in account.refunds:
        if refund.pending_reason == INSUFFICIENT_FUNDS:
            end(account, refund, "succeeded")


def retrieve(call: Call) -> Document:
    only(call.form, ())
    return render(call.account.refunds.require("refund", call.id, param="refund"))


def update(call: Call) -> Document:
    only(call.form, ("metadata",))
    refund = call.account.refunds.require("refund", call.id)
    refund.metadata = merged_metadata(call.form, refund.metadata)
    call.save(refund)
    call.emit("refund.updated", refund)
    return render(refund)


def list_all(call: Call) -> Document:
    """List refunds, newest first, optionally filtered by payment."""
    return lists.page_of_payment(call.account.refunds, call.form, url="/v1/refunds")
