"""Verify and parse Adyen's standard webhooks."""

from __future__ import annotations

import re
from base64 import b64encode
from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime
from hashlib import sha256
from typing import Any

import orjson
import structlog
from django.utils.crypto import constant_time_compare

from orders.base.id_formats import ORDER_ID
from orders.handlers.adyen import records
from orders.handlers.adyen.account import from_adyen
from orders.handlers.adyen.records import Record
from orders.handlers.adyen.references import PSP_REFERENCE
from orders.handlers.base import EventRequest, ForgedEvent, ProviderEventData
from orders.handlers.history import EventHistory

log = structlog.get_logger(__name__)

SIGNED_TEXT = (
    "pspReference",
    "originalReference",
    "merchantAccountCode",
    "merchantReference",
    "eventCode",
    "success",
)
SHOP_ORDER, LAST4 = re.compile(r"[0-9a-f]{16}"), re.compile(r"[0-9]{4}")
WORD = re.compile(r"\w{1,50}", re.ASCII)
MAX_REASON = 500


def read_events(
    request: EventRequest,
    secrets: Mapping[str, str],
    merchant_id: str,
    history: EventHistory | None = None,
) -> list[ProviderEventData]:
    """Return a webhook's events. Raises `ForgedEvent` unless every item is authentic.

    Items of another merchant account or environment are dropped without an error, which would hold
    up all later webhooks.
    """
    if not secrets:
        raise ForgedEvent("The merchant has no Adyen HMAC key.", reason="no_secret")
    _check_basic_auth(request.headers, secrets)
    is_live, items = _parse(request.raw)
    for item in items:
        _check_signature(item, secrets["hmac_key"])
    account = (secrets["environment"] == "live", secrets["merchant_account"].lower())
    own = [item for item in items if (is_live, item["merchantAccountCode"].lower()) == account]
    if len(own) < len(items):
        log.warning("event_of_other_account", merchant=merchant_id, handler="adyen", live=is_live)
    digest = sha256(request.raw).hexdigest()
    found = [_with_disputed_payment(_record(item, request.now), history) for item in own]
    return [record.to_event(merchant_id=merchant_id, body_sha256=digest) for record in found]


def _with_disputed_payment(record: Record, history: EventHistory | None) -> Record:
    """A stage without `originalReference` names either the payment or a known dispute."""
    if history and record.code in records.DISPUTE_STAGES and record.payment == record.reference:
        for event in history.about_object(record.reference):
            if event.payment not in ("", record.reference):
                return replace(record, payment=event.payment)
    return record


def _check_basic_auth(headers: Mapping[str, str], secrets: Mapping[str, str]) -> None:
    if "webhook_password" not in secrets:
        return
    login = b64encode(f"{secrets['webhook_username']}:{secrets['webhook_password']}".encode())
    received = headers.get("Authorization", "").encode(errors="replace")
    if not constant_time_compare(received, b"Basic " + login):
        raise ForgedEvent("The webhook's username or password is wrong.", reason="wrong_signature")


def _parse(raw: bytes) -> tuple[bool, list[dict[str, Any]]]:
    try:
        body = orjson.loads(raw)
        is_live = {"true": True, "false": False}[body["live"]]
        items = [_item(entry["NotificationRequestItem"]) for entry in body["notificationItems"]]
    except ValueError, LookupError, TypeError, AttributeError:
        items = []
    if not items:
        raise ForgedEvent("The body is not an Adyen webhook in JSON format.", reason="unreadable")
    return is_live, items


def _item(document: dict[str, Any]) -> dict[str, Any]:
    """Return an item with its signed fields present and of the right types."""
    texts = {name: "" if document.get(name) is None else document[name] for name in SIGNED_TEXT}
    amount = {"value": "", "currency": "", **(document.get("amount") or {})}
    if not all(isinstance(text, str) for text in (*texts.values(), amount["currency"])):
        raise TypeError
    if type(amount["value"]) is not int and amount["value"] != "":
        raise TypeError
    extra = {**(document.get("additionalData") or {})}
    return {**document, **texts, "amount": amount, "additionalData": extra}


def _check_signature(item: dict[str, Any], hmac_key: str) -> None:
    from Adyen.util import generate_notification_sig

    signature = item["additionalData"].get("hmacSignature")
    if not signature or not isinstance(signature, str):
        raise ForgedEvent("The webhook has no HMAC signature.", reason="no_signature")
    if not constant_time_compare(signature, generate_notification_sig(item, hmac_key)):
        raise ForgedEvent("The webhook's HMAC signature is wrong.", reason="wrong_signature")


def _record(item: dict[str, Any], now: datetime) -> Record:
    code, success, extra = item["eventCode"], item["success"] == "true", item["additionalData"]
    amount, currency = from_adyen(item["amount"])
    # A successful authorisation's reason holds its approval code and the card's expiry date.
    has_reason = isinstance(item.get("reason"), str) and not (
        code == records.AUTHORISATION and success
    )
    defend_by = records.parse_time(extra.get("defensePeriodEndsAt"))
    return Record(
        at=records.parse_time(item.get("eventDate")) or now,
        code=code,
        success=success,
        reference=item["pspReference"],
        payment=_payment(item) if amount is not None or code in records.RELEASES else "",
        merchant_reference=item["merchantReference"],
        amount=amount or 0,
        currency=currency,
        reason=item["reason"][:MAX_REASON] if has_reason else "",
        method=_matching(WORD, item.get("paymentMethod")),
        last4=_matching(LAST4, extra.get("cardSummary")),
        action=_matching(WORD, extra.get("modification.action")),
        dispute_status=_matching(WORD, extra.get("disputeStatus")),
        defend_by=defend_by.isoformat() if defend_by else "",
        order_id=_matching(ORDER_ID, extra.get("metadata.sarvex_order")),
        shop_order_digits=_matching(SHOP_ORDER, extra.get("metadata.sarvex_shop_order")),
    )


def _payment(item: dict[str, Any]) -> str:
    """Return the id of the payment that an item is about, if any."""
    code, original = item["eventCode"], item["originalReference"]
    if code == records.TECHNICAL_CANCEL:
        return _matching(PSP_REFERENCE, original)
    if code == records.AUTHORISATION:
        return str(item["pspReference"])
    if code in (*records.MODIFICATIONS, *records.REVERSALS, records.FRAUD):
        # EXPIRE and, by default, the later dispute stages name only the payment.
        return str(original or item["pspReference"])
    return ""


def _matching(pattern: re.Pattern[str], value: object) -> str:
    return value if isinstance(value, str) and pattern.fullmatch(value) else ""
