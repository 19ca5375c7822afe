"""Erase addresses from buyers' address books."""

from __future__ import annotations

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
    for order in purchases.orders:
        for buyer_id in sorted(set(buyers_of(order)) - erased):
            with changing_book(buyer_id) as book:
                count += book.erase(book.id_of(order.shipping_address))
                for address in (order.shipping_address, order.checkout.shipping_address):
                    book.removed.pop(address_id_of(address), None)
    return count
