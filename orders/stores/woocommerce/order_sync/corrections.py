"""Correct a pending order's lines, tax and total to match the charge. Pure functions.

WooCommerce ignores a given total or tax and recalculates both from the lines. Each correction is
the body of a PUT, and is empty once the order has that change.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from decimal import Decimal
from functools import partial
from typing import Any

from orders.currencies import decimal_text, get_currency
from orders.stores.records import OrderSnapshot
from orders.stores.staff_entries import TOTAL
from orders.stores.woocommerce.order_sync import copies
from orders.stores.woocommerce.order_sync.fee_credits import (
    Pair,
    credits_as_items,
    with_credit_items,
)
from orders.stores.woocommerce.order_sync.lines import (
    FEES,
    ITEMS,
    NO_PRODUCT,
    SHIPPING,
    TAX_FEE,
    lines_of,
    tax_fee,
    total_text,
)
from orders.stores.woocommerce.order_sync.rounding import Rounding, Target, rates_of
from orders.stores.woocommerce.refunds.staff_edits import is_marked_down
from orders.stores.woocommerce.values import decimal, major, minor

TAX_EXEMPT = {"key": "is_vat_exempt", "value": "yes"}

Record = dict[str, Any]
Correction = Callable[[OrderSnapshot, Record], Record]


def shortfall(order: OrderSnapshot, record: Record) -> Decimal:
    """Return the charge less the store's total, in major units."""
    return major(order.total, order.currency) - decimal(record["total"])


def corrections_for(order: OrderSnapshot) -> Sequence[Correction]:
    """Return the corrections to apply in turn."""
    if order.quote is None:
        return (_drop_tax_fee, _exempt)
    replacements = (partial(_replace_credits, link) for link in (NO_PRODUCT, {}))
    # The store's response to one attempt can show a rate or a rounding rule for the first time.
    return (_recalculate, _match_quote, *replacements, _match_quote, _exempt)


def restore_subtotals(order: OrderSnapshot, record: Record) -> Record:
    """A coupon discounts the subtotals, which the store took from its present prices."""
    pairs = _pairs(order, record)
    return _changes(order, record, pairs, [decimal(stored["total"]) for _, stored in pairs])


def can_match_tax(order: OrderSnapshot, record: Record) -> bool:
    """Whether the store's tax should be the quoted tax to the cent.

    If the store rounds only the sums, a quote's tax also holds the rounding of its net amounts.
    """
    return order.quote is not None and (
        _has_quoted_tax(order, record) or not _rounding(order, record).at_subtotal
    )


def taxed_fees(order: OrderSnapshot, record: Record) -> list[Pair]:
    """Return the fees whose tax depends on their class. A credit's follows the other lines."""
    pairs = [] if _is_exempt(record) else _pairs(order, record)
    return [(line, stored) for line, stored in pairs if line.kind == FEES and line.tax > 0]


def _drop_tax_fee(order: OrderSnapshot, record: Record) -> Record:
    """If the store calculates the same tax as the merchant, keep the store's tax lines."""
    is_doubled = shortfall(order, record) == -major(order.tax_amount, order.currency)
    if order.tax_amount and is_doubled and [fee["name"] for fee in record[FEES]] == [TAX_FEE]:
        return {FEES: [{"id": record[FEES][0]["id"], "name": None}]}
    return {}


def _exempt(order: OrderSnapshot, record: Record) -> Record:
    """Replace the store's tax with a fee for the tax that was charged."""
    pairs = _pairs(order, record, will_be_exempt=True)
    if not pairs or not shortfall(order, record):
        return {}
    if order.quote is None:
        is_needed = bool(decimal(record["total_tax"])) or _is_uncalculated(order, record)
    else:
        is_needed = not (_has_quoted_tax(order, record) or _is_exempt(record))
    if not is_needed:
        return {}
    body: Record = {"meta_data": [TAX_EXEMPT], **_quoted_lines(order, pairs)}
    if order.quote and order.tax_amount:
        fee = tax_fee(order)
        total = decimal_text(fee.amount, order.currency)
        body.setdefault(FEES, []).append({**fee.fields, "name": fee.name, "total": total})
    return body


def _recalculate(order: OrderSnapshot, record: Record) -> Record:
    return _quoted_lines(order, _pairs(order, record)) if _is_uncalculated(order, record) else {}


def _replace_credits(link: Mapping[str, int], order: OrderSnapshot, record: Record) -> Record:
    if _is_exempt(record) or (_has_quoted_tax(order, record) and not shortfall(order, record)):
        return {}
    unit = _rounding(order, record).unit
    return credits_as_items(_pairs(order, record), link, currency=order.currency, unit=unit)


def _match_quote(order: OrderSnapshot, record: Record) -> Record:
    pairs, currency = _pairs(order, record), order.currency
    targets = [
        Target(
            kind=line.kind,
            amount=major(line.amount, currency),
            tax=major(line.tax, currency),
            stored_amount=decimal(stored["total"]),
            rates=rates_of(stored),
        )
        for line, stored in pairs
    ]
    amounts = [target.amount for target in targets]
    if order.tax_amount and not _is_exempt(record):
        total, tax = major(order.total, currency), major(order.tax_amount, currency)
        amounts = _rounding(order, record).fit(targets, total=total, tax=tax)
    return _changes(order, record, pairs, amounts)


def _rounding(order: OrderSnapshot, record: Record) -> Rounding:
    return Rounding.of(record, unit=major(get_currency(order.currency).step, order.currency))


def _has_quoted_tax(order: OrderSnapshot, record: Record) -> bool:
    return minor(record["total_tax"], order.currency) == order.tax_amount


def _is_exempt(record: Record) -> bool:
    return copies.meta_value(record, TAX_EXEMPT["key"]) == TAX_EXEMPT["value"]


def _is_uncalculated(order: OrderSnapshot, record: Record) -> bool:
    """PHP may have stopped between saving the order and adding it up."""
    return bool(order.total) and not decimal(record["total"])


def _has_staff_prices(order: OrderSnapshot, record: Record) -> bool:
    """Whether staff have swapped an item or changed a price, which must then stay."""
    known = order.known_changes
    is_lowered = TOTAL in known.entries and (order.refunded or is_marked_down(order, record))
    if order.known_lines or known.collected or is_lowered:
        return True
    if order.quote is None:
        return False
    # A deleted product or variation has the id 0.
    links, keys = order.quote.reference["products"], ("product_id", "variation_id")
    paid = {0, *(link.get(key) for link in links for key in keys)}
    return any(line[key] not in paid for line in record[ITEMS] for key in keys)


def _pairs(order: OrderSnapshot, record: Record, *, will_be_exempt: bool = False) -> list[Pair]:
    """Match our lines with the store's. Empty if lines or quantities have changed."""
    if _has_staff_prices(order, record):
        return []
    lines, pairs = lines_of(order, is_exempt=will_be_exempt or _is_exempt(record)), list[Pair]()
    lines = with_credit_items(lines, record, order.currency)
    if order.quote and order.tax_amount and _is_exempt(record):
        lines.append(tax_fee(order))
    for kind in (ITEMS, SHIPPING, FEES):
        own_lines = [line for line in lines if line.kind == kind]
        store_lines = sorted(record[kind], key=lambda stored: stored["id"])
        quantities = [line.fields.get("quantity") for line in own_lines]
        if quantities != [stored.get("quantity") for stored in store_lines]:
            return []
        pairs += zip(own_lines, store_lines, strict=True)
    return pairs


def _quoted_lines(order: OrderSnapshot, pairs: list[Pair]) -> Record:
    """Sending the lines makes the store recalculate, even if none has changed."""
    body: Record = {}
    for line, stored in pairs:
        change = {"id": stored["id"], "total": total_text(order, line)}
        if line.kind == ITEMS:
            change["subtotal"] = decimal_text(line.amount + line.discount, order.currency)
        body.setdefault(line.kind, []).append(change)
    return body


def _changes(
    order: OrderSnapshot, record: Record, pairs: list[Pair], amounts: list[Decimal]
) -> Record:
    """Return updates for lines with other amounts. A correct subtotal keeps fractional cents."""
    body: Record = {}
    rounding = _rounding(order, record)
    for (line, stored), amount in zip(pairs, amounts, strict=True):
        values = {"total": amount}
        if line.kind == ITEMS:
            subtotal = decimal(stored["subtotal"])
            quoted = major(line.amount + line.discount, order.currency)
            if not line.discount:
                subtotal = amount
            elif rounding.round(subtotal) != quoted:
                subtotal = quoted
            values["subtotal"] = subtotal
        if any(decimal(stored[name]) != value for name, value in values.items()):
            change = {name: f"{value:f}" for name, value in values.items()}
            body.setdefault(line.kind, []).append({"id": stored["id"], **change})
    return body
