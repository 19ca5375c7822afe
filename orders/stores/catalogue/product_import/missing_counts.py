"""Decide the stock of the products that a file gives no count for."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from orders.stores.catalogue.imported_values import UNKNOWN
from orders.stores.catalogue.product_import.questions import Questions
from orders.stores.catalogue.product_import.row_notes import RowNotes
from orders.stores.catalogue.shop_formats.variants import Stored

QUESTION = (
    "The file has no stock counts for products that the shop {verb}. What is the stock of those"
    " that have no count here either?"
)
PLAIN_QUESTION = "What is the stock of the products that have never had a count?"
CHOICES = {
    "zero": "Out of stock until you import counts, such as Shopify's inventory export",
    "unlimited": "Unlimited: agents can buy more than you have",
}


@dataclass(slots=True, kw_only=True)
class MissingCounts:
    """`rows` have no count. `is_tracked` is whether the file says that the shop counts any of them.

    With `has_inventory_export`, a later file can list counts that do not limit the shop's sales.
    In a file that `is_plain`, an empty cell never changes a stock that is already set.
    """

    rows: set[int] = field(default_factory=set)
    is_tracked: bool = False
    is_plain: bool = False
    has_inventory_export: bool = False
    last_answer: str = ""

    def complete(
        self,
        number: int,
        values: dict[str, Any],
        stored: Stored,
        questions: Questions,
        notes: RowNotes,
    ) -> None:
        """Add to a row's `values`. `stored` is empty for a new product."""
        is_missing = number in self.rows
        if self.has_inventory_export and (is_missing or "stock" in values):
            always = not is_missing and values["stock"] is None
            if always != values.get("always_in_stock", stored.get("always_in_stock", False)):
                values["always_in_stock"] = always
        product = {**stored, **values}
        is_waiting = product.get("awaits_count") and product["stock"] == 0
        if product.get("awaits_count") and "stock" in values and not is_missing:
            values["awaits_count"] = False
            return
        if not (is_waiting or (is_missing and product.get("stock") is None)):
            return
        was_made_unlimited = stored.get("imported_values", {}).get("stock") not in (None, UNKNOWN)
        if not is_waiting and (was_made_unlimited or (self.is_plain and "stock" in product)):
            return
        if stored and not (is_waiting or self.is_tracked or questions.given("stock")):
            return  # an earlier file may have said that the shop does not count it
        # A remembered "zero" could sell out untracked products.
        answer = self.last_answer if self.is_tracked or self.last_answer == "unlimited" else ""
        # An inactive product raises no question, but must not be unlimited once it is activated.
        if is_active := product.get("is_active", True):
            verb = "counts" if self.is_tracked else "may count"
            text = PLAIN_QUESTION if self.is_plain else QUESTION.format(verb=verb)
            default = answer or "zero"
            questions.ask("stock", text, CHOICES, default=default, is_remembered=self.is_tracked)
        answer = questions.given("stock") or answer
        values |= {"stock": None if answer == "unlimited" else 0, "awaits_count": not answer}
        if is_active:
            state = "unlimited" if answer == "unlimited" else "out of stock"
            notes.add(f"Products that are {state} until you import their counts", number)
