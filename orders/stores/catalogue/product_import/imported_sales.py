"""Compare the sales in a product file with the stored ones."""

from __future__ import annotations

from datetime import datetime
from typing import Any

from orders.models import Product
from orders.stores.catalogue.imported_values import changed_since_import
from orders.stores.catalogue.price_changes import NO_SALE, new_price
from orders.stores.catalogue.product_import.changed_here import PRICES
from orders.stores.catalogue.product_import.product_file import ProductFile
from orders.stores.catalogue.product_import.questions import Questions
from orders.stores.catalogue.product_import.row_notes import RowNotes
from orders.stores.catalogue.product_import.row_values import ENDED_SALE, IGNORED_SALE
from orders.stores.catalogue.sales import SALE_FIELDS, SALE_TIMES, has_sale, is_running, prices_of

ENDED_BY_FILE = "Products whose sale this file ends"
QUESTIONS = {
    "free_sale": (
        "These products have a sale price of 0. Are they free?",
        {"ignore": "Sell them at their regular price", "free": "Give them away during the sale"},
    ),
    "open_sale": (
        "These products have a sale with no end date, and the file has only their regular price.",
        {"end": "End their sale", "keep": "Keep their sale"},
    ),
}

Values = dict[str, Any]


class ImportedSales:
    """`now` is in the merchant's time zone."""

    def __init__(
        self, file: ProductFile, questions: Questions, notes: RowNotes, now: datetime
    ) -> None:
        self._columns, self._questions, self._now = file.labels, questions, now
        self._notes = self._shown_notes = notes
        self._open_sale_default = "keep" if file.has_regular_prices else "end"

    def complete(self, number: int, values: Values, stored: Values) -> None:
        """Add the resulting sale to a row's `values`, and put all times in the merchant's zone."""
        if "sale_amount" not in values and stored.get("sale_amount") is None:
            return
        self._localise(values, stored)
        # If the prices were edited here, `ChangedHere` decides what becomes of them, and says so.
        edited = changed_since_import(stored)
        self._notes = RowNotes() if edited.intersection(PRICES) else self._shown_notes
        before = prices_of(stored)
        if "sale_amount" in values:
            values |= self._sale(number, values, before)
        elif "sale_price" in self._columns:
            if "unit_amount" in values or "price" not in self._columns:
                values |= NO_SALE
        elif "unit_amount" in values and self._keeps_sale(values, before, edited):
            self._notes.add("Products whose sale continues, as their price is unchanged", number)
        elif "unit_amount" in values:
            values |= new_price(before, values["unit_amount"], self._now)
        if values.get("sale_amount", 0) is None and has_sale(before, self._now):
            self._notes.add(ENDED_BY_FILE, number)

    def _localise(self, values: Values, stored: Values) -> None:
        for name in SALE_TIMES:
            if values.get(name):
                values[name] = datetime.fromisoformat(values[name]).astimezone(self._now.tzinfo)
            if stored.get(name):
                stored[name] = stored[name].astimezone(self._now.tzinfo)

    def _sale(self, number: int, values: Values, before: Product) -> Values:
        """A file without date columns keeps a sale's dates, so that the sale still ends."""
        now, amount = self._now, values["sale_amount"]
        is_same_sale = has_sale(before, now) or amount == before.sale_amount
        after = prices_of(vars(before) | ({} if is_same_sale else NO_SALE) | values)
        starts, ends = after.sale_starts_at, after.sale_ends_at
        if starts and ends and ends <= starts:  # the stored date is from another sale
            after = prices_of(vars(before) | NO_SALE | values)
        if amount >= (after.unit_amount or 0) or not (amount or self._may_be_free(values, before)):
            self._notes.add(IGNORED_SALE, number)
            return NO_SALE
        if not has_sale(after, now):
            subject = ENDED_SALE
        elif not is_running(after, now):
            if is_running(before, now):
                self._notes.add(ENDED_BY_FILE, number)
            subject = "Products whose sale starts later"
        elif after.sale_ends_at:
            subject = "Products at their sale price until its end date"
        else:
            subject = "Products at their sale price, with no end date"
        self._notes.add(subject, number)
        return {name: getattr(after, name) for name in SALE_FIELDS}

    def _may_be_free(self, values: Values, before: Product) -> bool:
        if before.unit_amount == 0 or (before.sale_amount == 0 and has_sale(before, self._now)):
            return True
        return self._ask("free_sale", values["sku"], "ignore") == "free"

    def _keeps_sale(self, values: Values, before: Product, edited: set[str]) -> bool:
        """An unchanged price leaves a dated sale alone. It may be meant to end any other."""
        if values["unit_amount"] != before.unit_amount or not is_running(before, self._now):
            return False
        if before.sale_ends_at:
            return True
        default = self._open_sale_default
        if edited.intersection(SALE_FIELDS):
            return default == "keep"
        return self._ask("open_sale", values["sku"], default) == "keep"

    def _ask(self, key: str, sku: str, default: str) -> str:
        return self._questions.ask_about(sku, key, *QUESTIONS[key], default=default)
