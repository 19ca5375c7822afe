"""Parse and read PayPal's orders and their authorisations, captures and refunds."""

from __future__ import annotations

import re
from dataclasses import dataclass, replace
from datetime import datetime
from http import HTTPStatus
from typing import Any

from orders.handlers.base import NO_SUCH_ID, Outcome, Result
from orders.handlers.paypal import custom_ids
from orders.handlers.paypal.client import Client
from orders.handlers.paypal.custom_ids import Metadata
from orders.handlers.paypal.errors import PayPalError, unreadable
from orders.handlers.paypal.fields import field, items, parent_id, text, timestamp
from orders.handlers.paypal.money import from_money

ID = re.compile(r"[A-Z0-9]{10,36}")
FAILED = frozenset({"DECLINED", "DENIED", "FAILED", "CANCELLED"})
# The statuses of a capture whose money arrived, even if it was later returned.
CAPTURED = frozenset({"COMPLETED", "PARTIALLY_REFUNDED", "REFUNDED", "REVERSED"})
AUTHORIZED = frozenset({"CREATED", "CAPTURED", "PARTIALLY_CAPTURED"})
RELEASED = frozenset({"VOIDED", "EXPIRED"})
PENDING = "PENDING"
INACCESSIBLE_STATUSES = (HTTPStatus.FORBIDDEN, HTTPStatus.NOT_FOUND)
WALLETS = ("google_pay", "apple_pay")


@dataclass(frozen=True, slots=True, kw_only=True)
class Transaction:
    """An authorisation, capture or refund."""

    kind: str
    id: str
    status: str
    amount: int
    currency: str
    metadata: Metadata
    created_at: datetime | None
    reason: str  # why it is pending
    processor_code: str  # the card network's response
    capture_id: str  # of a refund
    trace_reference: str  # of a refund
    advice_code: str = ""  # the card network's advice on retrying

    @property
    def has_failed(self) -> bool:
        """Whether it ended without moving or reserving money."""
        return self.status in FAILED

    @property
    def evidence(self) -> dict[str, Any]:
        """The fields for the audit log."""
        return {"object": self.kind, "id": self.id, "status": self.status}


@dataclass(frozen=True, slots=True, kw_only=True)
class Order:
    """An order. Sarvex charges only orders with one purchase unit."""

    id: str
    status: str
    intent: str
    units: list[Any]
    authorizations: list[Transaction]
    captures: list[Transaction]
    refunds: list[Transaction]
    payment_method: dict[str, Any]
    read_at: datetime | None  # by PayPal's clock
    is_approved: bool
    pays_another_account: bool
    authentication: object = None  # the card's 3-D Secure result
    has_payer: bool = False
    payer_id: str = ""
    vault: object = None  # the result of saving the buyer's wallet

    @property
    def attempts(self) -> list[Transaction]:
        """The attempts to charge it. The capture of an authorisation is not one."""
        return self.authorizations or self.captures

    @property
    def charge(self) -> Transaction | None:
        """The attempt that did not fail. After a reauthorisation, the one that is still open."""
        attempts = [attempt for attempt in self.attempts if not attempt.has_failed]
        unreleased = [attempt for attempt in attempts if attempt.status not in RELEASED]
        return next(reversed(unreleased or attempts), None)

    @property
    def captured_amount(self) -> int:
        """The sum of the completed captures."""
        return sum(capture.amount for capture in self.captures if capture.status in CAPTURED)

    @property
    def payee(self) -> str:
        """The merchant ID of the account that receives the money."""
        return text(self.units[0], "payee", "merchant_id")


def read_order(client: Client, order_id: str) -> Order:
    """Return an order's current state. Raises `PayPalError`."""
    if not ID.fullmatch(order_id):
        message = "This is not the id of a PayPal order."
        outcome = Outcome(result=Result.UNKNOWN, code=NO_SUCH_ID, message=message)
        raise PayPalError(outcome, status=HTTPStatus.NOT_FOUND)
    response = client.call("orders.get_order", id=order_id)
    order = parse_order(response.body, client.merchant_id, read_at=response.date)
    if order.id != order_id:
        raise unreadable()
    return order


def find_order(client: Client, order_id: str) -> Order | None:
    """Return an order, or None if it is not one of this app's. Raises `PayPalError`."""
    try:
        return read_order(client, order_id)
    except PayPalError as error:
        if error.status in INACCESSIBLE_STATUSES:
            return None
        raise


def read_transaction(client: Client, kind: str, transaction_id: str) -> dict[str, Any] | None:
    """Return a `capture` or an `authorization`, or None if it is not one of this app's."""
    if not ID.fullmatch(transaction_id):
        return None
    method = "get_captured_payment" if kind == "capture" else "get_authorized_payment"
    try:
        body = client.call(f"payments.{method}", **{f"{kind}_id": transaction_id}).body
    except PayPalError as error:
        if error.status in INACCESSIBLE_STATUSES:
            return None
        raise
    if text(body, "id") != transaction_id:
        raise unreadable()
    return body


def order_id_of(client: Client, document: object) -> str:
    """Return the order of a capture or authorisation; empty if another API created it."""
    order_id = text(document, "supplementary_data", "related_ids", "order_id")
    if order_id := order_id or parent_id(document, "orders"):
        return order_id
    authorization = read_transaction(client, "authorization", authorization_id_of(document))
    related = text(authorization, "supplementary_data", "related_ids", "order_id")
    return related or parent_id(authorization, "orders")


def authorization_id_of(capture: object) -> str:
    """Return the authorisation that a capture drew on, if any."""
    related = text(capture, "supplementary_data", "related_ids", "authorization_id")
    return related or parent_id(capture, "authorizations")


def has_other_payee(document: object, merchant_id: str) -> bool:
    """Whether a purchase unit, capture or authorisation pays another account."""
    return bool(field(document, "payee")) and text(document, "payee", "merchant_id") != merchant_id


def parse_order(document: object, merchant_id: str, *, read_at: datetime | None = None) -> Order:
    """Parse an order. Raises `PayPalError` rather than show a partial order as unpaid."""
    units, status = items(document, "purchase_units"), text(document, "status")
    is_foreign = any(has_other_payee(unit, merchant_id) for unit in units)
    # Whoever creates an order can write a `custom_id`. Sarvex would not have charged these.
    is_trusted = len(units) == 1 and not is_foreign
    authorizations, captures, refunds = (
        [item if is_trusted else replace(item, metadata=Metadata()) for item in _parse(units, kind)]
        for kind in ("authorization", "capture", "refund")
    )
    source = field(document, "payment_source")
    cards = [field(source, "card"), *(field(source, wallet, "card") for wallet in WALLETS)]
    results = [result for card in cards if (result := field(card, "authentication_result"))]
    order = Order(
        id=text(document, "id"),
        # PayPal omits the status of an order whose only capture was declined.
        status=status or ("COMPLETED" if authorizations or captures else ""),
        intent=text(document, "intent"),
        units=units,
        authorizations=authorizations,
        captures=captures,
        refunds=refunds,
        payment_method=_payment_method(source),
        read_at=read_at,
        # After 3-D Secure, a card order stays CREATED whatever the result.
        is_approved=status == "APPROVED" or (status == "CREATED" and bool(results)),
        pays_another_account=is_foreign,
        authentication=next(iter(results), None),
        has_payer=bool(field(document, "payer") or field(source, "paypal")),
        payer_id=text(source, "paypal", "account_id") or text(document, "payer", "payer_id"),
        vault=field(source, "paypal", "attributes", "vault"),
    )
    if not (order.id and order.status and units):
        raise unreadable()
    if order.status == "COMPLETED" and not order.attempts:
        raise unreadable()
    return order


def parse_transaction(kind: str, document: object) -> Transaction:
    """Parse an `authorization`, `capture` or `refund`. Raises `PayPalError`."""
    amount, currency = from_money(field(document, "amount"))
    if not (text(document, "id") and text(document, "status")):
        raise unreadable()
    prefix = custom_ids.REFUND if kind == "refund" else custom_ids.CHARGE
    return Transaction(
        kind=kind,
        id=text(document, "id"),
        status=text(document, "status"),
        amount=amount,
        currency=currency,
        metadata=custom_ids.decode(prefix, text(document, "custom_id")),
        created_at=timestamp(document, "create_time"),
        reason=text(document, "status_details", "reason").lower(),
        processor_code=text(document, "processor_response", "response_code"),
        advice_code=text(document, "processor_response", "payment_advice_code"),
        capture_id=parent_id(document, "captures"),
        trace_reference=text(document, "acquirer_reference_number"),
    )


def _parse(units: list[Any], kind: str) -> list[Transaction]:
    transactions = []
    for unit in units:
        for document in items(unit, "payments", f"{kind}s"):
            transaction = parse_transaction(kind, document)
            # A paid order cannot be changed, so its `custom_id` is that of the paying attempt.
            if not (kind == "refund" or transaction.has_failed or text(document, "custom_id")):
                metadata = custom_ids.decode(custom_ids.CHARGE, text(unit, "custom_id"))
                transaction = replace(transaction, metadata=metadata)
            transactions.append(transaction)
    return transactions


def _payment_method(source: object) -> dict[str, Any]:
    if not (isinstance(source, dict) and source):
        return {}
    name = next(iter(source))
    if name not in ("card", *WALLETS):
        return {"type": name[:40]}
    card = source[name] if name == "card" else field(source, name, "card")
    return {
        "type": "card",
        "brand": text(card, "brand").lower()[:40],
        "last4": text(card, "last_digits")[-4:],
        "wallet": name if name in WALLETS else None,
    }
