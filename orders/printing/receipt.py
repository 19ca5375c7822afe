"""The printable receipt of an order."""

from __future__ import annotations

from typing import Any

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from orders.accounting.charged_prices import charged_prices, charged_rates, rate_labels
from orders.base.locales import active_locale
from orders.core.messages.destinations import destinations
from orders.currencies import local_amount
from orders.handlers.registry import label_of
from orders.mails.receipts import receipt
from orders.mails.shop_profile import shop_profile
from orders.models import Order
from orders.models.orders import CAPTURE_FAILED
from orders.printing.contents import Dates, payment_method, refund_rows


def receipt_context(order: Order) -> dict[str, Any]:
    """Return the context of `documents/receipt.html`, in the active language."""
    dates, unpaid = Dates.of(order), unpaid_notice(order)
    return {
        "order": order,
        "merchant": order.merchant,
        "title": gettext_noop("Order summary") if unpaid else gettext_noop("Receipt"),
        "locale": active_locale(),
        "profile": shop_profile(order.merchant),
        "unpaid": unpaid,
        "ordered_on": dates(order.created_at),
        "paid_on": "" if unpaid or order.is_free else dates(order.captured_at or order.created_at),
        "destinations": destinations(order.checkout.pricing, order.shipping_address),
        "prices": charged_prices(order),
        "taxes": _tax_rows(order),
        "method": "" if order.is_free else payment_method(order) or label_of(order.payment_handler),
        "paid": [] if unpaid else receipt(order).context["paid"],
        "refunds": refund_rows(order, dates),
    }


def unpaid_notice(order: Order) -> str:
    """Return the notice for an unpaid or unconfirmed order, or "" if it is paid."""
    if order.provider_differs.startswith(CAPTURE_FAILED):
        return _("Not paid. The payment could not be collected.")
    if order.provider_differs:
        return _("The shop is checking this payment.")
    if order.payment_status == Order.Payment.AUTHORIZED:
        return _("Not paid yet. The amount is authorised, and has not been collected.")
    if order.payment_status == Order.Payment.VOIDED:
        return _("Not paid. The order was cancelled.")
    return ""


def _tax_rows(order: Order) -> list[tuple[str, str, str, str]]:
    """Return each stated rate's name, percentage, base and tax. They add up to the tax charged."""
    return [
        (
            *rate_labels(rate),
            local_amount(net, order.currency) if net else "",
            local_amount(tax, order.currency),
        )
        for rate, (net, tax) in charged_rates(order).items()
    ]
