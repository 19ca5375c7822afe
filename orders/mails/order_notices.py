"""The text of the emails that tell managers about orders and buyers' requests."""

from __future__ import annotations

from orders.accounting.price_rows import price_rows
from orders.core.request_results import RequestResult
from orders.currencies import format_amount
from orders.mails.payment_notices import order_notice
from orders.mails.write import MailContent
from orders.models import Mail, Order, OrderRequest


def new_order(order: Order) -> MailContent:
    prices = price_rows(order.checkout)
    subject = f"New order {order.name} for {prices.total.text}"
    paragraphs = [f"{subject}.", *(f"{line.quantity} × {line.name}" for line in prices.lines)]
    if order.payment_status == Order.Payment.AUTHORIZED:
        paragraphs.append("The payment is authorised, and has not been captured yet.")
    return order_notice(Mail.Kind.NEW_ORDER, order, subject, paragraphs)


def expired(order: Order) -> MailContent:
    money = format_amount(order.amount_total, order.currency)
    advice = "Items have shipped: contact the buyer." if order.parcels else "Do not ship it."
    subject = f"Authorisation of {money} expired for order {order.name}"
    paragraphs = [
        f"{subject} before it was captured.",
        f"The order is cancelled, and the buyer has not paid for it. {advice}",
    ]
    return order_notice(Mail.Kind.ORDER_EXPIRED, order, subject, paragraphs)


def new_request(order: Order, request: OrderRequest) -> MailContent | None:
    """Return the notice of a request; None if it has been decided meanwhile."""
    if request.status != OrderRequest.Status.PENDING or request.approved_at:
        return None
    result = RequestResult(request)
    name = result.noun
    summary = f"The buyer has requested a {name} for order {order.name}."
    advice = "Accept or decline it on the order's page. Nothing is refunded until you accept."
    if request.withdrawal:
        summary = f"The buyer withdrew from order {order.name} on {result.received_at}, for:"
        advice = f"Do not ship these items. A refund is usually due within 14 days. {advice}"
    elif result.waiting_for == "buyer":
        summary = f"Another address was requested for order {order.name}."
        advice = (
            "The buyer has not confirmed it yet. Wait for that, or decline it, before you ship."
        )
    elif result.address:
        summary = f"The buyer has requested another address for order {order.name}."
        advice = "Accept or decline it on the order's page before you ship."
    reasons = [f"Reason: {request.reasons}"] if request.reasons else []
    paragraphs = [summary, *result.items, *reasons, advice]
    verb = "received" if request.withdrawal else "requested"
    subject = f"{name.capitalize()} {verb} for order {order.name}"
    return order_notice(Mail.Kind.ORDER_REQUEST, order, subject, paragraphs)
