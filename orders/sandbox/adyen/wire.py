"""Adyen's ids, amounts, errors and signed webhooks."""

from __future__ import annotations

import hmac
import secrets
import string
from base64 import b64encode
from datetime import datetime
from typing import Any
from zoneinfo import ZoneInfo

import orjson
from iso4217 import Currency

from orders.sandbox.simulator import Account, Rejected, Response
from orders.sandbox.state import derived_secret

ZONE = ZoneInfo("Europe/Amsterdam")
# Where the number of decimals departs from ISO 4217.
ADYEN_DECIMALS = {"CLP": 2, "CVE": 0, "IDR": 0, "ISK": 2}
SARVEX_DECIMALS = {"ISK": 2, "UGX": 2, "MGA": 0}
ISO_DECIMALS = {iso.code: iso.exponent for iso in Currency if iso.exponent is not None}


def psp_reference() -> str:
    return "".join(secrets.choice(string.ascii_uppercase + string.digits) for _ in range(16))


def merchant_account(account: Account) -> str:
    return f"{account.name}ECOM"[-100:]


def hmac_key(account: Account) -> str:
    return derived_secret(account.name, "adyen-hmac").upper()


def decimals(currency: str) -> int:
    return int(ADYEN_DECIMALS.get(currency, ISO_DECIMALS[currency]))


def to_sarvex(value: int, currency: str) -> int:
    return int(value * 10 ** _sarvex_decimals(currency) // 10 ** decimals(currency))


def from_sarvex(amount: int, currency: str) -> int:
    return int(amount * 10 ** decimals(currency) // 10 ** _sarvex_decimals(currency))


def _sarvex_decimals(currency: str) -> int:
    return int(SARVEX_DECIMALS.get(currency, ISO_DECIMALS[currency]))


def local_time(seconds: float) -> datetime:
    return datetime.fromtimestamp(seconds, ZONE)


def error(status: int, code: str, message: str, kind: str, *, transient: bool = False) -> Response:
    body = {"status": status, "errorCode": code, "message": message, "errorType": kind}
    return Response.json(status, body, {"transient-error": "true"} if transient else None)


def invalid(code: str, message: str) -> Rejected:
    return Rejected(error(422, code, message, "validation"))


def read_amount(body: dict[str, Any]) -> tuple[int, str]:
    """Return a request's value and currency."""
    amount = body.get("amount")
    if not isinstance(amount, dict):
        raise invalid("100", "Required object 'amount' is not provided.")
    if str(amount.get("currency")) not in ISO_DECIMALS:
        raise invalid("138", "Unsupported currency specified")
    if type(amount.get("value")) is not int or amount["value"] <= 0:
        raise invalid("137", "Invalid amount specified")
    return amount["value"], amount["currency"]


def notify(account: Account, item: dict[str, Any], extra: dict[str, str] | None = None) -> None:
    """Sign and send one notification item."""
    item = {
        "eventDate": local_time(account.clock.now()).isoformat(),
        "merchantAccountCode": merchant_account(account),
        **item,
    }
    signed = (
        item["pspReference"],
        item.get("originalReference", ""),
        item["merchantAccountCode"],
        item["merchantReference"],
        str(item["amount"]["value"]),
        item["amount"]["currency"],
        item["eventCode"],
        item["success"],
    )
    digest = hmac.digest(bytes.fromhex(hmac_key(account)), ":".join(signed).encode(), "sha256")
    item["additionalData"] = {**(extra or {}), "hmacSignature": b64encode(digest).decode()}
    live = "false" if account.options.get("test_mode", True) else "true"
    body = {"live": live, "notificationItems": [{"NotificationRequestItem": item}]}
    account.emit(item["eventCode"], orjson.dumps(body))
