"""Find the purchases that a cart may repeat: paid recently, or without an outcome at any age.

The query is the database function `similar_purchases`, so that a guarded statement can run it too.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, NamedTuple

import orjson

from idempotency.guarded import Check
from idempotency.statements import call
from orders.core.rules.repeat_rules import item_id, items_of
from orders.models import CheckoutSession


class Candidate(NamedTuple):
    checkout_id: str
    order_id: str | None  # empty while the outcome is unknown
    actor: str
    is_from_budget: bool
    placed_at: datetime

    @property
    def is_moved(self) -> bool:
        """Whether this is a cart whose items went to a guest cart, which may have been paid."""
        return self.order_id is None


@dataclass(frozen=True, slots=True, kw_only=True)
class Search:
    """The ways in which a cart's buyer is known. A purchase needs to match only one."""

    checkout: CheckoutSession
    actor: str
    since: datetime
    account_id: str = ""
    checkout_ids: Sequence[str] = ()
    email: str = ""  # among the actor's purchases
    is_anonymous: bool = False  # the actor's carts that had the same details, and no email
    # Also find the actor's purchases to the cart's street, unless they contradict these details.
    buyer_at_street: dict[str, Any] | None = None
    any_item: bool = False
    rejects_repeats: bool = False  # otherwise, only the email's newest orders are read

    def read(self, *, lock: bool) -> list[Candidate]:
        """Return the latest first. With `lock`, the buyer's other payments wait for the commit."""
        rows = orjson.loads(call("similar_purchases", [self._argument(lock=lock)]) or "[]")
        return [Candidate._make([*row, datetime.fromisoformat(at)]) for *row, at in rows]

    def require_none(self) -> bool:
        """Make the guarded statement, if there is one, lock the buyer and find nothing."""
        return Check("has_no_similar_purchases", self._argument(lock=True)).defer()

    def _argument(self, *, lock: bool) -> str:
        checkout = self.checkout
        fields = {
            item_id(line): "sku" if line.get("sku") else "name" for line in checkout.line_items
        }
        quantities = items_of(checkout.line_items)
        search: dict[str, Any] = {
            "merchant": checkout.merchant_id,
            "checkout": checkout.id,
            "agent": self.actor,
            "since": self.since,
            "account": self.account_id,
            "carts": self.checkout_ids,
            "email": self.email,
            "anonymous": self.is_anonymous and [checkout.buyer, bool(checkout.shipping_address)],
            "items": [
                {fields[item]: item, "quantity": quantities[item]} for item in sorted(fields)
            ],
            "any_item": self.any_item,
            "exhaustive": self.rejects_repeats,
            "lock": lock,
        }
        if self.buyer_at_street is not None and checkout.shipping_address:
            search["address"] = checkout.shipping_address | {"buyer": self.buyer_at_street}
        return orjson.dumps({name: value for name, value in search.items() if value}).decode()
