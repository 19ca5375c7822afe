"""Keep the values that sales or edits have changed since a product's last import."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from datetime import datetime
from typing import Any

from orders.models import Merchant
from orders.stores.catalogue.imported_values import comparable, differing
from orders.stores.catalogue.product_import.changes import compared
from orders.stores.catalogue.product_import.questions import Questions
from orders.stores.catalogue.product_import.row_notes import RowNotes
from orders.stores.catalogue.sales import SALE_FIELDS, has_sale, prices_of

PRICES = ("unit_amount", *SALE_FIELDS)
# Fields that are kept or replaced together.
RELATED = dict.fromkeys(PRICES, PRICES) | {"stock": ("stock", "awaits_count")}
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
}

Values = dict[str, Any]


def with_related(names: Iterable[str]) -> set[str]:
    return {related for name in names for related in RELATED.get(name, (name,))}


class ChangedHere:
    def __init__(
        self, merchant: Merchant, questions: Questions, notes: RowNotes, now: datetime
    ) -> None:
        self._merchant, self._questions, self._notes, self._now = merchant, questions, notes, now

    def complete(self, number: int, values: Values, stored: Values, given: Collection[str]) -> None:
        """Put the kept values in a row's `values`, and add the product's next `imported_values`.

        `stored` is empty for a new product. `given` names the values that the file itself has.
        """
        if not stored:
            values["imported_values"] = {"stock": values.get("stock")}
            return
        imported, kept = stored["imported_values"], self._kept(values, stored)
        if kept:
            self._notes.add("Products that keep a value that has changed here", number)
        values |= {name: stored[name] for name in kept}
        values["imported_values"] = imported | {
            name: comparable(values[name])
            for name in values.keys() & {"stock", *imported} - kept
            if name in given or values[name] != stored[name]
        }

    def _kept(self, values: Values, stored: Values) -> set[str]:
        imported, kept = stored["imported_values"], set[str]()
        changed = differing(stored, imported) & values.keys()
        if values.get("sale_amount", 0) is None and not has_sale(prices_of(stored), self._now):
            changed -= {*SALE_FIELDS}  # clearing a sale that is over undoes nothing
        conflicts = (name for name in sorted(changed) if values[name] != stored[name])
        for group in dict.fromkeys(RELATED.get(name, (name,)) for name in conflicts):
            names = [name for name in group if values.get(name, stored[name]) != stored[name]]
            is_new = any(
                name not in changed or comparable(values[name]) != imported[name] for name in names
            )
            answer = self._ask(names, values, stored)
            if not (answer == "file" or (answer == "new" and is_new)):
                kept.update(group)
        return kept

    def _ask(self, names: list[str], values: Values, stored: Values) -> str:
        differences = "; ".join(
            "{} is {} here and {} in the file".format(
                *compared(name, comparable(stored[name]), comparable(values[name]), self._merchant)
            )
            for name in names
        )
        key = "changed_stock" if "stock" in names else "changed_values"
        product = f"{stored['sku']} ({stored['name']}): {differences}"
        return self._questions.ask_about(product, key, *QUESTIONS[key], default="keep")
