"""Tell managers that a store's staff have left money owed, to the buyer or by them."""

from __future__ import annotations

from dataclasses import replace

from idempotency.rows import Rows
from orders.accounting.store_changes import SURCHARGE, StoreChanges, amount_due, amount_unpaid
from orders.core.rules.item_rules import ItemChoice
from orders.currencies import format_amount
from orders.mails.notices import manager_emails
from orders.mails.payment_notices import order_notice
from orders.mails.write import write_mail
from orders.models import Mail, Order, RefundRequest
from orders.models.refund_requests import STORE

COUPON_ADVICE = "A new item gets no discount. Keep the coupon, and lower that item's total."


def changed_in_store(order: Order, waiting: RefundRequest | None) -> Rows:
    subject = f"Order {order.name} was cancelled in your store"
    if not StoreChanges.of(order).cancels_payment:
        money = format_amount(amount_unpaid(order), order.currency)
        subject = f"{money} was taken off order {order.name} in your store"
    paragraphs = [f"{subject}. That returned no money to the buyer.", _advice(order, waiting)]
    if added := StoreChanges.of(order).paid_by(SURCHARGE):
        paragraphs.append(
            f"The amount is net of {format_amount(added, order.currency)} that staff added to the"
            " order. If the buyer has paid for that, record the payment first."
        )
    return _write(Mail.Kind.REFUND_REQUESTED, order, subject, paragraphs)


def added_in_store(order: Order) -> Rows:
    money = format_amount(amount_due(order), order.currency)
    subject = f"The buyer owes {money} for order {order.name}"
    advice = (
        "Staff have raised its total in your store, and Sarvex does not charge the difference."
        " Collect it and record that on the order's page, or lower the price in the store."
    )
    coupon = [COUPON_ADVICE] if order.checkout.discount_amount else []
    return _write(Mail.Kind.PAYMENT_DUE, order, subject, [f"{subject}.", advice, *coupon])


def collected_advice(amount: int, currency: str) -> str:
    return (
        f"The buyer also paid you {format_amount(amount, currency)} directly, which Sarvex cannot"
        " refund. Return it yourself, less any items or shipping that they still pay for."
    )


def collected_left(order: Order) -> Rows:
    subject = f"You may still owe the buyer of order {order.name}"
    advice = collected_advice(StoreChanges.of(order).collected, order.currency)
    return _write(Mail.Kind.REFUND_REQUESTED, order, subject, [advice], f"collected:{order.id}")


def shipped_without_payment(order: Order, *, was_tried: bool) -> Rows:
    subject = f"Order {order.name} has shipped, but its payment is not captured"
    advice = "Capture it on the order's page before the authorisation expires."
    if was_tried:
        advice = "Its capture has failed or is not confirmed yet. Check the order's page."
    key = f"unpaid:{order.id}:{was_tried}"
    return _write(Mail.Kind.PAYMENT_DUE, order, subject, [f"{subject}.", advice], key)


def _write(
    kind: Mail.Kind, order: Order, subject: str, paragraphs: list[str], dedupe_key: str = ""
) -> Rows:
    return write_mail(
        order_notice(kind, order, subject, paragraphs),
        recipients=manager_emails(order.merchant_id),
        merchant=order.merchant,
        checkout_id=order.checkout_id,
        requested_by=STORE,
        dedupe_key=dedupe_key,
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
