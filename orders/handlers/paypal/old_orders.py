"""Rebuild an order that PayPal no longer shows from its transactions, which stay readable by id.

Only the order lists a capture's refunds. A rebuilt one can lack a refund until its webhook or the
transaction report names it, so its `read_at` is None unless the report proves it complete.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime, timedelta
from http import HTTPStatus
from typing import Any

from django.utils import timezone

from orders.handlers.base import Outcome
from orders.handlers.look_up_request import MAX_TRANSIT_TIME, LookUpRequest
from orders.handlers.paypal import outcomes, reports, stored_ids
from orders.handlers.paypal.client import Client
from orders.handlers.paypal.documents import (
    ID,
    INACCESSIBLE_STATUSES,
    Order,
    has_other_payee,
    order_id_of,
    parse_order,
    read_order,
    read_transaction,
)
from orders.handlers.paypal.errors import PayPalError, unreadable
from orders.handlers.paypal.fields import parent_id, text
from orders.handlers.paypal.reports import AUTHORIZATION, PAYMENT, REFUND
from orders.handlers.paypal.stored_ids import StoredIds

SLACK = timedelta(hours=1)
AUTHORIZATION_TTL = timedelta(days=30)
REPORT_HISTORY = timedelta(days=3 * 364)
# Event codes that take a payment back: a reversal (also after a payment review, or of a wallet
# payment), a chargeback and a rejected re-presentment. Holds and fees share their prefixes.
REVERSAL_CODES = ("T1106", "T1116", "T1118", "T1201", "T1207")
RESTORED_CODES = (
    "T1202",
    "T1205",
    "T1208",
)  # a chargeback's reversal, reimbursement or cancellation


def read(client: Client, order_id: str, *, look_up: LookUpRequest | None = None) -> Order:
    """Read an order, or rebuild it, to send or look up a request. Raises `PayPalError`."""
    try:
        return read_order(client, order_id)
    except PayPalError as error:
        if not error.is_not_found:
            raise
        old = OldOrder(client, order_id, stored_ids.load(client.history, order_id))
        if not old.find():
            raise
    return old.for_look_up(look_up) if look_up else old.order


def look_up_charge(client: Client, request: LookUpRequest) -> Outcome | None:
    """Return the outcome of a charge whose own transaction can be found without the order."""
    order_id = request.reference or request.token
    stored = stored_ids.load(client.history, order_id, charge_id=request.operation_id)
    old = OldOrder(client, order_id, stored)
    try:
        if not old.find():
            return None
        order = old.order
    except PayPalError:
        return None
    own = [item for item in order.attempts if item.metadata.operation == request.operation_id]
    attempt = order.charge if order.charge in own else next(reversed(own), None)
    return outcomes.of_charge(order, attempt) if attempt else None


def read_refund(client: Client, refund_id: str) -> dict[str, Any] | None:
    """Return a refund, or None if it is not one of this app's. Raises `PayPalError`."""
    if not ID.fullmatch(refund_id):
        return None
    try:
        body = client.call("payments.get_refund", refund_id=refund_id).body
    except PayPalError as error:
        if error.status in INACCESSIBLE_STATUSES:
            return None
        raise
    if text(body, "id") != refund_id:
        raise unreadable()
    return body


class OldOrder:
    """Collects one order's transactions. Call `find` first. Methods raise `PayPalError`."""

    def __init__(self, client: Client, order_id: str, stored: StoredIds) -> None:
        self._client, self._id, self._stored = client, order_id, stored
        self._documents: dict[str, dict[str, Any]] = {
            kind: {} for kind in ("authorization", "capture", "refund")
        }
        self._has_gaps = False  # the report, or a transaction with a known id, was not shown

    @property
    def order(self) -> Order:
        """The order with the transactions found so far."""
        payments = {
            f"{kind}s": sorted(documents.values(), key=lambda item: text(item, "create_time"))
            for kind, documents in self._documents.items()
        }
        unit = {"payee": {"merchant_id": self._client.merchant_id}, "payments": payments}
        return parse_order({"id": self._id, "purchase_units": [unit]}, self._client.merchant_id)

    def find(self) -> bool:
        """Read the stored ids, or else search the report. Return whether the payment was found."""
        for kind in ("authorization", "capture"):
            for transaction_id in self._stored.ids[kind]:
                self._add(kind, transaction_id)
        if not any(self._documents.values()):
            self._search_charge()
        if not any(self._documents.values()):
            return False
        if self._lacks_capture():
            self._search_captures()
        for refund_id in self._stored.ids["refund"]:
            self._add("refund", refund_id)
        return not self._lacks_capture()

    def for_look_up(self, request: LookUpRequest) -> Order:
        """Return the order, with `read_at` if the report covers the request."""
        refunds = self._documents["refund"]
        if request.type == "refund" and request.reference not in refunds:
            # Staff can enter any id, so the refund itself must name the capture.
            document = read_refund(self._client, request.reference)
            if parent_id(document, "captures") in self._documents["capture"]:
                refunds[request.reference] = document
        if request.reference in refunds:
            return self.order
        try:
            until, account = reports.read_status(self._client, self._now())
        except PayPalError:
            return self.order
        if all(capture.has_failed for capture in self.order.captures):
            self._search_captures()
        self.search_refunds()
        if self._lacks_refund():
            return self.order
        is_covered = request.sent_at is not None and until >= request.sent_at + MAX_TRANSIT_TIME
        is_complete = is_covered and account == self._client.merchant_id and not self._has_gaps
        return replace(self.order, read_at=until if is_complete else None)

    def search_refunds(self) -> None:
        """Add the refunds that the report has so far."""
        for row in self._rows_about_captures(REFUND):
            self._add("refund", text(row, "transaction_id"))

    def is_reversed(self) -> bool:
        """Whether PayPal itself is known to have taken a capture back."""
        if self._stored.ids["reversal"]:
            return True
        codes = [text(row, "transaction_event_code") for row in self._rows_about_captures()]
        return sum(code in REVERSAL_CODES for code in codes) > sum(
            code in RESTORED_CODES for code in codes
        )

    def _lacks_refund(self) -> bool:
        """Whether a capture's status implies more than its completed refunds add up to."""
        order = self.order
        for capture in order.captures:
            refunded = sum(
                refund.amount
                for refund in order.refunds
                if refund.status == "COMPLETED" and refund.capture_id in ("", capture.id)
            )
            minimum = {"PARTIALLY_REFUNDED": 1, "REFUNDED": capture.amount}.get(capture.status, 0)
            if refunded < minimum:
                return True
        return False

    def _lacks_capture(self) -> bool:
        order = self.order
        is_captured = any(item.status.endswith("CAPTURED") for item in order.authorizations)
        return is_captured and all(capture.has_failed for capture in order.captures)

    def _search_charge(self) -> None:
        for charge in self._stored.charges:
            if sent_at := charge.provider_sent_at or charge.submitted_at:
                for row in self._rows(sent_at - SLACK, sent_at + SLACK):
                    if reports.metadata_of(row).operation == charge.root_id:
                        self._add_payment(row)

    def _search_captures(self) -> None:
        for authorization in self.order.authorizations:
            if (begin := authorization.created_at) is None:
                raise unreadable()
            for row in self._rows(begin, begin + AUTHORIZATION_TTL):
                if text(row, "paypal_reference_id") == authorization.id:
                    self._add_payment(row)

    def _add_payment(self, row: dict[str, Any]) -> None:
        code = text(row, "transaction_event_code")
        if code.startswith((PAYMENT, AUTHORIZATION)):
            kind = "authorization" if code == AUTHORIZATION else "capture"
            self._add(kind, text(row, "transaction_id"))

    def _add(self, kind: str, transaction_id: str) -> None:
        """Read a transaction, and keep it unless it belongs to another order or account."""
        if transaction_id in self._documents[kind]:
            return
        client = self._client
        if kind == "refund":
            document = read_refund(client, transaction_id)
            is_own = parent_id(document, "captures") in ("", *self._documents["capture"])
        else:
            document = read_transaction(client, kind, transaction_id)
            is_own = order_id_of(client, document) in ("", self._id)
        if document is None:
            self._has_gaps = True
        elif is_own and not has_other_payee(document, client.merchant_id):
            self._documents[kind][transaction_id] = document

    def _rows_about_captures(self, code: str | None = None) -> list[dict[str, Any]]:
        now = self._now()
        return [
            row
            for capture in self.order.captures
            for row in self._rows(capture.created_at or now - REPORT_HISTORY, now, code)
            if text(row, "paypal_reference_id") == capture.id
        ]

    def _rows(
        self, begin: datetime, end: datetime, code: str | None = None
    ) -> list[dict[str, Any]]:
        begin = max(begin, self._now() - REPORT_HISTORY)
        try:
            return list(reports.rows(self._client, begin, end, code))
        except PayPalError as error:
            if error.status != HTTPStatus.FORBIDDEN:
                raise
        self._has_gaps = True  # the app lacks the Transaction search feature
        return []

    def _now(self) -> datetime:
        return self._client.now() or timezone.now()
