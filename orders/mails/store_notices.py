"""Tell managers that a store's staff have cancelled an order or taken an amount off it."""

from __future__ import annotations

from dataclasses import replace

from idempotency.rows import Rows
from orders.accounting.store_changes import StoreChanges, amount_unpaid
from orders.core.rules.item_rules import ItemChoice
from orders.currencies import format_amount
from orders.mails.notices import manager_emails
from orders.mails.payment_notices import order_notice
from orders.mails.write import write_mail
from orders.models import Mail, Order, RefundRequest
from orders.models.refund_requests import STORE


def changed_in_store(order: Order, waiting: RefundRequest | None) -> Rows:
    subject = f"Order {order.name} was cancelled in your store"
    if not StoreChanges.of(order).cancels_payment:
        money = format_amount(amount_unpaid(order), order.currency)
        subject = f"{money} was taken off order {order.name} in your store"
    paragraphs = [f"{subject}. That returned no money to the buyer.", _advice(order, waiting)]
    return write_mail(
        order_notice(Mail.Kind.REFUND_REQUESTED, order, subject, paragraphs),
        recipients=manager_emails(order.merchant_id),
        merchant=order.merchant,
        checkout_id=order.checkout_id,
        requested_by=STORE,
    )


def requested_items(request: RefundRequest) -> str:
    """Name a request's items, without the remainder that the store's rounding can leave."""
    if not request.items:
        return ""
    return replace(ItemChoice.load(request.items), is_goodwill=False).describe(request.order)


def _advice(order: Order, waiting: RefundRequest | None) -> str:
    if waiting and waiting.is_from_store:
        money = format_amount(waiting.amount, order.currency)
        refund = " for ".join(filter(None, [money, requested_items(waiting)]))
        return (
            f"A refund of {refund} awaits your decision. On the order's page, send it, record that"
            " the buyer was paid another way, or mark it as a mistake."
        )
    if waiting:
        return "Another refund of this order awaits approval. You will be asked about any rest."
    if order.is_free:
        return "The order was free. Cancel it in Sarvex, or reopen it in the store."
    if not order.amount_captured:
        other = "" if amount_unpaid(order) == order.amount_total else ", or capture that much less"
        return f"The payment is only authorised. Void it on the order's page{other}."
    obstacle = "dispute" if order.amount_disputed else "failed refund"
    return f"The order has a {obstacle}. Once that is resolved, you will be asked about any rest."
