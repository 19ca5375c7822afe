"""Receipts: an order's items, payment and refunds."""

from __future__ import annotations

from typing import Any
from zoneinfo import ZoneInfo

from django.utils.translation import gettext as _

from orders.accounting.charged_prices import charged_prices
from orders.accounting.fees import charged, credited, fees_of
from orders.accounting.line_items import line_name, line_subtotal
from orders.base.locales import local_date
from orders.core.messages.destinations import destinations
from orders.core.messages.operation_messages import local_method_name
from orders.core.money import money_position
from orders.core.purchase_status.labels import FREE_ORDER
from orders.currencies import local_amount
from orders.mails.order_facts import payment_method
from orders.mails.write import MailContent
from orders.models import CheckoutSession, Mail, Order


def receipt(order: Order) -> MailContent:
    """Return the receipt of a captured order, with its current amounts."""

    def money(amount: int) -> str:
        return local_amount(amount, order.currency)

    position = money_position(order)
    paid = [
        (_("Paid"), position.captured),
        (_("Not charged"), position.released),
        (_("Refunded"), -position.refunded),
        (_("Refunded another way"), -order.amount_refunded_offline),
        (_("Refund on its way"), position.unfunded - position.held_by_open_refunds),
        (_("Refund pending"), -position.unfunded),
        (_("Refund being checked"), -position.held_by_unknown_refunds),
    ]
    bought_at = order.created_at.astimezone(ZoneInfo(order.merchant.time_zone))
    return MailContent(
        kind=Mail.Kind.RECEIPT,
        subject=_("Your receipt from %(shop)s, order %(number)s")
        % {"shop": order.merchant.name, "number": order.public_name},
        template="receipt",
        is_test=order.livemode is False,
        context={
            "number": order.public_name,
            "bought_on": local_date(bought_at),
            "destinations": destinations(order.checkout.pricing, order.shipping_address),
            "buyer": order.buyer.get("name") or "",
            **basket_lines(order.checkout, order),
            "prices": charged_prices(order, with_rates=True),
            "paid": [(label, money(amount)) for label, amount in paid if amount],
            "card": _(FREE_ORDER) if order.is_free else _card_of(order),
        },
    )


def basket_lines(checkout: CheckoutSession, order: Order | None = None) -> dict[str, Any]:
    """Return the formatted `items`, `extras` and `total`."""
    purchase = order or checkout
    currency, fees = purchase.currency, fees_of(checkout)
    extras = [
        (_("Shipping"), checkout.shipping_amount - charged(fees)),
        *((fee.name, fee.amount) for fee in fees),
        (_("Tax"), checkout.tax_amount),
        (_("Discount"), credited(fees) - checkout.discount_amount),
    ]
    return {
        "items": [
            {
                "name": line_name(item),
                "quantity": item["quantity"],
                "amount": local_amount(line_subtotal(item), currency),
            }
            for item in purchase.line_items
        ],
        "extras": [(label, local_amount(amount, currency)) for label, amount in extras if amount],
        "total": local_amount(purchase.amount_total, currency),
    }


def _card_of(order: Order) -> str:
    """Describe the payment method, such as `Visa ending in 4242`; "" if not known."""
    name = local_method_name(payment_method(order))
    return _("Paid with %(method)s") % {"method": name} if name else ""
