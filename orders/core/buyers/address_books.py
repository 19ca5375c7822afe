"""Keep a buyer's address book in sync with their payments and the merchant's corrections."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from datetime import datetime

from django.db import transaction

from orders.base.actor_names import connection_id_of
from orders.base.erased import is_known_address
from orders.base.geography.countries import fold
from orders.base.geography.places import is_reformatted
from orders.core.buyers.connection_buyers import buyer_id_of
from orders.core.rules.address_request_rules import recipient_of
from orders.models import AddressBook, Buyer, Operation, Order, OrderRequest


def read_book(buyer_id: str) -> AddressBook:
    """Return the buyer's book without writing. It may not be stored yet."""
    return AddressBook.objects.filter(buyer=buyer_id).first() or AddressBook(buyer_id=buyer_id)


@contextmanager
def changing_book(buyer_id: str) -> Iterator[AddressBook]:
    """Lock the book in the caller's transaction, after any purchase, and then save it."""
    AddressBook.objects.bulk_create([AddressBook(buyer_id=buyer_id)], ignore_conflicts=True)
    book = AddressBook.objects.select_for_update(no_key=True).get(buyer=buyer_id)
    yield book
    book.save()


def approve_paid_address(charge: Operation) -> None:
    """Add a successful charge's address if its buyer was signed in. Otherwise, make no query."""
    # `account` alone can be a session that only returned from a redirect that an agent began.
    was_on_page = charge.handler_request.keys() & {"signed_in", "default_address"}
    if was_on_page and (buyer_id := _signed_in_payer(charge)):
        with changing_book(buyer_id) as book:
            # Read under the book's lock, which an erasure takes too.
            if Buyer.objects.get(id=buyer_id).email:
                _add_charge(book, charge)


def correct_address(order: Order, address: dict[str, str] | None, *, now: datetime) -> None:
    """Stop using the locked order's address, which the merchant is about to replace."""
    for buyer_id in buyers_of(order):
        with changing_book(buyer_id) as book:
            book.correct(order.shipping_address, address, at=now)


def redirect_address(request: OrderRequest, *, now: datetime) -> None:
    """Apply a request to send its locked order elsewhere, before the order's address changes.

    An unknown address can mean a move or a typing error, so budgets stop using the old one. The
    default survives a gift to another person, and a change for this order only.
    """
    order, address = request.order, request.shipping_address or {}
    is_merchants = request.requested_by.startswith("merchant:")
    is_confirmed = request.confirmed_at != request.created_at or not is_merchants
    for buyer_id in (buyers := buyers_of(order)):
        with changing_book(buyer_id) as book:
            old_id = book.id_of(order.shipping_address)
            if book.id_of(address) in book.entries:
                continue
            # With two buyers, it is not known which of them confirmed.
            if not (is_confirmed and old_id == book.default_id and len(buyers) == 1):
                book.remove(old_id, at=now)
            elif is_move(request):
                book.remove(old_id, at=now)
                book.approve(address, is_default=True, at=now)


def is_move(request: OrderRequest) -> bool:
    """Whether the address becomes the default, once the buyer and the merchant have agreed."""
    order, address = request.order, request.shipping_address
    if not (book := book_of_default(order)) or book.id_of(address) in book.entries:
        return False
    resident = recipient_of(order, book.entries[book.default_id]["address"])
    is_kept = book.chosen_at and book.chosen_at >= request.created_at
    return recipient_of(order, address) == resident and not is_kept


def book_of_default(order: Order) -> AddressBook | None:
    """Return the book of the order's only buyer, if the order goes to their default address."""
    books = list(map(read_book, buyers_of(order)))
    is_default = len(books) == 1 and books[0].id_of(order.shipping_address) == books[0].default_id
    return books[0] if is_default else None


def keep_default(order: Order, *, now: datetime) -> None:
    """Choose the default again, so that a pending request changes only this order."""
    if current := book_of_default(order):
        with transaction.atomic(), changing_book(current.buyer_id) as book:
            book.choose(book.default_id, at=now)


def sync_stored_address(order: Order, stored: dict[str, str], *, now: datetime) -> None:
    """Stop using the locked order's address if the store's staff have replaced it."""
    address = order.shipping_address
    if not (address and stored.get("line1")) or is_reformatted(address, stored):
        return
    if is_reformatted(order.checkout.shipping_address or {}, stored):
        return  # the store lacks a correction that was made in Sarvex
    for buyer_id in buyers_of(order):
        with changing_book(buyer_id) as book:
            address_id = book.id_of(address)
            # Every sync sees the change, and the buyer may have approved the address again.
            if book.removed.get(address_id, 0) < order.created_at.timestamp():
                book.remove(address_id, at=now)


def buyers_of(order: Order, charges: Iterable[Operation] | None = None) -> list[str]:
    """Return the buyers whose assistant placed the order, or who paid for it while signed in."""
    if charges is None:
        charges = order.operations.filter(type=Operation.Type.CHARGE)
    return sorted({buyer_id_of(order.actor), *map(_signed_in_payer, charges)} - {""})


def _signed_in_payer(charge: Operation) -> str:
    request = charge.handler_request
    return request.get("account") or (buyer_id_of(charge.actor) if request.get("signed_in") else "")


def _add_charge(book: AddressBook, charge: Operation) -> None:
    checkout, request = charge.purchase, charge.handler_request
    if request.get("signed_in") and (connection_id := connection_id_of(charge.actor)):
        book.shared_with = sorted({*book.shared_with, connection_id})
    address, name = checkout.shipping_address, checkout.buyer.get("name")
    # A checkout that was reopened can have been changed since.
    is_as_paid = request.get("checkout_version", 0) == checkout.version
    if address and is_known_address(address) and is_as_paid:
        is_gift = name and fold(name) not in fold(address.get("name") or name)
        book.approve(
            ({"name": name} if name else {}) | address,
            is_default=request.get("default_address", False if is_gift else None),
            at=charge.created_at,
        )
