"""Classify a request that Stripe rejected: a decline, bad input or the merchant's setup.

Many `invalid_request_error`s have no code, so the parameter and the message count too. No class
has moved money: if Stripe rewords a message, the error is reported as a misconfiguration.
"""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Any

from orders.handlers.base import (
    AMOUNT_NOT_ALLOWED,
    PAYMENT_METHOD_UNKNOWN,
    PAYMENT_METHOD_UNUSABLE,
    Outcome,
    misconfigured,
)
from orders.handlers.stripe.documents import declined, error_message

SETUP_CODES = frozenset(
    {
        "account_invalid",
        "capability_not_active",
        "parameter_unknown",
        "parameters_exclusive",
        "payment_method_unactivated",
        "testmode_charges_only",
    }
)
SETUP_MESSAGE = re.compile(
    r"unknown parameter|account (cannot|can't|is not)|API version", re.IGNORECASE
)
AMOUNT_CODES = frozenset(
    {
        "amount_too_large",
        "amount_too_small",
        "charge_exceeds_transaction_limit",
        "invalid_charge_amount",
    }
)
METHOD_CODES = frozenset(
    {
        "expired_payment_method",
        "invalid_card_type",
        "invalid_source_usage",
        "payment_intent_incompatible_payment_method",
        "payment_method_currency_mismatch",
        "payment_method_restricted",
        "payment_method_unexpected_state",
        "payment_method_unsupported_type",
        "token_already_used",
        "token_card_network_invalid",
        "token_in_use",
    }
)
# The account took a saved card before, so these mean that its settings have changed.
NOT_ACCEPTED_CODES = (
    "invalid_card_type",
    "payment_intent_incompatible_payment_method",
    "payment_method_currency_mismatch",
    "payment_method_unsupported_type",
)
BANK_CODE = re.compile(r"payment_method_(provider_\w+|not_available|invalid_parameter)")
METHOD_PARAM = re.compile(r"(payment_method(_data)?|card|(confirmation_)?token|source)(\[.*)?")
METHOD_MESSAGE = re.compile(
    r"\b(PaymentMethod|ConfirmationToken)\b|shared.?payment.{0,10}token|(Stripe|such|invalid) token"
    r"|payment.method.{0,100} belongs? to",
    re.IGNORECASE,
)
# Conflicts with the state or the balance of a payment.
STATE_CODE = re.compile(
    r"(charge|capture|refund|amount)_.*|.*_state|.*insufficient.*|resource_missing"
)
STATE_MESSAGE = re.compile(r"refund|captur|cancel|disput|charged back", re.IGNORECASE)
SAVED_CARD_GONE = "The saved card is no longer available. Ask the buyer to pay."


def unusable(message: str) -> Outcome:
    """Return the outcome for a token that is not worth sending."""
    return declined({"code": PAYMENT_METHOD_UNUSABLE, "message": message}, {})


def charge_rejection(error: dict[str, Any], facts: dict[str, Any]) -> Outcome:
    """Classify the rejection of a charge, or of its token."""
    code, param, message = (str(error.get(name) or "") for name in ("code", "param", "message"))
    if error.get("type") == "card_error":
        return declined(error, facts)
    if code in SETUP_CODES or SETUP_MESSAGE.search(message):
        return _setup_error(error, facts)
    if (code, param) == ("resource_missing", "customer"):
        return misconfigured(
            "The checkout's customer does not exist in this Stripe account and mode."
            " Create a new checkout with the right `provider_customers`.",
            facts["response"],
        )
    if code in METHOD_CODES or METHOD_PARAM.fullmatch(param) or METHOD_MESSAGE.search(message):
        kind = PAYMENT_METHOD_UNKNOWN if code == "resource_missing" else PAYMENT_METHOD_UNUSABLE
        return declined({**error, "code": kind}, facts)
    if code in AMOUNT_CODES or param == "amount":
        return declined({**error, "code": AMOUNT_NOT_ALLOWED}, facts)
    return _setup_error(error, facts)


def bank_rejection(error: dict[str, Any], facts: dict[str, Any]) -> Outcome:
    """Classify the rejection of a bank payment, whose refusal need not be a `card_error`."""
    is_refusal = error.get("decline_code") or BANK_CODE.fullmatch(str(error.get("code")))
    return declined(error, facts) if is_refusal else charge_rejection(error, facts)


def saved_charge_rejection(error: dict[str, Any], facts: dict[str, Any]) -> Outcome:
    """Classify the rejection of a saved card. Stripe's message would show its id to the agent."""
    if error.get("code") in NOT_ACCEPTED_CODES:
        message = f"The shop's Stripe account does not accept the saved card ({error['code']})."
        rejection = declined({"code": PAYMENT_METHOD_UNUSABLE, "message": message}, facts)
        return replace(rejection, misconfigured=True)
    outcome = charge_rejection(error, facts)
    is_deleted = (error.get("code"), error.get("param")) == ("resource_missing", "customer")
    if is_deleted or outcome.code in (PAYMENT_METHOD_UNKNOWN, PAYMENT_METHOD_UNUSABLE):
        gone = {"code": PAYMENT_METHOD_UNUSABLE, "message": SAVED_CARD_GONE}
        return replace(declined(gone, facts), forbids_retry=True)
    return outcome


def modification_rejection(error: dict[str, Any], facts: dict[str, Any]) -> Outcome:
    """Classify the rejection of a capture, void or refund."""
    code, message = str(error.get("code") or ""), str(error.get("message") or "")
    if error.get("type") == "card_error":
        return declined(error, facts)
    if code in SETUP_CODES or SETUP_MESSAGE.search(message):
        return _setup_error(error, facts)
    # `amount_too_large` is a conflict here: more than the payment has left.
    if code == "amount_too_small":
        return declined({**error, "code": AMOUNT_NOT_ALLOWED}, facts)
    is_conflict = STATE_CODE.fullmatch(code) if code else STATE_MESSAGE.search(message)
    return declined(error, facts) if is_conflict else _setup_error(error, facts)


def _setup_error(error: dict[str, Any], facts: dict[str, Any]) -> Outcome:
    message = f"Stripe rejected the request: {error_message(error)}"
    if "shared_payment_granted_token" in message or ".preview" in message:
        message += " (Check STRIPE_PREVIEW_VERSION and the account's access to shared tokens.)"
    return misconfigured(message, facts["response"])
