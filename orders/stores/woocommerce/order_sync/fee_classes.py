"""Give a pending order's fees the tax classes that they had in the cart.

The cart shows a fee's tax but not its class. Only the store knows which rates a class has at an
address, so each class is tried on the order until the store calculates the quoted tax.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from decimal import Decimal

from orders.stores.records import OrderSnapshot
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.order_sync.corrections import Correction, Record, taxed_fees
from orders.stores.woocommerce.order_sync.lines import FEES, ITEMS, Line
from orders.stores.woocommerce.order_sync.rounding import rates_of
from orders.stores.woocommerce.values import minor

RATE_TOLERANCE = Decimal("0.0001")
# The difference from the quoted tax, and whether the fee has none of the quote's rates.
Mismatch = tuple[int, bool]


def classify_fees(
    client: Client,
    order: OrderSnapshot,
    record: Record,
    apply: Callable[[OrderSnapshot, Record, list[Correction]], Record],
) -> Record:
    """Return the order with each fee in its closest class. Matching fees cost no request."""
    tried: dict[int, dict[str, Mismatch]] = {}

    def unmatched() -> list[int]:
        for line, stored in taxed_fees(order, record):
            tried.setdefault(stored["id"], {})[stored["tax_class"]] = _mismatch(order, line, stored)
        return [fee_id for fee_id, results in tried.items() if any(min(results.values()))]

    def with_classes(classes: dict[int, str]) -> Record:
        changes = [
            {"id": fee["id"], "tax_class": classes[fee["id"]]}
            for fee in record[FEES]
            if fee["id"] in classes and classes[fee["id"]] != fee["tax_class"]
        ]
        return apply(order, record, [lambda *_: {FEES: changes}]) if changes else record

    candidates = _classes(client, record)
    while (fee_ids := unmatched()) and (name := next(candidates, None)) is not None:
        record = with_classes(dict.fromkeys(fee_ids, name))
    # A fee with fractions of a cent can be a cent off in its own class.
    return with_classes({key: min(tried[key], key=tried[key].__getitem__) for key in fee_ids})


def _classes(client: Client, record: Record) -> Iterator[str]:
    """Yield the items' classes first, as a fee usually follows them. The standard class is ""."""
    likely = dict.fromkeys(filter(None, (item["tax_class"] for item in record[ITEMS])))
    yield from likely
    for entry in client.get_list("taxes/classes", {"_fields": "slug"}):
        if entry["slug"] not in (*likely, "standard"):
            yield entry["slug"]
    yield ""


def _mismatch(order: OrderSnapshot, line: Line, stored: Record) -> Mismatch:
    """On a small fee, two rates can round to the same tax."""
    stated = order.quote.tax_lines if order.quote else ()
    quoted = [Decimal(tax.rate) / 100 for tax in stated if tax.rate]
    gaps = (abs(rate - other) for rate in rates_of(stored) for other in quoted)
    difference = abs(minor(stored["total_tax"], order.currency) - line.tax)
    return difference, min(gaps, default=0) > RATE_TOLERANCE
