"""Derive the double-charge verdict and its explanation from operations and logged requests."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from orders.base.operation_types import ACTION_LABELS
from orders.core.error_charges import error_charge_of, error_charges_among
from orders.core.messages.operation_messages import (
    RELEASED_UNCONFIRMED,
    failure_cause,
    is_released_unconfirmed,
    pending_message,
    public_error,
)
from orders.core.money import is_settling
from orders.core.purchase_status.labels import BANK_DELAY_NOTICE
from orders.currencies import format_amount
from orders.handlers.base import AMOUNT_MISMATCH, INSUFFICIENT_FUNDS, SETTLED_MANUALLY
from orders.models import CheckoutSession, Merchant, Operation, Order, OrphanCharge

ONCE, MORE_THAN_ONCE, NOT_AT_ALL = "once", "more_than_once", "not_at_all"
NOT_KNOWN, IN_PROGRESS = "not_known", "under_way"
UNKNOWN_KEY, NO_MONEY = "unknown_key", "no_money"

STILL_RECONCILING = (
    "Not known yet: the database was restored, and reconciliation with the provider is still"
    " running."
)

# Severity by verdict; the highest is shown first. Unlisted verdicts need no attention.
SEVERITY = {IN_PROGRESS: 2, NOT_KNOWN: 3, MORE_THAN_ONCE: 4}

Status, Type = Operation.Status, Operation.Type


@dataclass(frozen=True, slots=True)
class ProviderTransaction:
    """A provider transaction: an operation's own, or one that contradicts its recorded outcome.

    `is_reversed` means that it was released, or that it has no order and was returned in full.
    """

    operation: Operation
    reference: str
    is_reversed: bool


def verdict_for(
    operations: Sequence[Operation], later_requests: Mapping[str, int]
) -> tuple[str, str]:
    """Return the verdict and explanation for the operations of one key or checkout.

    `later_requests` counts each key's requests after the first, by outcome.

    A charge counts as one transaction, unless it was declined or provably never sent. An unknown
    outcome never counts as a failure.
    """
    if not operations:
        return NO_MONEY, "No payment was attempted."
    transactions = [*_succeeded(operations), *_contradicted(operations)]
    remaining = [transaction for transaction in transactions if not transaction.is_reversed]
    unfinished = [operation for operation in operations if not operation.is_final]
    released = [operation for operation in operations if is_released_unconfirmed(operation)]
    # Charges that contradict their operation are already in `transactions`.
    in_error = error_charges_among(
        operation
        for operation in operations
        if operation.is_final and not operation.contradicted_by
    )
    errors = [f"{charge.summary}." for charge in in_error]
    is_held = not all(charge.is_returned for charge in in_error)
    if remaining:
        verdict, sentence = _transactions_verdict(remaining, unfinished, later_requests)
        if verdict == ONCE and is_held:
            verdict, sentence = NOT_KNOWN, f"Not known yet: a refund is not confirmed. {sentence}"
        if verdict == ONCE and released:
            verdict, sentence = NOT_KNOWN, f"{sentence} {_unconfirmed(released[-1])}"
        return verdict, " ".join([sentence, *_returned_charge_notes(transactions), *errors])
    if unfinished:
        return _unfinished_verdict(unfinished[-1])
    if released:
        return NOT_KNOWN, _unconfirmed(released[-1])
    if errors:
        return NOT_KNOWN if is_held else NOT_AT_ALL, " ".join(errors)
    return NOT_AT_ALL, _describe_release(transactions[-1]) if transactions else _describe_failure(
        operations[-1]
    )


def with_lost_charge(verdict: str, sentence: str, charge: OrphanCharge | None) -> tuple[str, str]:
    """Return the verdict and its sentence, counting a charge whose operation the database lost."""
    if charge is None:
        return verdict, sentence
    money = f"{format_amount(charge.amount, charge.currency)} as {charge.reference}"
    if verdict in (ONCE, MORE_THAN_ONCE):
        return MORE_THAN_ONCE, (
            f"Charged more than once: the provider also took {money}, and the database has lost"
            f" that purchase. {sentence}"
        )
    if verdict in (NOT_KNOWN, IN_PROGRESS):
        return NOT_KNOWN, (
            f"Charged once or twice: the provider took {money}, and the database has lost that"
            f" purchase. {sentence}"
        )
    return ONCE, f"Charged once: {money}. The database has lost the purchase and its order."


def with_possible_charge(
    verdict: str, sentence: str, charge: OrphanCharge | None
) -> tuple[str, str]:
    """Adjust the verdict for a lost charge that does not identify its purchase."""
    if charge is None or verdict not in (NO_MONEY, NOT_AT_ALL):
        return verdict, sentence
    return NOT_KNOWN, (
        f"Not known: the provider took {format_amount(charge.amount, charge.currency)} as"
        f" {charge.reference}, which may be for this, and the database has lost that purchase. From"
        f" the remaining records: {sentence}"
    )


def with_released_charge(
    verdict: str, sentence: str, released: OrphanCharge | None
) -> tuple[str, str]:
    """Adjust the verdict for a lost charge that staff have released.

    The only record of its outcome is the staff user's statement.
    """
    if released is None:
        return verdict, sentence
    money = format_amount(released.amount, released.currency)
    note = (
        f"{money} was charged as {released.reference}; the database has lost that purchase, and"
        " staff released it."
    )
    if verdict == NO_MONEY:
        return NOT_AT_ALL, note
    return verdict, f"{sentence} In addition, {note}"


def after_restore(verdict: str, sentence: str, merchant: Merchant) -> tuple[str, str]:
    """Report "not known" instead of "not charged" until a restore has been reconciled."""
    if not merchant.is_restoring() or verdict not in (NO_MONEY, NOT_AT_ALL):
        return verdict, sentence
    return NOT_KNOWN, f"{STILL_RECONCILING} From the remaining records: {sentence}"


def _succeeded(operations: Sequence[Operation]) -> list[ProviderTransaction]:
    return [
        ProviderTransaction(
            operation,
            operation.reference,
            is_reversed=operation.released_at is not None and not _is_kept(operation),
        )
        for operation in operations
        if operation.status == Status.SUCCEEDED
    ]


def _is_kept(charge: Operation) -> bool:
    """Whether the provider still holds money for a charge that is recorded as released."""
    return charge.order is not None and bool(charge.order.provider_differs)


def _contradicted(operations: Sequence[Operation]) -> list[ProviderTransaction]:
    """Return the provider transactions that contradict an operation's recorded outcome.

    A retry under the same provider key can return the same transaction, which counts once.
    """
    settled = {transaction.reference for transaction in _succeeded(operations)}
    return [
        ProviderTransaction(
            operation,
            operation.contradicted_by,
            is_reversed=operation.contradiction_ended_at is not None,
        )
        for operation in operations
        if operation.contradicted_by and operation.contradicted_by not in settled
    ]


def _returned_charge_notes(transactions: Iterable[ProviderTransaction]) -> list[str]:
    """Describe the charges that created no order and were returned to the buyer."""
    returned = [
        transaction.reference
        for transaction in transactions
        if transaction.is_reversed and _has_no_order(transaction)
    ]
    verb = "was" if len(returned) == 1 else "were"
    return (
        [f"{' and '.join(returned)} {verb} also charged, and returned to the buyer."]
        if returned
        else []
    )


def _has_no_order(transaction: ProviderTransaction) -> bool:
    operation = transaction.operation
    is_contradicted = operation.type == Type.CHARGE and transaction.reference != operation.reference
    return is_contradicted or operation.order_id is None


def _transactions_verdict(
    transactions: list[ProviderTransaction],
    unfinished: list[Operation],
    later_requests: Mapping[str, int],
) -> tuple[str, str]:
    by_checkout = defaultdict(list)
    for transaction in transactions:
        if transaction.operation.type == Type.CHARGE:
            by_checkout[transaction.operation.checkout_id].append(transaction.reference)
    if doubled := [references for references in by_checkout.values() if len(references) > 1]:
        references = " and ".join(doubled[0])
        sentence = f"Charged more than once: the provider took {references} for one checkout."
        return MORE_THAN_ONCE, sentence
    if len(transactions) > 1:
        descriptions = "; ".join(
            f"{_past_tense(transaction.operation).lower()} {_describe(transaction)}"
            for transaction in transactions
        )
        sentences = [f"{len(transactions)} separate transactions, each made once: {descriptions}."]
    else:
        sentences = [
            f"{_past_tense(transactions[0].operation)} once: {_describe(transactions[0])}."
        ]
    if unfinished and all(operation.is_waiting for operation in unfinished):
        return IN_PROGRESS, " ".join([*sentences, _unfinished_verdict(unfinished[-1])[1]])
    if any(operation.status != Status.ACCEPTED for operation in unfinished):
        sentences.append("The outcome of another attempt is not known yet.")
        return NOT_KNOWN, " ".join(sentences)
    return ONCE, " ".join([*sentences, *repeats(later_requests)])


def _past_tense(operation: Operation) -> str:
    is_manual = operation.purchase.capture == CheckoutSession.Capture.MANUAL
    is_captured = operation.order is not None and operation.order.amount_captured > 0
    if operation.type == Type.CHARGE and is_manual and not is_captured:
        return "Authorised"
    return ACTION_LABELS[operation.type].money.capitalize()


def _describe(transaction: ProviderTransaction) -> str:
    operation = transaction.operation
    charge = error_charge_of(operation) if _has_no_order(transaction) else None
    money = charge.money if charge else format_amount(operation.amount, operation.currency)
    text = f"{money} as {transaction.reference}"
    if _has_no_order(transaction):
        return f"{text}, and there is no order for it"
    text = f"{text}, for order {operation.order_id}"
    if operation.reversed_at is not None:
        text += ", which later failed at the bank"
    order = operation.order
    if operation.type == Type.CHARGE and order is not None:
        text += _capture_note(order)
        if is_settling(order):
            text += ", which may have been captured since"
    if operation.type == Type.CHARGE and order is not None and order.amount_refunded:
        text += f", of which {format_amount(order.amount_refunded, order.currency)} was refunded"
    if operation.type == Type.CHARGE and order is not None and order.amount_disputed:
        disputed = format_amount(order.amount_disputed, order.currency)
        text += f", of which {disputed} was withdrawn in a dispute"
    if order is not None and order.provider_differs:
        text += f", and the provider's record differs: {order.provider_differs}"
    return text


def _capture_note(order: Order) -> str:
    """Describe the captured amount if it differs from the order's total."""
    if order.amount_captured in (0, order.amount_total):
        return ""
    return f", for which {format_amount(order.amount_captured, order.currency)} was captured"


def repeats(later_requests: Mapping[str, int]) -> list[str]:
    """Describe the retries and their outcomes."""
    if not later_requests:
        return []
    total = sum(later_requests.values())
    resent = later_requests.get("sent_again", 0)
    replayed = sum(later_requests.get(outcome, 0) for outcome in ("replayed", "waited", "taken_up"))
    mismatched = later_requests.get("mismatch", 0)
    counts = {
        "retried an attempt that was never sent": resent,
        "got the same response": replayed,
        "reused the key for a different request": mismatched,
        "got an error or had to wait": total - resent - replayed - mismatched,
    }
    parts = ", ".join(f"{count} {outcome}" for outcome, count in counts.items() if count)
    sentences = [f"{total} more request{'s' if total > 1 else ''} arrived: {parts}."]
    if total > resent:
        sentences.append(f"None of {'the others' if resent else 'them'} moved money.")
    return sentences


def _unfinished_verdict(operation: Operation) -> tuple[str, str]:
    money = format_amount(operation.amount, operation.currency)
    if operation.status == Status.ACCEPTED:
        return IN_PROGRESS, f"The {operation.type} of {money} is accepted and not sent yet."
    if operation.status == Status.SUBMITTING:
        return IN_PROGRESS, (
            f"The {operation.type} of {money} is being sent, and may have moved money. If it"
            " is interrupted, Sarvex checks with the provider."
        )
    if operation.is_waiting:
        return IN_PROGRESS, f"The {operation.type} of {money} is {_pending(operation)}"
    if charge := error_charge_of(operation):
        return (
            NOT_KNOWN,
            f"Not resolved yet. {charge.summary}. The checkout was for {money}.",
        )
    if operation.error_code == AMOUNT_MISMATCH:
        return NOT_KNOWN, f"Not resolved yet. {operation.error_message} It needs a manual check."
    return NOT_KNOWN, (
        f"Not known yet: the {operation.type} of {money} may have moved money. Sarvex keeps"
        f" checking with the provider (checks so far: {operation.looks}) and does not resend it."
    )


def _pending(operation: Operation) -> str:
    if operation.type != Type.REFUND:
        return f"{pending_message(operation.waiting_for)}."
    if operation.pending_reason == INSUFFICIENT_FUNDS:
        return "delayed. It has not been sent to the bank yet."
    return f"on its way. {BANK_DELAY_NOTICE}"


def _unconfirmed(operation: Operation) -> str:
    money = format_amount(operation.amount, operation.currency)
    return f"The outcome of one {operation.type} of {money} is not known. {RELEASED_UNCONFIRMED}"


def _describe_release(transaction: ProviderTransaction) -> str:
    money = format_amount(transaction.operation.amount, transaction.operation.currency)
    if charge := error_charge_of(transaction.operation):
        return f"{charge.summary} ({transaction.reference})."
    return (
        f"No money was taken: the authorisation of {money} ({transaction.reference}) was released."
    )


def _describe_failure(operation: Operation) -> str:
    if operation.status == Status.CANCELLED:
        return f"No money moved: the {operation.type} was cancelled before it was sent."
    if operation.error_code == SETTLED_MANUALLY:
        return f"No money moved, according to a manual check: the {operation.type} failed."
    if cause := failure_cause(operation):
        return f"No money moved: the {operation.type} failed. {cause}"
    if operation.error_code == "not_sent":
        return f"No money moved: the {operation.type} was not sent. {operation.error_message}"
    if operation.error_code == "already_captured":
        return f"The {operation.type} was not made: {operation.error_message}"
    return f"No money moved: the provider declined the {operation.type}. {public_error(operation)}"
