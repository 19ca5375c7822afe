"""Keep the values that sales or edits have changed since a product's last import."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime
from typing import Any

from orders.models import Merchant
from orders.stores.catalogue.imported_values import (
    UNKNOWN,
    changed_since_import,
    comparable,
    differing,
)
from orders.stores.catalogue.product_import.changes import compared
from orders.stores.catalogue.product_import.questions import Questions
from orders.stores.catalogue.product_import.row_notes import RowNotes
from orders.stores.catalogue.product_import.unlisted import number_in
from orders.stores.catalogue.sales import SALE_FIELDS, has_sale, prices_of

PRICES = ("unit_amount", *SALE_FIELDS)
# Fields that are kept or replaced together.
RELATED = dict.fromkeys(PRICES, PRICES) | {"stock": ("stock", "awaits_count", "test_sold")}
QUESTIONS = {
    "changed_stock": (
        "Sales or edits have changed these products' stock since their last import.",
        {
            "keep": "Keep the stock here",
            "new": "Use the file's count if it differs from the last import's",
            "file": "Use the file's count, even if that puts sold items back",
        },
    ),
    "changed_values": (
        "These values were edited here since their product's last import.",
        {
            "keep": "Keep the edits",
            "new": "Use the file's value if it differs from the last import's",
            "file": "Use the file's value, and undo the edits",
        },
    ),
    "deleted": (
        "These products were deleted here.",
        {"keep": "Leave them deleted", "file": "Create them again, with the file's stock"},
    ),
    "takeover": (
        "These products were deactivated here, and would get another SKU's stock and values.",
        {"file": "Activate them, and lose their own stock and edits"},
    ),
    "split": (
        "The file replaces these products with variants, which would not get their sales or edits.",
        {"file": "Replace them, with the file's stock and values"},
    ),
}

Values = dict[str, Any]


def with_related(names: Iterable[str]) -> set[str]:
    return {related for name in names for related in RELATED.get(name, (name,))}


def _is_new(name: str, values: Values, stored: Values) -> bool:
    """Whether the file's value differs from the last import's, or surely puts no item back."""
    if (imported := stored["imported_values"][name]) != UNKNOWN or name != "stock":
        return bool(comparable(values[name]) != imported)
    return None not in (values[name], stored[name]) and values[name] < stored[name]


class ChangedHere:
    def __init__(
        self, merchant: Merchant, questions: Questions, notes: RowNotes, now: datetime
    ) -> None:
        self._merchant, self._questions, self._notes, self._now = merchant, questions, notes, now
        self._deleted = {
            number_in(sku) or sku for sku in merchant.deleted_products.values_list("sku", flat=True)
        }

    def stays_deleted(self, sku: str) -> bool:
        """Whether to leave out the row of a product that is not stored."""
        is_deleted = bool(self._deleted) and (number_in(sku) or sku) in self._deleted
        return is_deleted and self._answer("deleted", sku) != "file"

    def confirm_split(self, stored: Values) -> None:
        """Stop the import unless the merchant agrees: no share of the changes would be right."""
        if stored.get("is_active") and changed_since_import(stored):
            self._answer("split", stored["sku"], default="")

    def confirm_takeover(self, stored: Values) -> None:
        """Ask before a product replaces another, unless it was an import that withdrew it."""
        if "is_active" in changed_since_import(stored):
            self._answer("takeover", stored["sku"], default="")

    def keep(self, number: int, values: Values, stored: Values) -> set[str]:
        """Put the kept values in a row's `values`, and return their names."""
        kept: set[str] = set()
        changed = changed_since_import(stored) & values.keys()
        if self._is_sale_obsolete(values, stored, changed):
            changed -= {*SALE_FIELDS}
        conflicts = (name for name in sorted(changed) if values[name] != stored[name])
        for group in dict.fromkeys(RELATED.get(name, (name,)) for name in conflicts):
            names = [name for name in group if values.get(name, stored[name]) != stored[name]]
            is_new = any(name not in changed or _is_new(name, values, stored) for name in names)
            answer = self._ask(names, values, stored)
            if not (answer == "file" or (answer == "new" and is_new)):
                kept.update(group)
        if "stock" in kept and (imported := stored["imported_values"])["stock"] == UNKNOWN:
            # The next file can then be compared with this one.
            values["imported_values"] = imported | {"stock": values["stock"]}
        if kept:
            self._notes.add("Products that keep a value that has changed here", number)
        values |= {name: stored[name] for name in kept}
        return kept

    def _is_sale_obsolete(self, values: Values, stored: Values, changed: set[str]) -> bool:
        """An edited sale that has expired only stops the file from restarting the imported one."""
        sale = changed.intersection(SALE_FIELDS)
        if not sale or stored["sale_amount"] is None or has_sale(prices_of(stored), self._now):
            return False
        imported = {name: stored["imported_values"][name] for name in sale}
        return values.get("sale_amount") is None or bool(differing(values, imported))

    def _answer(self, key: str, product: str, *, default: str = "keep") -> str:
        return self._questions.ask_about(product, key, *QUESTIONS[key], default=default)

    def _ask(self, names: list[str], values: Values, stored: Values) -> str:
        differences = "; ".join(
            "{} is {} here and {} in the file".format(
                *compared(name, comparable(stored[name]), comparable(values[name]), self._merchant)
            )
            for name in names
        )
        key = "changed_stock" if "stock" in names else "changed_values"
        return self._answer(key, f"{stored['sku']} ({stored['name']}): {differences}")


def imported_values(values: Values, stored: Values, given: set[str], kept: set[str]) -> Values:
    """Return a product's next `imported_values`. `given` names the values that the file has."""
    imported = (stored | values).get("imported_values", {"stock": values.get("stock")})
    return imported | {
        name: comparable(values[name])
        for name in values.keys() & {"stock", *imported} - kept
        if name in given or values[name] != stored.get(name)
    }
