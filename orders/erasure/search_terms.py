"""Erase the buyer from the search vectors and from the dictionary of names."""

from __future__ import annotations

from collections.abc import Iterable

from idempotency.statements import fetch_all
from orders.erasure.purchases import Purchases, rewrite
from orders.models import CheckoutSession, NameWord, Order
from orders.search.searchable_fields import checkout_search, order_search
from orders.search_words import names_in

# For EXISTS, PostgreSQL would expect an early match and scan the table instead of the index.
_UNUSED = """
SELECT word FROM orders_nameword, CAST(quote_literal(word) AS tsquery) AS term WHERE word = ANY(%s)
    AND (SELECT count(*) FROM orders_order WHERE search @@ term) = 0
    AND (SELECT count(*) FROM orders_checkoutsession WHERE search @@ term) = 0
"""


def rebuild_search_vectors(purchases: Purchases) -> None:
    """Replace the terms with those of the erased rows. Their locks keep indexers away."""
    of_order, of_checkout = purchases.charges_by("order_id"), purchases.charges_by("checkout_id")

    def order_terms(order: Order) -> dict[str, str]:
        return {"search": order_search(order, next(reversed(of_order[order.id]), None))}

    def checkout_terms(checkout: CheckoutSession) -> dict[str, str]:
        attempts = [None, *of_checkout[checkout.id]]
        return {"search": " ".join(checkout_search(checkout, charge) for charge in attempts)}

    rewrite(purchases.orders, order_terms)
    rewrite([row for row in purchases.checkouts if row.search is not None], checkout_terms)


def delete_unused_names(texts: Iterable[str]) -> int:
    """Delete these texts' words from the dictionary, unless another purchase has them."""
    words = sorted({word for text in texts for word in names_in(text)})
    unused = [word for (word,) in fetch_all(_UNUSED, [words])]
    return NameWord.objects.filter(word__in=unused).delete()[0]
