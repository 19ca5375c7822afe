"""Check a manual resolution of an operation against the provider's outcome."""

from __future__ import annotations

from orders.clock import database_now
from orders.core.error_charges import error_charge_of, is_owed_to_buyer
from orders.core.messages.dashboards import dashboard_name
from orders.currencies import format_amount
from orders.errors import ServiceError
from orders.handlers.base import NO_SUCH_ID, PROVIDER, Outcome, Result
from orders.handlers.registry import handler_for
from orders.models import Operation
from orders.payments import look_up
from orders.payments.movements import SUBJECT_MOVEMENTS
from orders.payments.outcomes import absences, hand_offs
from orders.payments.outcomes.absences import NOT_SEEN_YET

SUCCEEDED, FAILED = "succeeded", "failed"
REFUND_FIRST = "Refund or void it in full in the {dashboard}, then mark it as failed here."
# The verdict that agrees with each provider result.
SAME = {Result.SUCCEEDED: SUCCEEDED, Result.DECLINED: FAILED, Result.NOT_SENT: FAILED}


class VerdictConflict(ServiceError):
    """The verdict conflicts with the operation's state at the provider."""

    code = "invalid_transition"


def can_be_settled(operation: Operation) -> bool:
    """Whether the operation is submitted and unresolved, and no process can still be sending it."""
    if operation.status == Operation.Status.SUBMITTING:
        return look_up.is_submission_stale(operation, now=database_now())
    return bool(operation.status == Operation.Status.INDETERMINATE)


def may_still_complete(operation: Operation) -> bool:
    """Whether money can still move: after a provider's 5xx, an uncancelled hand-off, or a payout
    that its provider cannot search for.
    """
    if operation.payout_id and not SUBJECT_MOVEMENTS[operation.type].proves_absence(operation):
        return True
    return operation.may_complete_late or operation.action_expires_at is not None


def impossible_verdicts(operation: Operation, outcome: Outcome) -> dict[str, str]:
    """Return the verdicts that are not allowed now, each with its reason and remedy.

    A success stays possible if the provider returned no id, because the user may know the id.
    """
    errors = {
        verdict: verdict_error(operation, verdict, outcome) for verdict in (SUCCEEDED, FAILED)
    }
    if operation.has_own_reference and not outcome.reference:
        errors[SUCCEEDED] = None
    return {verdict: error.detail for verdict, error in errors.items() if error}


def verdict_error(operation: Operation, verdict: str, outcome: Outcome) -> VerdictConflict | None:
    """Return the error that rules out the verdict, or None if the verdict is allowed."""
    if verdict == FAILED and hand_offs.is_stranded(operation, outcome, now=database_now()):
        return None  # `resolve_operation` makes the user accept that the buyer can still pay
    if outcome.result is Result.UNKNOWN and outcome.reference:
        return VerdictConflict(
            f"{outcome.reference} exists at the provider but is not final. Sarvex"
            " keeps checking until it finishes. To end it now, use the"
            f" {dashboard_name(operation.handler)}.",
            violations=["The outcome at the provider is not final."],
        )
    if outcome.waiting_for == PROVIDER and verdict == FAILED:
        return VerdictConflict(
            "The provider has accepted this request and has not reported its outcome yet.",
            violations=["The outcome at the provider is not final."],
        )
    is_unread = outcome.result is Result.UNKNOWN and outcome.code != NO_SUCH_ID
    if verdict == FAILED and is_unread and (known := _money_at_provider(operation)):
        return VerdictConflict(
            f"{known}, and it cannot be read right now. Try again later.",
            violations=["The outcome at the provider is not known."],
        )
    if reason := _wait_reason(operation, verdict, outcome):
        return VerdictConflict(
            f"The outcome cannot be confirmed yet: {reason}. Wait a minute.",
            violations=[f"{reason.capitalize()}."],
        )
    succeeded = outcome.result is Result.SUCCEEDED
    differs = _has_amount_mismatch(operation, outcome)
    if differs and not (verdict == FAILED and _can_fail_mismatch(operation, outcome)):
        return VerdictConflict(
            f"{outcome.reference} is for {format_amount(outcome.amount or 0, outcome.currency)},"
            f" but the operation is for {format_amount(operation.amount, operation.currency)}."
            f" {_advice(operation)}",
            violations=["The amounts differ."],
        )
    if succeeded and _is_reference_taken(operation, outcome):
        # The other operation already counts this refund. Its own refund is synced from the
        # provider.
        is_refund = operation.type == Operation.Type.REFUND
        if verdict == FAILED and (is_refund or _is_fully_returned(operation, outcome.reference)):
            return None
        return VerdictConflict(
            f"Another operation was settled with {outcome.reference}, which was made for this one."
            f" {_advice(operation)}",
            violations=["The provider's transaction is assigned to another operation."],
        )
    if not differs and SAME.get(outcome.result, verdict) != verdict:
        suffix = f" ({outcome.reference})" if outcome.reference else ""
        state = "succeeded" if succeeded else "failed"
        return VerdictConflict(
            f"The provider reports that it {state}{suffix}. Check its status to record that.",
            violations=[f"The provider reports that it {state}."],
        )
    return None


def _money_at_provider(operation: Operation) -> str:
    """Describe money that is known to have moved. A failed look-up cannot rule that out."""
    if operation.payout_id and operation.reference:
        return f"The provider has this payout as {operation.reference}"
    if (charge := error_charge_of(operation)) and is_owed_to_buyer(operation):
        return f"The provider last reported {charge.money} as not returned"
    return ""


def _wait_reason(operation: Operation, verdict: str, outcome: Outcome) -> str:
    """Return why it is too early to resolve an unknown outcome, or an empty string."""
    is_unconfirmed_failure = outcome.result is Result.UNKNOWN and verdict == FAILED
    if outcome.code == NOT_SEEN_YET or (
        is_unconfirmed_failure and not look_up.is_submission_stale(operation, now=database_now())
    ):
        return "the request may still arrive at the provider"
    is_inaccessible = outcome.code in (NO_SUCH_ID, *absences.OTHER_ACCOUNTS)
    if is_unconfirmed_failure and not is_inaccessible and absences.is_event_waiting(operation):
        return (
            "the provider has sent an event about it, which will be applied when the provider is"
            " reachable"
        )
    return ""


def _can_fail_mismatch(operation: Operation, outcome: Outcome) -> bool:
    """Whether the wrong amount is a refund that can be synced, or a fully returned charge."""
    return was_other_refund(operation, outcome) or _is_fully_returned(operation, outcome.reference)


def _advice(operation: Operation) -> str:
    if operation.type == Operation.Type.REFUND:
        return "Mark it as failed here. The refunded amount is synced from the provider."
    return REFUND_FIRST.format(dashboard=dashboard_name(operation.handler))


def was_other_refund(operation: Operation, outcome: Outcome) -> bool:
    """Whether the provider refunded a different amount than the operation requested."""
    return operation.type == Operation.Type.REFUND and _has_amount_mismatch(operation, outcome)


def _has_amount_mismatch(operation: Operation, outcome: Outcome) -> bool:
    return outcome.result is Result.SUCCEEDED and not operation.matches_amount(
        outcome.amount, outcome.currency
    )


def _is_reference_taken(operation: Operation, outcome: Outcome) -> bool:
    """Whether another operation was settled with this reference, so no look-up can succeed."""
    others = Operation.objects.filter(
        merchant_id=operation.merchant_id,
        handler=operation.handler,
        type=operation.type,
        status=Operation.Status.SUCCEEDED,
        reference=outcome.reference,
    )
    return operation.has_own_reference and others.exists()


def _is_fully_returned(operation: Operation, reference: str) -> bool:
    """Whether the charge's payment has been fully refunded or voided."""
    if operation.type != Operation.Type.CHARGE:
        return False
    payment = handler_for(operation.handler, operation.merchant).read_payment(reference)
    return payment is not None and payment.is_fully_reversed
