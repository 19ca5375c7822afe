"""CSV exports that open correctly in spreadsheets and are safe from formula injection.

Files are UTF-8 with a byte-order mark, and every cell is quoted. Amounts are decimals in the major
unit, with a currency column. Times are in the user's zone, with their offset. Any other cell that a
spreadsheet would evaluate or rewrite, such as a formula, a long numeric id or `2/1`, starts with an
apostrophe.
"""

from __future__ import annotations

import calendar
import csv
import heapq
import io
import re
import unicodedata
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from functools import lru_cache
from itertools import batched, chain, groupby, starmap
from operator import attrgetter, itemgetter
from types import SimpleNamespace
from typing import Any
from zoneinfo import ZoneInfo

from django.db import connection, transaction
from django.db.models import Model, Prefetch, QuerySet

from audit.models import NOTED, MutationAttempt, Note
from orders.accounting.line_items import line_name, shop_sku
from orders.accounting.order_account import tax_captured
from orders.core.messages.operation_messages import method_type_name
from orders.core.paging import position_of, rows_after
from orders.core.purchase_status.states import UTC
from orders.currencies import decimal_text
from orders.handlers.registry import label_of
from orders.models import JournalRow, Operation, Order, Payout
from orders.purchases.purchase_facts import states_of_checkouts, states_of_orders
from orders.purchases.purchase_lists import ListedPurchase, listed_purchase, load_purchases
from orders.reports.csv_columns import (
    JOURNAL_COLUMNS,
    MUTATION_COLUMNS,
    OPERATION_COLUMNS,
    ORDER_COLUMNS,
    SHORT_ORDER_COLUMNS,
)
from orders.reports.shipping_cells import shipping_cells
from orders.reports.supplier_payouts import SUPPLIER_PAYOUT
from orders.search.merchant_scope import is_among
from orders.search.order_lists import NEWEST_FIRST


class Figure(str):
    """A number or time that Sarvex formatted. It is not user input, so it needs no escaping."""

    __slots__ = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class CsvFormat:
    """The number and time format of an export.

    With a decimal comma, cells are separated by semicolons, as spreadsheets in those locales
    expect.
    """

    zone: ZoneInfo = UTC
    has_decimal_comma: bool = False

    @property
    def separator(self) -> str:
        return ";" if self.has_decimal_comma else ","

    def money(self, amount: int, currency: str) -> Figure:
        return _money(amount, currency, "," if self.has_decimal_comma else ".")

    def percentage(self, rate: str) -> Figure:
        return Figure(rate.replace(".", ",") if self.has_decimal_comma else rate)

    def time(self, moment: datetime) -> Figure:
        return Figure(moment.astimezone(self.zone).isoformat(timespec="seconds"))

    def local_time(self, moment: datetime) -> Figure:
        """Spreadsheets read this as a date in every locale; with a `T` or an offset they do not."""
        return Figure(f"{moment.astimezone(self.zone):%Y-%m-%d %H:%M:%S}")


@lru_cache(maxsize=1024)  # most amounts are zero, or repeat their row's total
def _money(amount: int, currency: str, decimal_mark: str) -> Figure:
    return Figure(decimal_text(amount, currency).replace(".", decimal_mark))


PLAIN = CsvFormat()
OLDEST_FIRST, BY_DATE = ("mutation_id",), ("booked_on", "id")
BYTE_ORDER_MARK = b"\xef\xbb\xbf"
REVERSED = {
    "status": Operation.Status.FAILED.value,
    "error_code": "refund_reversed",
    "error_message": "The refund bounced: the money returned to the merchant's balance.",
}
LIVEMODE_CELLS = {True: "true", False: "false", None: ""}
BATCH_SIZE = 2_000  # rows per query
ROWS_PER_CHUNK = 100  # each chunk of a response costs a write
# Characters that start a spreadsheet formula, in ASCII and full-width forms.
_FORMULA = "=+-@|%\uff1d\uff0b\uff0d\uff20"
_MONTH = f"(?:{'|'.join([*calendar.month_name[1:], *calendar.month_abbr[1:], 'Sept'])})"
# Text that a spreadsheet would rewrite in some locale.
_REWRITTEN = re.compile(
    rf"""(?=[\d.,(]) (?:  # the lookaheads only save time
        0\d+ | \d{{12,}} | \d+(?:\.\d+)?e[+-]?\d+  # loses its zeros, or is shown as 1.2E+11
        | \d*[.,]\d+%? | \d+% | \(\d+\) | \d+\ \d+/\d+  # 1.10, 5%, (5), 1 1/2
        | (?:\d\d?|[12]\d{{3}})[-/.]\d\d?(?:[-/.]\d{{1,4}})? | \d\d?[-/][12]\d{{3}}  # dates
        | \d+:\d\d?(?::\d\d?)? | \d\d?[-/ ]?{_MONTH}
    ) | (?=\D{{3,10}}\d{{1,4}}\Z) {_MONTH}[-/ ]?\d{{1,4}}""",
    re.VERBOSE | re.IGNORECASE,
)


def safe_cell(text: str | None) -> str:
    """Escape text that a spreadsheet would evaluate or rewrite."""
    if not text or isinstance(text, Figure):
        return text or ""
    # A spreadsheet may skip a space or a control character before a formula.
    if text[0] in _FORMULA or unicodedata.category(text[0])[0] in "ZC":
        return f"'{text}"
    return f"'{text}" if _REWRITTEN.fullmatch(text) else text


def order_rows(rows: QuerySet[Order], *, csv_format: CsvFormat = PLAIN) -> Iterator[list[str]]:
    """Yield the header and a line for each order, with the status that the UI shows."""
    return purchase_rows([rows], ORDER_COLUMNS, csv_format)


def purchase_rows(
    queries: list[QuerySet[Any]], columns: dict[str, str], csv_format: CsvFormat
) -> Iterator[list[str]]:
    """Yield the header and a line for each order, charge or checkout, newest first."""
    yield list(columns)
    line = _line_builder(columns, csv_format)
    keys = heapq.merge(*map(_keys, queries), key=itemgetter(0, 1), reverse=True)
    for batch in batched(keys, BATCH_SIZE, strict=False):
        purchases = [listed_purchase(row) for row in load_purchases(batch)]
        if columns is SHORT_ORDER_COLUMNS:
            yield from (line(each.order or _without_order(each), {}) for each in purchases)
        else:
            yield from starmap(line, _purchase_values(purchases, csv_format))


def _keys(rows: QuerySet[Any]) -> Iterator[tuple[datetime, str, type[Model]]]:
    for batch in iter_batches(rows.values_list("created_at", "id", named=True), NEWEST_FIRST):
        yield from ((at, row_id, rows.model) for at, row_id in batch)


def _purchase_values(
    purchases: Sequence[ListedPurchase], csv_format: CsvFormat
) -> Iterator[tuple[Any, dict[str, str]]]:
    """Yield each purchase's row and computed cells. One with no order has no order id."""
    orders = [purchase.order for purchase in purchases if purchase.order]
    checkouts = [purchase.checkout for purchase in purchases if not purchase.order]
    states = states_of_orders(orders, zone=csv_format.zone) if orders else {}
    states |= states_of_checkouts(checkouts, zone=csv_format.zone) if checkouts else {}
    methods = method_names(order.id for order in orders)
    # Read after the states: a charge that has created its order by then would be shown as unpaid.
    charges = Operation.objects.filter(is_among("id", [p.charge.id for p in purchases if p.charge]))
    paid = set(charges.exclude(order=None).values_list("id", flat=True))
    for purchase in purchases:
        if purchase.charge and purchase.charge.id in paid:
            continue  # its order is newer than the export
        row = purchase.order or _without_order(purchase)
        state = states[row.id or row.checkout_id]
        holds = "; ".join(hold.code for hold in state.holds)
        tax = tax_captured(purchase.order) if purchase.order and row.amount_captured else 0
        values = {
            "amount_tax_captured": csv_format.money(tax, row.currency),
            "state.word": state.export_label,
            "shipping_holds": holds,
            "payment_method": _method_name(purchase.charge) or methods.get(row.id, ""),
            **_items(row.line_items),
        }
        yield row, values | shipping_cells(purchase, csv_format.zone)


def _without_order(purchase: ListedPurchase) -> SimpleNamespace:
    """Return the attributes of an order for a purchase that has none."""
    checkout, charge = purchase.checkout, purchase.charge
    blank = {
        attribute: 0 if attribute.startswith("amount") else ""
        for attribute in ORDER_COLUMNS.values()
    }
    known = {
        "checkout": checkout,
        "checkout_id": checkout.id,
        "merchant_id": checkout.merchant_id,
        "merchant_order_id": checkout.merchant_order_id,
        "number": checkout.merchant_order_id,
        "created_at": purchase.at,
        "currency": checkout.currency,
        "amount_total": checkout.amount_total,
        "line_items": checkout.line_items,
        "shipping_address": checkout.shipping_address,
        "buyer": checkout.buyer,
        "livemode": charge.livemode if charge else None,
    }
    if charge is not None:
        charge.checkout = checkout
        known |= {
            "buyer": charge.buyer,
            "idempotency_key": charge.idempotency_key,
            "payment_handler": charge.handler,
            "payment_reference": charge.reference,
        }
    return SimpleNamespace(**(blank | known))


def _items(line_items: list[dict[str, Any]]) -> dict[str, str]:
    names = (f"{item['quantity']} x {line_name(item)}" for item in line_items)
    return {
        "items": "; ".join(names),
        "item_skus": "; ".join(item.get("sku") or "" for item in line_items),
        "item_shop_skus": "; ".join(map(shop_sku, line_items)),
        "item_quantity": Figure(sum(item["quantity"] for item in line_items)),
    }


def short_order_rows(
    rows: QuerySet[Order], *, csv_format: CsvFormat = PLAIN
) -> Iterator[list[str]]:
    """Yield the header and a line for each order, with the columns of version 0.1.0."""
    return purchase_rows([rows], SHORT_ORDER_COLUMNS, csv_format)


def operation_rows(
    rows: QuerySet[Operation], *, csv_format: CsvFormat = PLAIN, external: Iterable[Operation] = ()
) -> Iterator[list[str]]:
    """Yield the header and a line for each operation, newest first.

    `external` are those made at the provider, newest first. A bounced refund shows as failed.
    """
    yield list(OPERATION_COLUMNS)
    line = _line_builder(OPERATION_COLUMNS, csv_format)
    internal = (row for batch in iter_batches(rows, NEWEST_FIRST) for row in batch)
    merged = heapq.merge(internal, external, key=attrgetter("created_at"), reverse=True)
    for batch in batched(merged, BATCH_SIZE, strict=False):
        numbers = _order_numbers(row.order_id for row in batch)
        methods = method_names(row.order_id for row in batch if row.type != Operation.Type.CHARGE)
        payout_ids = {row.payout_id for row in batch if row.payout_id}
        payouts = Payout.objects.select_related("beneficiary").in_bulk(payout_ids)
        for row in batch:
            payout = payouts.get(row.payout_id)
            values = {
                "source": "sarvex" if row.id else "provider",
                "order_number": numbers.get(row.order_id or "", ""),
                "payout_type": SUPPLIER_PAYOUT if payout else "",
                "payee": payout.beneficiary.name if payout else "",
                "invoice_reference": payout.reference if payout else "",
                "payment_method": _method_name(row) or methods.get(row.order_id or "", ""),
            }
            yield line(row, values | (REVERSED if row.reversed_at else {}))


def method_names(order_ids: Iterable[str | None]) -> dict[str, str]:
    """Return the name of the method that paid each order, where it is known."""
    charges = Operation.objects.filter(
        is_among("order", set(filter(None, order_ids))),
        type=Operation.Type.CHARGE,
        status=Operation.Status.SUCCEEDED,
    )
    rows = charges.order_by("created_at").values_list("order", "payment_method")
    return {order_id: method_type_name(method) for order_id, method in rows}


def _method_name(charge: Operation | None) -> str:
    return method_type_name(charge.payment_method) if charge else ""


def _order_numbers(order_ids: Iterable[str | None]) -> dict[str, str]:
    orders = Order.objects.filter(is_among("id", set(filter(None, order_ids))))
    return {order.id: order.number for order in orders.only("merchant_order_id", "serial")}


def mutation_rows(
    rows: QuerySet[MutationAttempt], *, csv_format: CsvFormat = PLAIN
) -> Iterator[list[str]]:
    """Yield the header and a line for each attempt of the audit log."""
    yield list(MUTATION_COLUMNS)
    line = _line_builder(MUTATION_COLUMNS, csv_format)
    fields = {*MUTATION_COLUMNS.values()} - {"order_number"}
    for batch in iter_batches(rows.values_list(*fields, named=True), OLDEST_FIRST):
        numbers = _order_numbers(row.order_id for row in batch)
        notes = Note.objects.in_bulk(row.mutation_id for row in batch if row.error_message == NOTED)
        for row in batch:
            values = {"order_number": numbers.get(row.order_id, "")}
            if note := notes.get(row.mutation_id):
                values["error_message"] = note.text
            yield line(row, values)


def journal_rows(rows: QuerySet[JournalRow], *, csv_format: CsvFormat) -> Iterator[list[str]]:
    """Yield the header and a line for each row of the journal, oldest first."""
    yield list(JOURNAL_COLUMNS)
    line = _line_builder(JOURNAL_COLUMNS, csv_format)
    orders = Order.objects.only("merchant_order_id", "serial", "payment_reference")
    batches = iter_batches(rows.prefetch_related(Prefetch("order", orders)), BY_DATE)
    for _, day in groupby(chain.from_iterable(batches), attrgetter("booked_on")):
        for row in sorted(day, key=attrgetter("booked_at")):
            values = {
                "date": Figure(row.booked_on),
                "is_correction": str(row.is_correction).lower(),
                "tax_rate": csv_format.percentage(row.tax_rate),
                "provider": label_of(row.handler),
                **({} if row.has_net else {"net": ""}),
            }
            yield line(row, values)


def _line_builder(
    columns: dict[str, str], csv_format: CsvFormat
) -> Callable[[Any, dict[str, str]], list[str]]:
    """Return a function from a row and its computed cells, by attribute, to all of its cells."""
    readers = [(path, _cell_reader(name, path, csv_format)) for name, path in columns.items()]
    return lambda row, values: [
        values[attribute] if attribute in values else read(row) for attribute, read in readers
    ]


def _cell_reader(name: str, attribute: str, csv_format: CsvFormat) -> Callable[[Any], str]:
    if attribute.startswith(("buyer.", "shipping_address.")):
        document, field = attribute.split(".")
        return lambda row: (getattr(row, document) or {}).get(field) or ""
    get = attrgetter(attribute)
    if name == "livemode":
        return lambda row: LIVEMODE_CELLS[get(row)]
    if name.startswith("amount"):
        return lambda row: csv_format.money(get(row), row.currency)
    if name in ("mismatch_amount", "mismatch_refunded"):
        return lambda row: (
            "" if get(row) is None else csv_format.money(get(row), row.mismatch_currency)
        )
    if attribute.endswith("currency"):
        return lambda row: str(get(row)).upper()
    format_time = csv_format.local_time if name.endswith("_local") else csv_format.time

    def read(row: Any) -> str:
        if isinstance(value := get(row), datetime):
            return format_time(value)
        return Figure(value) if isinstance(value, int) else value or ""

    return read


def csv_lines(rows: Iterable[list[str]], *, separator: str = ",") -> Iterator[bytes]:
    """Yield the bytes of a CSV file in chunks of whole rows, after the byte-order mark."""
    yield BYTE_ORDER_MARK
    for batch in batched(rows, ROWS_PER_CHUNK, strict=False):
        text = io.StringIO()
        writer = csv.writer(text, delimiter=separator, lineterminator="\r\n", quoting=csv.QUOTE_ALL)
        writer.writerows([cell and safe_cell(cell) for cell in row] for row in batch)
        yield text.getvalue().encode()


def iter_batches(rows: QuerySet[Any, Any], order: tuple[str, ...]) -> Iterator[list[Any]]:
    """Yield all rows in order, in batches of one query each.

    A slow download then holds no cursor or pooled connection, and a large export stays within the
    statement timeout. Rows that are added during the export may be included.
    """
    batch = list(rows.order_by(*order)[:BATCH_SIZE])
    while batch:
        yield batch
        if not transaction.get_connection().in_atomic_block:
            connection.close()
        later = rows_after(rows, position_of(batch[-1], order), order)
        batch = list(later.order_by(*order)[:BATCH_SIZE])
