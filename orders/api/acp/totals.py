"""The `totals` of a session, an order and their lines, with labels in the active language.

ACP adds `tax` to the other rows, so they exclude it even where the shop's prices include it.
"""

from __future__ import annotations

from collections.abc import Container

from django.utils.translation import gettext as _

from orders.accounting.fees import credited
from orders.api.acp.contacts import Fields
from orders.stores.quotes import Quote, QuotedLine


def render_totals(
    quote: Quote, *, shown_at_zero: Container[str] = (), refunded: int = 0
) -> list[Fields]:
    """Discounts are positive. `subtotal` is after the items' discounts and before the order's."""
    items_off = min(sum(line.discount for line in quote.lines), quote.discount_amount)
    rows = [
        ("items_base_amount", _("Items"), quote.subtotal),
        ("items_discount", _("Item discounts"), items_off),
        ("subtotal", _("Subtotal"), quote.subtotal - items_off),
        ("discount", _("Discount"), quote.discount_amount - items_off - credited(quote.fees)),
        ("fulfillment", _("Shipping"), quote.shipping_option_amount),
        *((fee.total_type, fee.name, abs(fee.amount)) for fee in quote.fees),
        ("tax", _("Tax"), quote.tax_amount),
        ("total", _("Total"), quote.total),
        ("amount_refunded", _("Refunded"), refunded),
    ]
    return _render(rows, shown_at_zero)


def render_line_totals(line: QuotedLine) -> list[Fields]:
    subtotal = line.subtotal - line.discount
    rows = [
        ("items_base_amount", _("Price"), line.subtotal),
        ("items_discount", _("Discount"), line.discount),
        ("subtotal", _("Subtotal"), subtotal),
        ("tax", _("Tax"), line.tax),
        ("total", _("Total"), subtotal + line.tax),
    ]
    return _render(rows, shown_at_zero=("tax",))


def _render(rows: list[tuple[str, str, int]], shown_at_zero: Container[str]) -> list[Fields]:
    return [
        {"type": kind, "display_text": label, "amount": amount}
        for kind, label, amount in rows
        if amount or kind in ("items_base_amount", "subtotal", "total") or kind in shown_at_zero
    ]
