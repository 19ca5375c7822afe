"""Create the order for a saved wallet's charge, and classify that charge's errors.

An order that is created with a `vault_id` is charged at once, and a lost response would leave no
id to look up. So only the order's capture or authorisation names the wallet.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from hashlib import sha256
from http import HTTPStatus
from typing import Any

from orders.handlers.base import ChargeRequest, Outcome, Result, misconfigured
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.paypal import errors, updates, vault
from orders.handlers.paypal.client import Client
from orders.handlers.paypal.documents import ID, Order, read_order
from orders.handlers.paypal.errors import PayPalError
from orders.handlers.paypal.fields import field, text
from orders.handlers.paypal.money import from_money, to_money

# The purchase unit's `reference_id`, which stops such an order from being used as a token.
MARK = "sarvex-saved"
# Well within the six hours for which PayPal remembers the key of an order's creation.
REPLAY_WINDOW = timedelta(hours=5)
STORED_CREDENTIAL = {
    "payment_initiator": "MERCHANT",
    "usage": "SUBSEQUENT",
    "usage_pattern": "UNSCHEDULED_PREPAID",
}
GONE_ISSUES = frozenset(
    {
        "AGREEMENT_ALREADY_CANCELLED",
        "BILLING_AGREEMENT_NOT_FOUND",
        "INVALID_VAULT_ID",
        "TOKEN_EXPIRED",
        "TOKEN_ID_NOT_FOUND",
    }
)
NOT_ELIGIBLE = "NOT_ELIGIBLE_FOR_TOKEN_PROCESSING"
# PayPal did not take the wallet from the request, or does not let the account use it.
REJECTED_ISSUES = frozenset(
    {
        "INCOMPATIBLE_PARAMETER_VALUE",
        "MISMATCHED_VAULT_ID_TO_PAYMENT_SOURCE",
        "MISSING_PREVIOUS_REFERENCE",
        "ORDER_NOT_APPROVED",
        "PAYMENT_SOURCE_MISMATCH",
        "PAYMENT_SOURCE_NOT_SUPPORTED",
        "CANCEL_URL_REQUIRED",
        "RETURN_URL_REQUIRED",
        vault.NOT_ENABLED,
    }
)
GONE = Outcome(
    result=Result.DECLINED,
    code="card_declined",
    decline_code="payment_method_removed",
    message="The buyer's saved PayPal account is no longer available.",
)
NEEDS_BUYER = replace(
    errors.PAYER_ACTION, message="PayPal needs the buyer to approve this payment."
)


def order_for(client: Client, request: ChargeRequest) -> Order:
    """Return the order of an earlier attempt under this key, or a new one. Raises `PayPalError`."""
    order_id = request.prepared or _create(client, request)
    try:
        order = read_order(client, order_id)
        money = from_money(field(order.units[0], "amount"))
        if order.charge or money == (request.amount, request.currency):
            return order
    except PayPalError as error:
        if not error.is_not_found:
            raise
    return read_order(client, _create(client, request, replaces=order_id))


def recover_id(client: Client, request: LookUpRequest) -> str:
    """Return the id of the charge's order, or "" if PayPal may not know its key.

    If there was no order, this creates the one that a retry would use. Raises `PayPalError`.
    """
    if request.credentials != client.digest:  # each app may have its own keys
        return ""
    age, now = request.first_sent_ago, client.now()
    if age is not None and now and request.sent_at:  # a restore moves only `sent_at` back
        age = max(age, now - request.sent_at)
    return _create(client, request) if age is not None and age < REPLAY_WINDOW else ""


def is_marked(order: Order) -> bool:
    return text(order.units[0], "reference_id") == MARK


def charge_body(request: ChargeRequest) -> dict[str, Any]:
    wallet = {"vault_id": request.token, "stored_credential": STORED_CREDENTIAL}
    return {"payment_source": {"paypal": wallet}}


def explain(client: Client, request: ChargeRequest, error: PayPalError) -> Outcome | None:
    """Classify a rejection of the saved wallet. The order must be readable and unpaid."""
    gone = replace(GONE, response=error.outcome.response)
    if error.issue in GONE_ISSUES:
        return gone
    if error.outcome.requires_action:
        return replace(NEEDS_BUYER, response=error.outcome.response)
    if error.is_denied or error.is_not_found:  # a deleted token, or a missing permission
        try:
            client.call("vault.get_payment_token", id=request.token)
        except PayPalError as read_error:
            if not read_error.outcome.misconfigured:
                return gone if read_error.is_not_found else errors.not_sent(read_error)
        return not_enabled(error)
    is_invalid = error.status == HTTPStatus.BAD_REQUEST and error.outcome.result is Result.DECLINED
    return not_enabled(error) if is_invalid or error.issue in REJECTED_ISSUES else None


def not_enabled(error: PayPalError) -> Outcome:
    outcome = misconfigured(
        f"PayPal does not let the shop charge saved wallets ({error.issue}). Its account needs"
        " reference transactions and the Vault feature, which `sarvex check_provider` tests."
    )
    return replace(outcome, response=error.outcome.response)


def _create(client: Client, request: ChargeRequest | LookUpRequest, *, replaces: str = "") -> str:
    """The key follows from the charge's, so a retry after a restore gets the lost order."""
    key = sha256(f"order:{replaces}:{request.handler_key}".encode()).hexdigest()
    unit = {"reference_id": MARK, "amount": to_money(request.amount, request.currency)}
    body = {"intent": updates.intent(capture=request.capture), "purchase_units": [unit]}
    response = client.call("orders.create_order", body=body, paypal_request_id=key)
    if not ID.fullmatch(order_id := text(response.body, "id")):
        raise errors.unreadable()
    return order_id
