"""PayPal's ids, times, amounts and errors."""

from __future__ import annotations

import re
import secrets
import string
from datetime import UTC, datetime
from decimal import Decimal
from typing import Any

from ..simulator import Account, Rejected, Response
from ..state import derived_secret

Record = dict[str, Any]
CURRENCIES = """
    AUD BRL CAD CHF CNY CZK DKK EUR GBP HKD HUF ILS JPY MXN MYR NOK NZD PHP PLN SEK SGD THB TWD USD
"""
WITHOUT_DECIMALS = ("HUF", "JPY", "TWD")
ERRORS = {
    400: (
        "INVALID_REQUEST",
        "Request is not well-formed, syntactically incorrect, or violates schema.",
    ),
    401: (
        "AUTHENTICATION_FAILURE",
        (
            "Authentication failed due to missing authorization header, or invalid authentication"
            " credentials."
        ),
    ),
    403: ("NOT_AUTHORIZED", "Authorization failed due to insufficient permissions."),
    404: ("RESOURCE_NOT_FOUND", "The specified resource does not exist."),
    409: ("RESOURCE_CONFLICT", "The server has detected a conflict while processing this request."),
    422: (
        "UNPROCESSABLE_ENTITY",
        (
            "The requested action could not be performed, semantically incorrect, or failed"
            " business validation."
        ),
    ),
    429: ("RATE_LIMIT_REACHED", "Too many requests. Blocked due to rate limiting."),
    500: ("INTERNAL_SERVER_ERROR", "An internal server error occurred."),
    503: ("SERVICE_UNAVAILABLE", "Service Unavailable."),
}


def new_id() -> str:
    return "".join(secrets.choice(string.ascii_uppercase + string.digits) for _ in range(17))


def merchant_id(account: Account) -> str:
    """Return 13 characters of PayPal's alphabet for account ids."""
    digits = derived_secret(account.name, "paypal merchant")[:13]
    return digits.upper().replace("0", "X").replace("1", "Y")


def format_time(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def parse_time(text: str) -> float:
    try:
        return datetime.fromisoformat(text).timestamp()
    except ValueError:
        raise reject(400, "INVALID_PARAMETER_SYNTAX") from None


def money(amount: int, currency: str) -> Record:
    """Render an amount in Sarvex's minor units, which are hundredths except for JPY."""
    value = Decimal(amount) / (1 if currency == "JPY" else 100)
    decimals = 0 if currency in WITHOUT_DECIMALS else 2
    return {"currency_code": currency, "value": f"{value:.{decimals}f}"}


def parse_money(document: Any, *, allow_zero: bool = False) -> tuple[int, str]:
    value = document.get("value") if isinstance(document, dict) else None
    if not (isinstance(value, str) and re.fullmatch(r"[0-9]{1,15}(\.[0-9]+)?", value)):
        raise reject(400, "INVALID_PARAMETER_SYNTAX")
    currency, decimals = document.get("currency_code"), value.partition(".")[2]
    if currency not in CURRENCIES.split():
        raise reject(422, "INVALID_CURRENCY_CODE")
    if decimals and currency in WITHOUT_DECIMALS:
        raise reject(422, "DECIMALS_NOT_SUPPORTED")
    if decimals[2:]:
        raise reject(422, "DECIMAL_PRECISION")
    if not (allow_zero or Decimal(value)):
        raise reject(422, "CANNOT_BE_ZERO_OR_NEGATIVE")
    return int(Decimal(value) * (1 if currency == "JPY" else 100)), currency


def error(status: int, issue: str | None = None) -> Response:
    name, message = ERRORS.get(status, ERRORS[500 if status >= 500 else 400])
    details = {"details": [{"issue": issue}]} if issue else {}
    document = {"name": name, "message": message, "debug_id": secrets.token_hex(7), **details}
    return Response.json(status, document)


def reject(status: int, issue: str | None = None) -> Rejected:
    return Rejected(error(status, issue))


def find(account: Account, collection: str, record_id: str) -> Record:
    """Return a record, or respond with a 404."""
    if record_id not in account[collection]:
        raise reject(404, "INVALID_RESOURCE_ID")
    record: Record = account[collection][record_id]
    return record
