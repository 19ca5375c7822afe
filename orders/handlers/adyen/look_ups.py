"""Find an operation's outcome in the stored events. A missing event never proves anything."""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import timedelta

from django.conf import settings

from orders.clock import RemoteClock
from orders.handlers.adyen import cards, records, references
from orders.handlers.adyen.movements import KEY_CONFLICT, pending
from orders.handlers.adyen.payments import authorisation_in, by_payment, payment_of
from orders.handlers.adyen.records import Record, records_of
from orders.handlers.adyen.redirects import AWAITS_BUYER
from orders.handlers.base import (
    ALREADY_CAPTURED,
    AUTHORIZATION_GONE,
    OTHER_PAYMENT,
    Outcome,
    ProviderPayment,
    Result,
)
from orders.handlers.history import EventHistory
from orders.handlers.look_up_request import LookUpRequest

# How long after `SARVEX_STALE_AFTER` a charge waits for its webhook before it is cancelled. This
# spans Adyen's first retries of a failed delivery.
WEBHOOK_DELAY = timedelta(minutes=10)
# By now a report would have shown a success, so an operation without a webhook goes to staff.
OVERDUE = timedelta(days=3)

MUST_CANCEL = Outcome(
    result=Result.UNKNOWN,
    code="no_webhook",
    message="Adyen has not reported a final outcome, so the charge is being cancelled.",
    needs_cancel=True,
)
CANCELLED = Outcome(
    result=Result.DECLINED,
    code="payment_canceled",
    decline_code="payment_canceled",
    message="The payment was cancelled before it was captured.",
)
CONTINUING = Outcome(
    result=Result.UNKNOWN,
    code="not_seen_yet",
    message="The buyer has returned from authentication, and Adyen has not reported the outcome.",
)
GONE = Outcome(
    result=Result.DECLINED,
    code=AUTHORIZATION_GONE,
    message="The authorisation was cancelled or has expired.",
)
OTHER = Outcome(
    result=Result.UNKNOWN, code=OTHER_PAYMENT, message="This id belongs to another operation."
)


@dataclass(frozen=True, slots=True)
class LookUps:
    """One merchant's look-ups."""

    history: EventHistory
    clock: RemoteClock

    def payment(self, reference: str) -> ProviderPayment | None:
        """Return a payment's state, or None before its first event."""
        return self._state(self._events(reference))

    def charge(self, request: LookUpRequest) -> Outcome:
        """Find a charge, and ask for its cancellation if no webhook arrives."""
        operation_events = records_of(self.history.about_operation(request.operation_id))
        candidates = list(by_payment(operation_events))
        # A closed offer must not hide an authorisation that has another id.
        if request.reference and not (request.was_redirected and request.reference in candidates):
            candidates = [request.reference]
        groups = by_payment(records.about_payments(self.history, candidates))
        events = max(groups.values(), key=_is_authorised, default=set())
        payment, authorisation = self._state(events), authorisation_in(events)
        if payment and authorisation and payment.operation_id != request.operation_id:
            return OTHER
        cancels = [
            event
            for event in operation_events | events
            # A success that names no payment does not say what was cancelled.
            if event.code == records.TECHNICAL_CANCEL and (event.payment or not event.success)
        ]
        is_captured = any(event.code == records.CAPTURE and event.success for event in events)
        reference = payment.reference if payment else ""
        if any(cancel.success for cancel in cancels) and not is_captured:
            return _cancelled(request, reference)
        if payment and not payment.may_have_money:
            if authorisation and not authorisation.success:
                decline = cards.decline_outcome(authorisation.reason, reference=reference)
                return cards.after_challenge(decline) if request.was_redirected else decline
            return _cancelled(request, reference)
        if request.cancel_requested and not cancels and not is_captured:
            # The cancellation can still undo an authorisation.
            if _age(request) < OVERDUE:
                return replace(MUST_CANCEL, reference=reference)
            return _cancel_unreported(reference) if payment else self._absent()
        if payment and authorisation:
            return _authorised(payment, authorisation)
        if payment or request.reference:
            return self._waiting(references.SALE, request)
        return self._unreported_charge(request, has_cancel_failed=bool(cancels))

    def _unreported_charge(self, request: LookUpRequest, *, has_cancel_failed: bool) -> Outcome:
        if request.continued_ago is not None:
            is_in_flight = request.continued_ago < settings.SARVEX_STALE_AFTER
            return CONTINUING if is_in_flight else self._absent()
        if request.was_redirected and not request.cancel_requested:
            return AWAITS_BUYER
        # Adyen does not document that a failed cancellation means that there is no payment.
        is_due = _age(request) >= settings.SARVEX_STALE_AFTER + WEBHOOK_DELAY
        return MUST_CANCEL if is_due and not has_cancel_failed else self._absent()

    def capture(self, request: LookUpRequest) -> Outcome:
        """Find a capture. A capture of the same amount by others counts as a success."""
        events = self._events(request.payment)
        payment = self._state(events)
        own = _own(events, request, (records.CAPTURE, records.CAPTURE_FAILED))
        if payment is None:
            return self._waiting(references.CAPTURE, request)
        accepted = [event for event in own if event.code == records.CAPTURE and event.success]
        if payment.captured_amount == request.amount:
            return _succeeded(payment, request.amount, captured=request.amount)
        if accepted and not payment.capture_failed:
            return _succeeded(payment, accepted[0].amount, captured=accepted[0].amount)
        if not own and _is_expected(request):
            return self._waiting(references.CAPTURE, request)
        if payment.captured_amount:
            # Some accounts allow several captures, so only its own event can decline this one.
            return _already_captured(payment) if own else self._absent()
        if payment.status == "voided":
            return GONE
        return _rejected("capture", own) if own else self._absent()

    def void(self, request: LookUpRequest) -> Outcome:
        """Find a void. A cancellation by others or an expiry counts as a success."""
        events = self._events(request.payment)
        payment, own = self._state(events), _own(events, request, ("CANCELLATION",))
        if payment and payment.captured_amount:
            return _already_captured(payment)
        if payment and (payment.status == "voided" or any(event.success for event in own)):
            return replace(
                _succeeded(payment, request.amount, captured=0), currency=request.currency
            )
        return _rejected("cancellation", own) if own else self._waiting(references.VOID, request)

    def refund(self, request: LookUpRequest) -> Outcome:
        """Find a refund by Adyen's id or by ours."""
        payment = self.payment(request.payment)
        reversals = payment.reversals if payment else ()
        refunds = [reversal for reversal in reversals if reversal.kind == "refund"]
        matches = [refund for refund in refunds if refund.reference == request.reference] or [
            refund for refund in refunds if refund.operation_id == request.operation_id
        ]
        if not matches:
            digits = {refund.request_digits for refund in refunds} - {""}
            is_taken = request.request_digits in digits
            return KEY_CONFLICT if is_taken else self._waiting(references.REFUND, request)
        refund = min(matches, key=lambda match: match.status == "failed")
        if refund.operation_id not in ("", request.operation_id):
            return OTHER
        outcome = Outcome(
            result=Result.SUCCEEDED,
            reference=refund.reference,
            amount=refund.amount,
            currency=refund.currency,
        )
        if refund.status != "failed":
            return outcome
        message = _failure("refund", refund.reason)
        return replace(outcome, result=Result.DECLINED, code="refund_failed", message=message)

    def _events(self, payment: str) -> set[Record]:
        return records.about_payments(self.history, [payment])

    def _state(self, events: set[Record]) -> ProviderPayment | None:
        return payment_of(events, self.history.merchant_id) if events else None

    def _waiting(self, kind: str, request: LookUpRequest) -> Outcome:
        """Return the outcome without a webhook. It omits the id, which staff may have typed."""
        return pending(kind) if _is_expected(request) else self._absent()

    def _absent(self) -> Outcome:
        return Outcome(
            result=Result.NOT_SENT,
            code="absent",
            message="Adyen has not reported this operation.",
            absent_at=self.clock.now(),
        )


def _age(request: LookUpRequest) -> timedelta:
    return request.sent_ago or timedelta(0)


def _is_expected(request: LookUpRequest) -> bool:
    """Whether Adyen has acknowledged the request, and its webhook is not overdue."""
    return bool(request.reference) and _age(request) < OVERDUE


def _is_authorised(events: set[Record]) -> bool:
    return any(event.code == records.AUTHORISATION and event.success for event in events)


def _own(events: set[Record], request: LookUpRequest, codes: tuple[str, ...]) -> list[Record]:
    """Return a modification's events, matched by Adyen's id or by ours."""
    return sorted(
        event
        for event in events
        if event.code in codes
        and (
            event.reference == request.reference
            or event.sender.operation_id == request.operation_id
        )
    )


def _authorised(payment: ProviderPayment, authorisation: Record) -> Outcome:
    # A sale whose capture failed still gets its order: Adyen may recapture, and a sync flags it.
    is_sale = authorisation.sender.kind == references.SALE
    captured = payment.amount if is_sale else payment.captured_amount
    method = cards.describe(authorisation.method, authorisation.last4)
    return replace(_succeeded(payment, payment.amount, captured=captured), payment_method=method)


def _cancelled(request: LookUpRequest, reference: str) -> Outcome:
    is_abandoned = request.was_redirected and request.continued_ago is None
    decline_code = "abandoned" if is_abandoned else CANCELLED.decline_code
    return replace(CANCELLED, reference=reference, decline_code=decline_code)


def _cancel_unreported(payment: str) -> Outcome:
    """Return an outcome without a `reference`, which leaves the decision to staff."""
    message = f"Adyen has the payment {payment}, but never reported whether it was cancelled."
    return Outcome(result=Result.UNKNOWN, code="cancel_unconfirmed", message=message)


def _succeeded(payment: ProviderPayment, amount: int, *, captured: int) -> Outcome:
    return Outcome(
        result=Result.SUCCEEDED,
        reference=payment.reference,
        amount=amount,
        captured_amount=captured,
        currency=payment.currency,
    )


def _already_captured(payment: ProviderPayment) -> Outcome:
    return Outcome(
        result=Result.DECLINED,
        code=ALREADY_CAPTURED,
        captured_amount=payment.captured_amount,
        message="The payment has already been captured.",
    )


def _rejected(action: str, events: list[Record]) -> Outcome:
    reason = next((event.reason for event in events if event.reason), "")
    return Outcome(
        result=Result.DECLINED, code=f"{action}_failed", message=_failure(action, reason)
    )


def _failure(action: str, reason: str) -> str:
    return f"The {action} failed at Adyen{f': {reason}' if reason else ''}".rstrip(".") + "."
