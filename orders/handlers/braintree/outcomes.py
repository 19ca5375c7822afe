"""Map the state of a transaction or refund to an operation's outcome."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime
from typing import Any

from orders.base.decline_codes import FINAL_ADVICE, GENERIC_CODE, GENERIC_MESSAGE, UNSUPPORTED_CARD
from orders.handlers.base import (
    ALREADY_CAPTURED,
    AUTHORIZATION_GONE,
    OTHER_PAYMENT,
    PROVIDER,
    REFUND_PENDING,
    Outcome,
    Result,
    Reversal,
)
from orders.handlers.braintree.errors import MALFORMED, declined, unknown
from orders.handlers.braintree.transactions import DECLINED, PENDING, RELEASED, Transaction

OTHER_TRANSACTION = unknown(
    OTHER_PAYMENT, "The Braintree transaction belongs to another operation."
)
GONE = declined(AUTHORIZATION_GONE, "The authorisation was voided, expired or failed to settle.")

# Processor response codes and gateway rejection reasons.
_DECLINE_CODES = {
    "2000": "do_not_honor",
    "2001": "insufficient_funds",
    "2002": "card_velocity_exceeded",
    "2003": "card_velocity_exceeded",
    "2004": "expired_card",
    "2005": "incorrect_number",
    "2010": "incorrect_cvc",
    "2012": "lost_card",
    "2013": "stolen_card",
    "2014": "fraudulent",
    "2015": "transaction_not_allowed",
    "2024": UNSUPPORTED_CARD,
    "2047": "pickup_card",
    "2053": "stolen_card",
    "2057": "restricted_card",
    "2099": "authentication_required",
    "AVS": "incorrect_address",
    "AVS_AND_CVV": "incorrect_cvc",
    "CVV": "incorrect_cvc",
    "FRAUD": "fraudulent",
    "RISK_THRESHOLD": "fraudulent",
    "PAYMENT_METHOD_BLOCKED": "merchant_blacklist",
    "THREE_D_SECURE": "authentication_required",
}
# The merchant account is incomplete, or lacks a feature or a card type.
_SETUP_REASONS = {*map(str, range(2023, 2031)), "2040", "2042", "2045", "APPLICATION_INCOMPLETE"}
_BRANDS = {"AMERICAN_EXPRESS": "amex", "UNION_PAY": "unionpay"}
WALLETS = {"APPLE_PAY": "apple_pay", "GOOGLE_PAY": "google_pay", "SAMSUNG_PAY": "samsung_pay"}


def charge_outcome(transaction: Transaction) -> Outcome:
    """Return the outcome of the charge that created a transaction."""
    if transaction.captured or transaction.status == "AUTHORIZED":
        outcome = Outcome(result=Result.SUCCEEDED)
    elif transaction.status in RELEASED:
        outcome = GONE
    elif transaction.status in DECLINED:
        outcome = _decline(transaction)
    else:
        outcome = _undecided(transaction)
    outcome = replace(outcome, response=outcome.response | _authentication(transaction))
    return replace(
        _with_transaction(transaction, outcome), payment_method=_payment_method(transaction)
    )


def capture_outcome(transaction: Transaction, amount: int) -> Outcome:
    """Return the outcome of capturing `amount`."""
    if transaction.captured == amount:
        return replace(
            _with_transaction(transaction, Outcome(result=Result.SUCCEEDED)), amount=amount
        )
    if transaction.captured:
        message = "A different amount has already been captured."
        return _with_transaction(transaction, declined(ALREADY_CAPTURED, message))
    is_gone = transaction.status in (*RELEASED, *DECLINED)
    return _with_transaction(transaction, GONE if is_gone else _undecided(transaction))


def void_outcome(transaction: Transaction) -> Outcome:
    """Return the outcome of releasing an authorisation."""
    if transaction.status in (*RELEASED, *DECLINED):
        return replace(
            _with_transaction(transaction, Outcome(result=Result.SUCCEEDED)), captured_amount=0
        )
    if transaction.captured:
        message = "The payment has already been captured. Refund it instead."
        return _with_transaction(transaction, declined(ALREADY_CAPTURED, message))
    # Whatever is pending is a charge or a capture, not this void.
    return replace(_with_transaction(transaction, _undecided(transaction)), waiting_for="")


def refund_outcome(refund: Reversal) -> Outcome:
    """Return the outcome of a refund."""
    if refund.status == "succeeded":
        outcome = Outcome(result=Result.SUCCEEDED)
    elif refund.status == "failed":
        outcome = declined("refund_failed", "The refund was declined or voided at Braintree.")
    else:
        outcome = replace(unknown(REFUND_PENDING, "The refund is pending."), waiting_for=PROVIDER)
    return replace(
        outcome,
        reference=refund.reference,
        amount=refund.amount,
        currency=refund.currency,
        response={"id": refund.reference, "status": refund.status},
    )


def absent(name: str, at: datetime | None) -> Outcome:
    """Return an empty look-up. The handler's `proof` decides whether it proves anything."""
    message = f"Braintree has no record of the {name}."
    return Outcome(result=Result.NOT_SENT, code="absent", message=message, absent_at=at)


def _with_transaction(transaction: Transaction, outcome: Outcome) -> Outcome:
    return replace(
        outcome,
        reference=transaction.reference,
        amount=transaction.amount,
        captured_amount=transaction.captured,
        currency=transaction.currency,
        response={"id": transaction.reference, "status": transaction.status, **outcome.response},
    )


def _undecided(transaction: Transaction) -> Outcome:
    outcome = unknown("not_final", "The transaction has no final status at Braintree yet.")
    return replace(outcome, waiting_for=PROVIDER if transaction.status in PENDING else "")


def _decline(transaction: Transaction) -> Outcome:
    event = transaction.event(transaction.status)
    processor = event.get("processorResponse") or {}
    reason = event.get("gatewayRejectionReason") or processor.get("legacyCode")
    code = _DECLINE_CODES.get(str(reason), GENERIC_CODE)
    needs_buyer = code == "authentication_required"
    advice = (event.get("merchantAdviceCodeResponse") or {}).get("code")
    is_hard = event.get("declineType") == "HARD" and not needs_buyer
    message = GENERIC_MESSAGE
    if is_setup := str(reason) in _SETUP_REASONS:
        message = f"The shop's Braintree account is not set up for this payment ({reason})."
    if code == UNSUPPORTED_CARD:
        message = "The shop does not accept this type of card. Try another card."
    if needs_buyer:
        verb = "did not pass" if _authentication(transaction) else "requires"
        message = f"The card {verb} 3D Secure authentication."
    return Outcome(
        result=Result.DECLINED,
        code=code if needs_buyer else "card_declined",
        decline_code=code,
        message=message,
        requires_action=needs_buyer,
        forbids_retry=(is_hard and not is_setup) or advice in FINAL_ADVICE,
        misconfigured=is_setup and advice not in FINAL_ADVICE,
        response={"reason": reason},
    )


def _payment_method(transaction: Transaction) -> dict[str, Any]:
    try:
        return describe_card(_card(transaction))
    except MALFORMED:
        return {}


def describe_card(card: dict[str, Any]) -> dict[str, Any]:
    """Return `Outcome.payment_method` for a card's details. Raises `MALFORMED`."""
    brand = card["brandCode"]
    return {
        "type": "card",
        "brand": brand and _BRANDS.get(brand, brand.lower()),
        "last4": card["last4"],
        "wallet": WALLETS.get((card["origin"] or {}).get("type", "")),
    }


def _authentication(transaction: Transaction) -> dict[str, Any]:
    """Return the result of 3-D Secure; empty if the card skipped it."""
    try:
        result = _card(transaction)["threeDSecure"]["authentication"]
        return {"liability_shifted": result["liabilityShifted"]}
    except MALFORMED:
        return {}


def _card(transaction: Transaction) -> Any:
    snapshot = transaction.node["paymentMethodSnapshot"]
    return snapshot.get("creditCard", snapshot)
