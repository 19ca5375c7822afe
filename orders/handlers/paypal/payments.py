"""The current state of a payment, with its refunds and disputes."""

from __future__ import annotations

from collections.abc import Iterable

from orders.handlers.base import ProviderPayment, Reversal
from orders.handlers.paypal import disputes, stored_ids
from orders.handlers.paypal.client import Client
from orders.handlers.paypal.custom_ids import Metadata
from orders.handlers.paypal.documents import (
    AUTHORIZED,
    CAPTURED,
    PENDING,
    RELEASED,
    Order,
    Transaction,
    parse_transaction,
    read_order,
)
from orders.handlers.paypal.errors import PayPalError, unreadable
from orders.handlers.paypal.fields import field, parent_id
from orders.handlers.paypal.money import from_money
from orders.handlers.paypal.old_orders import OldOrder, read_refund

RETURNED = ("REFUNDED", "REVERSED")


def read(client: Client, order_id: str, merchant_id: str) -> ProviderPayment:
    """Return a payment. Lists lag, so known ids are read directly. Raises `PayPalError`."""
    try:
        order = read_order(client, order_id)
    except PayPalError as error:
        if error.is_not_found and (payment := read_old(client, order_id, merchant_id)):
            return payment
        raise
    stored = stored_ids.load(client.history, order_id)
    capture_ids = {capture.id for capture in order.captures}
    for refund_id in sorted(stored.ids["refund"] - {refund.id for refund in order.refunds}):
        document = read_refund(client, refund_id)
        if parent_id(document, "captures") in capture_ids:
            order.refunds.append(parse_transaction("refund", document))
    return to_payment(order, read_disputes(client, order, stored.ids["dispute"]), merchant_id)


def read_old(client: Client, order_id: str, merchant_id: str) -> ProviderPayment | None:
    """Rebuild a payment that Sarvex knows without reading its order. Raises `PayPalError`."""
    stored = stored_ids.load(client.history, order_id)
    old = OldOrder(client, order_id, stored)
    if not old.find():
        return None
    old.search_refunds()
    order = old.order
    payment = to_payment(order, read_disputes(client, order, stored.ids["dispute"]), merchant_id)
    if payment.captured_amount < order.captured_amount and not old.is_reversed():
        raise unreadable()  # a refund that is not reported yet would look like a failed capture
    return payment


def read_disputes(client: Client, order: Order, known_ids: Iterable[str] = ()) -> list[Reversal]:
    """Return the listed and the known disputes about an order's captures. Raises `PayPalError`."""
    listed = [
        dispute
        for capture in order.captures
        if capture.status in CAPTURED
        for dispute in disputes.search(client, disputed_transaction_id=capture.id)
    ]
    missing = set(known_ids) - {dispute["dispute_id"] for dispute in listed}
    unlisted = [disputes.find(client, dispute_id) for dispute_id in sorted(missing)]
    return [disputes.to_reversal(dispute) for dispute in (*listed, *unlisted) if dispute]


def may_have_chargeback(order: Order) -> bool:
    """Whether the order's amounts can be interpreted only together with its disputes."""
    is_returned = any(capture.status in RETURNED for capture in order.captures)
    return is_returned or any(not refund.metadata.operation for refund in order.refunds)


def to_payment(order: Order, order_disputes: list[Reversal], merchant_id: str) -> ProviderPayment:
    """Return an order as a payment. Raises `PayPalError`."""
    attempt = order.charge or next(reversed(order.attempts), None)
    if attempt is None:
        (amount, currency), metadata = from_money(field(order.units[0], "amount")), Metadata()
    else:
        amount, currency, metadata = attempt.amount, attempt.currency, attempt.metadata
    if order.pays_another_account:
        return ProviderPayment(
            reference=order.id,
            status="other",
            amount=amount,
            captured_amount=0,
            currency=currency,
            operation_id="",
        )
    chargebacks = [dispute for dispute in order_disputes if dispute.status in ("open", "lost")]
    counted = _without_chargebacks(order.refunds, chargebacks)
    refunds = [_to_reversal(refund) for refund in counted]
    refunded = sum(refund.amount for refund in refunds if refund.status != "failed")
    # PayPal can reverse a capture without listing a refund or a dispute for it.
    returned = sum(capture.amount for capture in order.captures if capture.status in RETURNED)
    unexplained = max(returned - refunded - sum(dispute.amount for dispute in chargebacks), 0)
    captured = order.captured_amount - unexplained
    has_failed = bool(order.captures) and all(capture.has_failed for capture in order.captures)
    status = _status(order, captured)
    return ProviderPayment(
        reference=order.id,
        status=status,
        amount=amount,
        captured_amount=captured,
        currency=currency,
        operation_id=metadata.operation,
        made_at=attempt.created_at if attempt else None,
        merchant_id=metadata.merchant_id(merchant_id),
        checkout_id=metadata.checkout,
        order_id=metadata.order,
        request_digits=metadata.request,
        shop_order_digits=metadata.shop_order,
        is_undecided=status == "other" and attempt is not None and attempt.status == PENDING,
        refunded_amount=refunded,
        reversals=(*refunds, *order_disputes),
        omitted_refunds=tuple(refund.id for refund in order.refunds if refund not in counted),
        capture_failed=has_failed or unexplained > 0,
        has_expired=attempt is not None and attempt.status == "EXPIRED",
    )


def _status(order: Order, captured: int) -> str:
    if captured:
        return "captured"
    authorization = order.charge if order.authorizations else None
    if authorization is None or order.captured_amount:
        return "other"
    is_capturing = any(capture.status == PENDING for capture in order.captures)
    if authorization.status in AUTHORIZED or is_capturing:
        return "authorized"
    return "voided" if authorization.status in RELEASED else "other"


def _without_chargebacks(
    refunds: list[Transaction], chargebacks: list[Reversal]
) -> list[Transaction]:
    """PayPal can list the money that a dispute took as a refund too. Count it once."""
    remaining = list(refunds)
    for dispute in chargebacks:
        for refund in remaining:
            is_later = bool(
                refund.created_at and dispute.created_at and refund.created_at >= dispute.created_at
            )
            if is_later and refund.amount == dispute.amount and not refund.metadata.operation:
                remaining.remove(refund)
                break
    return remaining


def _to_reversal(refund: Transaction) -> Reversal:
    status = "succeeded" if refund.status == "COMPLETED" else "pending"
    return Reversal(
        kind="refund",
        reference=refund.id,
        amount=refund.amount,
        currency=refund.currency,
        status="failed" if refund.has_failed else status,
        operation_id=refund.metadata.operation,
        request_digits=refund.metadata.request,
        trace_reference=refund.trace_reference,
        pending_reason=refund.reason if refund.status == PENDING else "",
        failure_reason="refund_canceled" if refund.status == "CANCELLED" else "",
        created_at=refund.created_at,
    )
