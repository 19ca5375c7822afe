"""Capture, cancel and expire authorisations."""

from __future__ import annotations

from . import balance, bank_payments, disputes, radar, refunds
from .calls import Call
from .cards import card_named
from .currencies import check_divisible
from .errors import ApiError, state_error
from .forms import boolean, integer, merged_metadata, one_of, only
from .records import PaymentIntent
from .rendering import Document, render

# The key prefix of accounts with Stripe's overcapture feature, which allows 15% more.
OVERCAPTURING = "sk_test_overcapture"
UNPAID = ("requires_payment_method", "requires_confirmation", "requires_action")
CANCELABLE = (*UNPAID, "requires_capture")
CANCELLATION_REASONS = ("abandoned", "duplicate", "fraudulent", "requested_by_customer")
RELEASE_REFUNDS_REMOVED_IN = "2025-03-31"


def capture(call: Call) -> Document:
    """Capture an authorisation, by default in full, and release any remainder.

    Raises: ApiError 400 if the authorisation is missing or expired, or the amount is too large.
    """
    only(call.form, ("amount_to_capture", "final_capture", "metadata"))
    if "final_capture" in call.form and not boolean(call.form, "final_capture"):
        raise state_error("Multicapture is not available for this payment.", param="final_capture")
    amount = integer(call.form, "amount_to_capture", minimum=1)
    intent = call.account.intent(call.id)
    metadata = merged_metadata(call.form, intent.metadata)
    expire_if_due(call, intent)
    charge = call.account.charge_of(intent)
    if intent.status != "requires_capture" or charge is None:
        raise unexpected_state(intent, "captured", ("requires_capture",))
    if charge.expired:
        raise state_error("The authorization has expired.", code="charge_expired_for_capture")
    amount = intent.amount_capturable if amount is None else amount
    check_divisible(amount, intent.currency, param="amount_to_capture")
    capturable = intent.amount_capturable
    if call.account.key.startswith(OVERCAPTURING):
        capturable += capturable * 15 // 100
    if amount > capturable:
        raise state_error(
            f"Only {capturable} can be captured.",
            code="amount_too_large",
            param="amount_to_capture",
        )
    if call.wrong_amount:
        amount = max(1, amount - 1)
    intent.status = "succeeded"
    intent.amount_received, intent.amount_capturable = amount, 0
    charge.captured, charge.amount_captured = True, amount
    intent.metadata = metadata
    if amount < charge.amount and _lists_release_as_refund(call):
        balance.charged(call.account, charge, released=charge.amount - amount)
        refunds.record_release(call, charge)
    else:
        balance.charged(call.account, charge)
    call.save(charge)
    call.save(intent)
    call.emit("charge.captured", charge)
    call.emit("payment_intent.succeeded", intent)
    card = card_named(charge.card)
    if card is not None and card.dispute is not None:
        disputes.open_dispute(call.account, charge, reason=card.dispute)
    return render(intent)


def cancel(call: Call) -> Document:
    """Cancel an intent that was not captured; an authorisation is released."""
    only(call.form, ("cancellation_reason",))
    reason = one_of(call.form, "cancellation_reason", CANCELLATION_REASONS)
    intent = call.account.intent(call.id)
    expire_if_due(call, intent)
    if intent.status not in CANCELABLE:
        raise unexpected_state(intent, "canceled", CANCELABLE)
    release(call, intent, reason=reason)
    return render(intent)


def _lists_release_as_refund(call: Call) -> bool:
    return call.account.options.legacy_partial_capture or call.version < RELEASE_REFUNDS_REMOVED_IN


def unexpected_state(intent: PaymentIntent, action: str, allowed: tuple[str, ...]) -> ApiError:
    """Return a state conflict error that includes the current intent."""
    error = state_error(
        f"This PaymentIntent could not be {action}: its status is {intent.status}; "
        f"it would have to be one of {', '.join(allowed)}.",
        code="payment_intent_unexpected_state",
    )
    error.error["payment_intent"] = render(intent)
    return error


def release(call: Call, intent: PaymentIntent, *, reason: str | None = None) -> None:
    """Cancel the intent and release its authorisation."""
    charge = call.account.charge_of(intent)
    if charge is not None and intent.status == "requires_capture":
        charge.released = True
        call.save(charge)
        has_expired, is_legacy = reason == "automatic", _lists_release_as_refund(call)
        if is_legacy:
            refunds.record_release(
                call, charge, "expired_uncaptured_charge" if has_expired else None
            )
        if has_expired:
            call.emit("charge.expired", charge)
        radar.resolve(call.account, charge, "refunded" if is_legacy else "canceled")
    intent.status, intent.next_action = "canceled", None
    intent.last_payment_error = None  # Stripe clears it on any update
    intent.canceled_at, intent.cancellation_reason = call.now, reason
    intent.amount_capturable = 0
    call.save(intent)
    call.emit("payment_intent.canceled", intent)


def expire_if_due(call: Call, intent: PaymentIntent) -> None:
    """Cancel an intent whose authorisation has expired, as Stripe does after seven days.

    A payment that the buyer has not finished at their bank fails instead.
    """
    bank_payments.time_out_if_due(call, intent)
    if intent.status != "requires_capture":
        return
    charge = call.account.charge_of(intent)
    if charge is not None and charge.capture_before and call.now >= charge.capture_before:
        release(call, intent, reason="automatic")
