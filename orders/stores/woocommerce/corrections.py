"""Bring a pending order's total to the charge. Pure functions.

WooCommerce ignores a given total and recalculates it from the lines. Each correction is the body
of a PUT that names existing lines by id and sets absolute values, so it can be repeated.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from decimal import Decimal
from functools import partial
from typing import Any

from orders.currencies import row_of
from orders.stores.records import OrderSnapshot
from orders.stores.woocommerce.lines import FEES, ITEMS, SHIPPING, TAX_FEE, Line, lines_of
from orders.stores.woocommerce.values import decimal, major

TAX_EXEMPT = {"key": "is_vat_exempt", "value": "yes"}
PRECISION = Decimal("0.0001")

Record = dict[str, Any]
Pair = tuple[Line, Record]
# Returns the request body, or an empty one if it has nothing to offer.
Correction = Callable[[OrderSnapshot, Record], Record]


def shortfall(order: OrderSnapshot, record: Record) -> Decimal:
    """Return the charge less the store's total, in major units."""
    return major(order.total, order.currency) - decimal(record["total"])


def corrections_for(order: OrderSnapshot) -> Sequence[Correction]:
    """Return the corrections to try in turn, until the total is right."""
    if order.quote is None:
        return (_drop_tax_fee, _exempt)
    if not order.tax_amount:
        return (_restore_amounts, _exempt)
    absorb = [partial(_absorb_rounding, rank=rank) for rank in range(2)]
    return (_restore_amounts, _match_gross_amounts, *absorb, _restore_amounts)


def _drop_tax_fee(order: OrderSnapshot, record: Record) -> Record:
    """If the store calculates the same tax as the merchant, keep the store's tax lines."""
    is_doubled = shortfall(order, record) == -major(order.tax_amount, order.currency)
    if is_doubled and [fee["name"] for fee in record[FEES]] == [TAX_FEE]:
        return {FEES: [{"id": record[FEES][0]["id"], "name": None}]}
    return {}


def _exempt(order: OrderSnapshot, record: Record) -> Record:
    """Remove the store's tax. Sending the lines makes it recalculate."""
    pairs = _pairs(order, record)
    if not pairs or not (decimal(record["total_tax"]) or _is_uncalculated(record)):
        return {}
    return {"meta_data": [TAX_EXEMPT], **_body(order, pairs, _quoted_amounts(order, pairs))}


def _restore_amounts(order: OrderSnapshot, record: Record) -> Record:
    """Undo what a coupon or an unsuccessful correction did to the lines."""
    pairs = _pairs(order, record)
    amounts = _quoted_amounts(order, pairs)
    is_changed = amounts != [decimal(stored["total"]) for _, stored in pairs]
    return _body(order, pairs, amounts) if is_changed or _is_uncalculated(record) else {}


def _match_gross_amounts(order: OrderSnapshot, record: Record) -> Record:
    """Give each line the net amount that the store's tax turns into the quoted gross amount.

    Where prices include tax, that is a fraction of a minor unit which the cart does not show:
    9.99 at 20% is 8.325 net, and neither 8.32 nor 8.33 leads back to it.
    """
    pairs = _pairs(order, record)
    amounts = [
        _net(major(line.amount + line.tax, order.currency), stored) for line, stored in pairs
    ]
    return _body(order, pairs, amounts)


def _absorb_rounding(order: OrderSnapshot, record: Record, *, rank: int) -> Record:
    """Move what is left of the rounding into one of the largest items."""
    pairs, rest = _pairs(order, record), shortfall(order, record)
    row = row_of(order.currency)
    items = sorted((pair for pair in pairs if pair[0].kind == ITEMS), key=lambda p: -p[0].amount)
    if not items or abs(rest) > major(row.step * (len(pairs) + 2), order.currency):
        return {}
    line, stored = items[rank % len(items)]
    amount = decimal(stored["total"]) + _net(rest, stored)
    return _body(order, [(line, stored)], [amount]) if amount >= 0 else {}


def _net(gross: Decimal, stored: Record) -> Decimal:
    """Take out tax at the rate that the store applied to this line."""
    net = decimal(stored["total"])
    tax = sum(decimal(part["total"] or 0) for part in stored["taxes"])
    rate = tax / net if net else 0
    return (gross / (1 + rate)).quantize(PRECISION)


def _is_uncalculated(record: Record) -> bool:
    """PHP may have stopped between saving the order and adding it up."""
    return not decimal(record["total"])


def _quoted_amounts(order: OrderSnapshot, pairs: list[Pair]) -> list[Decimal]:
    return [major(line.amount, order.currency) for line, _ in pairs]


def _pairs(order: OrderSnapshot, record: Record) -> list[Pair]:
    """Match our lines with the store's. Empty if someone has changed which lines there are."""
    lines, pairs = lines_of(order), list[Pair]()
    for kind in (ITEMS, SHIPPING, FEES):
        ours = [line for line in lines if line.kind == kind]
        theirs = sorted(record[kind], key=lambda stored: stored["id"])
        quantities = [line.fields.get("quantity") for line in ours]
        if quantities != [stored.get("quantity") for stored in theirs]:
            return []
        pairs += zip(ours, theirs, strict=True)
    return pairs


def _body(order: OrderSnapshot, pairs: list[Pair], amounts: list[Decimal]) -> Record:
    body: Record = {}
    for (line, stored), amount in zip(pairs, amounts, strict=True):
        change = {"id": stored["id"], "total": f"{amount:f}"}
        if line.kind == ITEMS:
            change["subtotal"] = f"{amount + major(line.discount, order.currency):f}"
        body.setdefault(line.kind, []).append(change)
    return body
