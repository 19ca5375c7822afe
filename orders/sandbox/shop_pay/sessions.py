"""Shop Pay sessions and their receipts."""

from __future__ import annotations

import secrets

import orjson

from ..simulator import Account, Rejected, Request, TokenRequest
from . import ledger
from .execution import Record, failure
from .formats import decimal, minor

REQUIRED_FIELDS = ("locale", "presentmentCurrency", "subtotal", "total")
# The browser's payment request has these, but the API's input type does not.
BROWSER_FIELDS = ("shippingAddress", "supportedDeliveryMethodTypes")
WAITING_STATES = {"pending": "PROCESSING", "action_required": "ACTION_REQUIRED"}
ERROR_CODES = {"decline": "CARD_DECLINED", "fraud": "FRAUD_SUSPECTED"}
PROCESSING_TIME = 2  # seconds, where the simulator settles by itself


def create(account: Account, request: TokenRequest) -> str:
    """Create a session as the merchant's server does, and have the buyer confirm it."""
    session: Record = {
        "id": secrets.token_hex(16),
        "source": f"cart-{secrets.token_hex(8)}",
        "amount": request.amount,
        "currency": request.currency,
    }
    account["sessions"][session["id"]] = session
    return confirm(session, request.behaviour)


def confirm(session: Record, behaviour: str) -> str:
    """Choose a payment method in the pop-up. Return the token that a front end builds."""
    currency = session["currency"]
    price = {"amount": float(decimal(session["amount"], currency)), "currencyCode": currency}
    item = {"label": "Order", "quantity": 1, "finalItemPrice": price, "finalLinePrice": price}
    session.update(behaviour=behaviour, payment_method=secrets.token_hex(16))
    payment_request = {
        "lineItems": [item],
        "locale": "en",
        "presentmentCurrency": currency,
        "subtotal": price,
        "total": price,
        "supportedDeliveryMethodTypes": ["SHIPPING"],
        "paymentMethod": session["payment_method"],
    }
    token = {
        "token": session["id"],
        "sourceIdentifier": session["source"],
        "paymentRequest": payment_request,
    }
    session["text"] = text = orjson.dumps(token).decode()
    return text


def submit(account: Account, arguments: Record, request: Request) -> Record:
    """Start a payment. The response never shows its result, and a used key is an error."""
    payment_request = arguments["paymentRequest"]
    invalid = [name for name in REQUIRED_FIELDS if name not in payment_request]
    invalid += [name for name in BROWSER_FIELDS if name in payment_request]
    if invalid:
        problems = [{"path": [name], "explanation": "Invalid field"} for name in invalid]
        message = "Variable $paymentRequest was provided invalid value"
        raise Rejected(failure(message, "INVALID_VARIABLE", problems=problems))
    key = f"submit:{arguments['idempotencyKey']}"
    if key in account.keys:
        return rejection("IDEMPOTENCY_KEY_ALREADY_USED", "idempotencyKey")
    session = account["sessions"].get(arguments["token"])
    if session is None:
        return rejection("PAYMENT_REQUEST_NOT_FOUND", "token")
    total, currency = payment_request["total"], session["currency"]
    if (minor(total["amount"], currency), total["currencyCode"]) != (session["amount"], currency):
        return rejection("PAYMENT_REQUEST_INVALID_INPUT", "paymentRequest", "total")
    method = session["payment_method"]
    if method is None or payment_request.get("paymentMethod") != method:
        return rejection("PAYMENT_REQUEST_INVALID_INPUT", "paymentRequest", "paymentMethod")
    session["payment_method"] = None  # single use
    receipt = {
        "id": secrets.token_hex(16),
        **{name: session[name] for name in ("source", "amount", "currency", "behaviour")},
        "request": payment_request,
        "charged": session["amount"] + request.wrong_amount,
        "capture_mode": account.options["capture_mode"],
        "order_name": arguments.get("orderName") if account.options["keeps_order_names"] else None,
        "created": account.clock.now(),
        "indexed": not account.options["search_lags"],
        "state": WAITING_STATES.get(session["behaviour"], "READY"),
        "error_code": None,
        "order": None,
    }
    account["receipts"][receipt["id"]] = receipt
    account.keys[key] = {"receipt": receipt["id"]}
    if receipt["state"] == "READY":
        finish(account, receipt)
    account.later(PROCESSING_TIME, "settle", payment=receipt["id"])
    return {
        "paymentRequestReceipt": {"token": receipt["id"], "processingStatusType": "ready"},
        "userErrors": [],
    }


def finish(account: Account, receipt: Record) -> None:
    """Complete or fail a receipt. A failure creates no order and sends no webhook."""
    if receipt["state"] in ("COMPLETED", "FAILED"):
        return
    if error_code := ERROR_CODES.get(receipt["behaviour"]):
        receipt.update(state="FAILED", error_code=error_code)
    else:
        receipt.update(state="COMPLETED", order=ledger.create_order(account, receipt)["id"])


def rejection(code: str, *field: str) -> Record:
    error = {"code": code, "field": list(field), "message": code.replace("_", " ").capitalize()}
    return {"paymentRequestReceipt": None, "userErrors": [error]}
