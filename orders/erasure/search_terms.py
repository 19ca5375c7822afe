"""Erase the buyer from the search vectors and from the dictionary of names."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from idempotency.statements import fetch_all
from orders.erasure.purchases import Purchases
from orders.models import CheckoutSession, NameWord, Order
from orders.search.searchable_fields import checkout_search, order_search
from orders.search_words import names_in

# For EXISTS, PostgreSQL would expect an early match and scan the table instead of the index.
_UNUSED = """
SELECT word FROM orders_nameword, CAST(quote_literal(word) AS tsquery) AS term WHERE word = ANY(%s)
    AND (SELECT count(*) FROM orders_order WHERE search @@ term) = 0
    AND (SELECT count(*) FROM orders_checkoutsession WHERE search @@ term) = 0
"""


def terms_builder(purchases: Purchases) -> Callable[[Order | CheckoutSession], str | None]:
    """Return a function for the terms of an erased row. The row's lock keeps indexers away."""
    of_order, of_checkout = purchases.charges_by("order_id"), purchases.charges_by("checkout_id")

    def terms_for(row: Order | CheckoutSession) -> str | None:
        if isinstance(row, Order):
            return order_search(row, next(reversed(of_order[row.id]), None))
        if row.search is None:
            return None
        return " ".join(checkout_search(row, charge) for charge in [None, *of_checkout[row.id]])

    return terms_for


def delete_unused_names(texts: Iterable[str]) -> int:
    """Delete these texts' words from the dictionary, unless another purchase has them."""
    words = sorted({word for text in texts for word in names_in(text)})
    unused = [word for (word,) in fetch_all(_UNUSED, [words])]
    return NameWord.objects.filter(word__in=unused).delete()[0]
