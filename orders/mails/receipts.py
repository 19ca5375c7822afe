"""Receipts: an order's items, payment and refunds."""

from __future__ import annotations

from typing import Any
from zoneinfo import ZoneInfo

from orders.core.charged_prices import charged_prices
from orders.core.fees import charged, credited, fees_of
from orders.core.line_items import line_name, line_subtotal
from orders.core.money import money_position
from orders.core.operation_messages import (
    payment_method_name,
)
from orders.core.purchase_status.labels import FREE_ORDER
from orders.currencies import format_amount
from orders.mails.order_facts import payment_method
from orders.mails.write import Letter
from orders.models import CheckoutSession, Mail, Order


def receipt(order: Order) -> Letter:
    """Return the receipt of a captured order, with its current amounts."""

    def money(amount: int) -> str:
        return format_amount(amount, order.currency)

    position = money_position(order)
    paid = [
        ("Paid", position.captured),
        ("Not charged", position.released),
        ("Refunded", -position.refunded),
        ("Refunded another way", -order.amount_refunded_offline),
        ("Refund on its way", position.unfunded - position.held_by_open_refunds),
        ("Refund pending", -position.unfunded),
        ("Refund being checked", -position.held_by_unknown_refunds),
    ]
    bought_at = order.created_at.astimezone(ZoneInfo(order.merchant.time_zone))
    return Letter(
        kind=Mail.Kind.RECEIPT,
        subject=f"Your receipt from {order.merchant.name}, order {order.name}",
        template="receipt",
        is_test=order.livemode is False,
        context={
            "number": order.name,
            "bought_on": f"{bought_at:%-d %B %Y}",
            "buyer": order.buyer.get("name") or "",
            **basket_lines(order.checkout, order),
            "prices": charged_prices(order, with_rates=True),
            "paid": [(label, money(amount)) for label, amount in paid if amount],
            "card": FREE_ORDER if order.is_free else _card_of(order),
        },
    )


def basket_lines(checkout: CheckoutSession, order: Order | None = None) -> dict[str, Any]:
    """Return the formatted `items`, `extras` and `total`."""
    purchase = order or checkout
    currency, fees = purchase.currency, fees_of(checkout)
    extras = [
        ("Shipping", checkout.shipping_amount - charged(fees)),
        *((fee.name, fee.amount) for fee in fees),
        ("Tax", checkout.tax_amount),
        ("Discount", credited(fees) - checkout.discount_amount),
    ]
    return {
        "items": [
            {
                "name": line_name(item),
                "quantity": item["quantity"],
                "amount": format_amount(line_subtotal(item), currency),
            }
            for item in purchase.line_items
        ],
        "extras": [(label, format_amount(amount, currency)) for label, amount in extras if amount],
        "total": format_amount(purchase.amount_total, currency),
    }


item_name = line_name  # the released name


def _card_of(order: Order) -> str:
    """Describe the payment method, such as `Visa ending in 4242`; "" if not known."""
    name = payment_method_name(payment_method(order), before_digits="ending in")
    return f"Paid with {name}" if name else ""
