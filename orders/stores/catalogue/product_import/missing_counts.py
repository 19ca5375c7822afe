"""Decide the stock of the products that a shop's export gives no count for."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from orders.stores.catalogue.product_import.questions import Questions
from orders.stores.catalogue.product_import.row_notes import RowNotes
from orders.stores.catalogue.shop_formats.variants import Stored

QUESTION = (
    "The file has no stock counts for products that the shop {verb}. What is the stock of those"
    " that have no count here either?"
)
CHOICES = {
    "zero": "Out of stock until you import counts, such as Shopify's inventory export",
    "unlimited": "Unlimited: agents can buy more than you have",
}


@dataclass(slots=True, kw_only=True)
class MissingCounts:
    """`rows` have no count. `is_tracked` is whether the file says that the shop counts any of them.

    With `has_inventory_export`, a later file can list counts that do not limit the shop's sales.
    """

    rows: set[int] = field(default_factory=set)
    is_tracked: bool = False
    has_inventory_export: bool = False
    last_answer: str = ""  # applies only if `is_tracked`, or it could sell out untracked products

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
        if not is_missing or values.get("stock", stored.get("stock")) is not None:
            return
        if values.get("is_active", stored.get("is_active", True)):
            text = QUESTION.format(verb="counts" if self.is_tracked else "may count")
            default = self.last_answer if self.is_tracked else "unlimited"
            answer = questions.ask(
                "stock",
                text,
                CHOICES,
                default=default,
                fallback="unlimited",
                is_remembered=self.is_tracked,
            )
            if answer == "zero":
                values["stock"] = 0
                notes.add("Products that are out of stock until you import their counts", number)
            else:
                notes.add("Products that are unlimited until you import their counts", number)
