"""Receipts: an order's items, payment and refunds."""

from __future__ import annotations

from zoneinfo import ZoneInfo

from django.utils.translation import gettext as _

from orders.accounting.charged_prices import charged_prices
from orders.base.locales import local_date
from orders.core.messages.destinations import destinations
from orders.core.messages.operation_messages import local_method_name
from orders.core.money import money_position
from orders.core.purchase_status.labels import FREE_ORDER
from orders.currencies import local_amount
from orders.mails.order_facts import payment_method
from orders.mails.write import MailContent
from orders.models import Mail, Order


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
            "total": money(order.amount_total),
            "prices": charged_prices(order, with_rates=True),
            "paid": [(label, money(amount)) for label, amount in paid if amount],
            "card": _(FREE_ORDER) if order.is_free else _card_of(order),
        },
    )


def _card_of(order: Order) -> str:
    """Describe the payment method, such as `Visa ending in 4242`; "" if not known."""
    name = local_method_name(payment_method(order))
    return _("Paid with %(method)s") % {"method": name} if name else ""
