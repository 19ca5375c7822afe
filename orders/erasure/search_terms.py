"""Erase the buyer from the search vectors and from the dictionary of names."""

from __future__ import annotations

from collections.abc import Iterable

from idempotency.statements import fetch_all
from orders.erasure.purchases import Purchases
from orders.models import CheckoutSession, NameWord, Operation, Order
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
    charges = [row for row in purchases.operations if row.type == Operation.Type.CHARGE]
    charge_of = {charge.order_id: charge for charge in charges}
    for order in purchases.orders:
        terms = order_search(order, charge_of.get(order.id))
        Order.objects.filter(id=order.id).update(search=terms)
    for checkout in purchases.checkouts:
        if checkout.search is not None:
            attempts = [charge for charge in charges if charge.checkout_id == checkout.id]
            terms = " ".join(checkout_search(checkout, charge) for charge in [None, *attempts])
            CheckoutSession.objects.filter(id=checkout.id).update(search=terms)


def delete_unused_names(texts: Iterable[str]) -> int:
    """Delete these texts' words from the dictionary, unless another purchase has them."""
    words = sorted({word for text in texts for word in names_in(text)})
    unused = [word for (word,) in fetch_all(_UNUSED, [words])]
    return NameWord.objects.filter(word__in=unused).delete()[0]
