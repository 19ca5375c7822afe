"""End a payment that waits for the buyer at their bank."""

from __future__ import annotations

from . import charging, payment_methods
from .bank_methods import BANK_METHODS
from .calls import Call
from .cards import Decline
from .errors import state_error
from .records import PaymentIntent

_REFUSED, _TIMED_OUT = "The customer declined the payment.", "The customer did not pay in time."
REFUSAL = Decline("payment_intent_payment_attempt_failed", "generic_decline", _REFUSED)
TIMEOUT = Decline("payment_intent_payment_attempt_expired", "generic_decline", _TIMED_OUT)
BLIK_REFUSAL = Decline("payment_method_provider_decline", "customer_declined", _REFUSED)
BLIK_TIMEOUT = Decline("payment_method_provider_timeout", "generic_decline", _TIMED_OUT)


def bank_of(call: Call, intent: PaymentIntent) -> str:
    """Return the label of the intent's bank method, or an empty string."""
    method = call.account.payment_methods.get(intent.challenged_method or "")
    return BANK_METHODS[method.type].label if method and method.type in BANK_METHODS else ""


def decide(
    call: Call, intent: PaymentIntent, *, succeed: bool, late: bool, processing: bool = False
) -> None:
    """Approve or refuse. With `late`, a canceled, refused or expired payment is still approved.

    Raises: ApiError 400 if the payment has ended.
    """
    time_out_if_due(call, intent)
    is_reopened = late and succeed and intent.status in ("canceled", "requires_payment_method")
    if intent.status not in ("requires_action", "processing") and not is_reopened:
        raise state_error(f"{intent.id} is not open at the bank: its status is {intent.status}")
    method = payment_methods.find(call.account, intent.challenged_method or "")
    intent.pay_before = intent.canceled_at = intent.cancellation_reason = None
    if not succeed:
        charging.refuse(call, intent, method, BLIK_REFUSAL if method.type == "blik" else REFUSAL)
    elif processing:
        intent.status, intent.payment_method = "processing", method.id
        intent.next_action = intent.last_payment_error = None
        call.save(intent)
        call.emit("payment_intent.processing", intent)
    else:
        charging.authenticated(call, intent, method)


def time_out_if_due(call: Call, intent: PaymentIntent) -> None:
    if intent.status == "requires_action" and intent.pay_before and call.now >= intent.pay_before:
        method = payment_methods.find(call.account, intent.challenged_method or "")
        charging.refuse(call, intent, method, BLIK_TIMEOUT if method.type == "blik" else TIMEOUT)
