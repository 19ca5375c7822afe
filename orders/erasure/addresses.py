"""Erase addresses from buyers' address books."""

from __future__ import annotations

from collections import defaultdict

from orders.core.buyers.address_books import buyers_of, changing_book
from orders.erasure.accounts import Accounts
from orders.erasure.purchases import Purchases
from orders.models.address_books import address_id_of


def erase_addresses(accounts: Accounts, purchases: Purchases) -> int:
    """Empty the accounts' books, take the orders' addresses out of any other, and count them.

    Call this while the purchases still have their addresses.
    """
    count, erased = 0, {buyer.id for buyer in accounts.buyers}
    for buyer in accounts.buyers:
        with changing_book(buyer.id) as book:
            count += len(book.entries)
            book.entries, book.removed, book.default_id = {}, {}, ""
    charges, orders_of = purchases.charges_by("order_id"), defaultdict(list)
    for order in purchases.orders:
        for buyer_id in buyers_of(order, charges[order.id]):
            orders_of[buyer_id].append(order)
    for buyer_id in sorted(orders_of.keys() - erased):
        with changing_book(buyer_id) as book:
            for order in orders_of[buyer_id]:
                count += book.erase(book.id_of(order.shipping_address))
                for address in (order.shipping_address, order.checkout.shipping_address):
                    book.removed.pop(address_id_of(address), None)
    return count
