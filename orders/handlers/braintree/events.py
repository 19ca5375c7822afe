"""Verify and parse webhooks: a form with `bt_signature`, and base64 XML in `bt_payload`."""

from __future__ import annotations

import base64
import hmac
from collections.abc import Mapping
from dataclasses import replace
from hashlib import sha1, sha256
from urllib.parse import parse_qs
from xml.etree import ElementTree as ET

from orders.handlers.amounts import InexactAmount
from orders.handlers.base import ForgedEvent, Outcome, ProviderEventData, ProviderUnreadable, Result
from orders.handlers.braintree import order_ids, queries
from orders.handlers.braintree.client import Client
from orders.handlers.braintree.errors import NOT_FOUND, READ_ERRORS, Failure
from orders.handlers.braintree.outcomes import GONE
from orders.handlers.braintree.transactions import AMOUNTS

EVIDENCE = ("id", "type", "kind", "status", "reason", "amount", "currency-iso-code")
SETTLEMENT = ("transaction_settled", "transaction_settlement_declined")
# The `reversal_status` of a notification about a refund or dispute.
REVERSAL_STATUSES = {
    "transaction_settled": "succeeded",
    "transaction_settlement_declined": "failed",
    "refund_failed": "failed",
    "dispute_won": "won",
    "dispute_lost": "lost",
    "dispute_accepted": "lost",
    "dispute_auto_accepted": "lost",
    "dispute_expired": "lost",
}


def read_event(raw: bytes, secrets: Mapping[str, str]) -> ProviderEventData:
    """Return a verified notification. Kinds that Sarvex does not use have no effect."""
    payload = _verified_payload(raw, secrets)
    try:
        root = ET.fromstring(base64.b64decode(payload).strip())  # noqa: S314 (verified above)
    except ValueError, LookupError, ET.ParseError:
        raise ForgedEvent("The payload is not base64-encoded XML.", reason="unreadable") from None
    kind, subject = _text(root, "kind"), root.find("subject/*")
    if not kind or subject is None:
        raise ForgedEvent("The notification has no kind or subject.", reason="unreadable")
    reference = _text(subject, "id")
    event = ProviderEventData(
        # Notifications have no id of their own.
        event_id=f"{kind}:{reference}:{_text(root, 'timestamp')}",
        type=kind,
        reference=reference,
        payment="",
        reverses=False,
        operation_id="",
        outcome=None,
        evidence={name: text[:100] for name in EVIDENCE if (text := _text(subject, name))},
        body_sha256=sha256(raw).hexdigest(),
    )
    if subject.tag == "dispute":
        payment, order_id = _text(subject, "transaction/id"), _text(subject, "transaction/order-id")
        return _reversal(event, payment, order_id)
    if kind == "refund_failed" or (kind in SETTLEMENT and _text(subject, "type") == "credit"):
        payment, order_id = _text(subject, "refunded-transaction-id"), _text(subject, "order-id")
        return _reversal(event, payment, order_id)
    return _settlement(event, subject) if kind in SETTLEMENT else event


def with_payment(client: Client, event: ProviderEventData) -> ProviderEventData:
    """Add a failed refund's transaction if the notification lacks it, as the SDK's sample does."""
    if event.type != "refund_failed" or event.payment:
        return event
    try:
        global_id = client.read(queries.REFUND_GLOBAL_ID, "idFromLegacyId", id=event.reference)
        payment = client.read(queries.REFUNDED, "node.refundedTransaction.legacyId", id=global_id)
    except READ_ERRORS as error:
        if isinstance(error, Failure) and not error.has_class(NOT_FOUND):
            raise ProviderUnreadable(str(error)) from error  # Braintree sends it again
        return event  # a test notification, or a credit without a sale
    return replace(event, payment=payment)


def _verified_payload(raw: bytes, secrets: Mapping[str, str]) -> bytes:
    if not secrets:
        raise ForgedEvent("The merchant has no Braintree credentials.", reason="no_secret")
    try:
        form = parse_qs(raw.decode("ascii"), max_num_fields=10)
    except ValueError:
        raise ForgedEvent("The body is not a form.", reason="unreadable") from None
    if "bt_signature" not in form or "bt_payload" not in form:
        raise ForgedEvent("bt_signature or bt_payload is missing.", reason="no_signature")
    payload = form["bt_payload"][0].encode()
    key = sha1(secrets["private_key"].encode()).digest()  # noqa: S324 (Braintree's scheme)
    # There is one signature for each of the account's keys. A final newline may have been cut.
    for text in (payload, payload + b"\n"):
        expected = f"{secrets['public_key']}|{hmac.new(key, text, 'sha1').hexdigest()}".encode()
        pairs = form["bt_signature"][0].encode().split(b"&")
        if any(hmac.compare_digest(pair, expected) for pair in pairs):
            return payload
    raise ForgedEvent("No signature matches the merchant's key.", reason="wrong_signature")


def _reversal(event: ProviderEventData, payment: str, order_id: str) -> ProviderEventData:
    refund = order_ids.unpack(order_ids.REFUND, order_id)
    charge = order_ids.unpack(order_ids.CHARGE, order_id)
    is_ours = bool(refund.operation or charge.operation)
    return replace(
        event,
        payment=payment,
        operation_id=refund.operation,
        merchant_id=refund.merchant or charge.merchant,
        reverses=is_ours,
        reversal_status=REVERSAL_STATUSES.get(event.type, "inquiry"),
        # Any other transaction is read only if an order has it. Test notifications invent ids.
        modifies=not is_ours,
    )


def _settlement(event: ProviderEventData, sale: ET.Element) -> ProviderEventData:
    metadata = order_ids.unpack(order_ids.CHARGE, _text(sale, "order-id"))
    event = replace(
        event,
        payment=event.reference,
        operation_id=metadata.operation,
        merchant_id=metadata.merchant,
    )
    currency = _text(sale, "currency-iso-code").lower()
    try:
        amount = AMOUNTS.from_text(_text(sale, "amount"), currency)
    except InexactAmount:
        return replace(event, modifies=True)
    is_settled = event.type == "transaction_settled"
    outcome = Outcome(result=Result.SUCCEEDED, captured_amount=amount) if is_settled else GONE
    outcome = replace(outcome, reference=event.reference, amount=amount, currency=currency)
    return replace(event, outcome=outcome)


def _text(element: ET.Element, path: str) -> str:
    return element.findtext(path, "").strip()
