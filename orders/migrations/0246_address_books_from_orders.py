"""Store the address book of each buyer who has only paid under 0.4.0, which kept none.

0.6.0 stores a book before it changes one, so an existing book is never replaced. Each batch is its
own transaction.
"""

from __future__ import annotations

import unicodedata
from collections import defaultdict
from datetime import datetime
from typing import Any

from django.db import migrations

# Not a copy: the revocation log names an address by the id that the model gives it.
from orders.models.address_books import entry_id

BATCH_SIZE = 200
CONNECTIONS = "@buyers"

Address = dict[str, str]


def _fold(text: str) -> str:
    letters = unicodedata.normalize("NFKD", text.replace("&", "and")).casefold()
    return "".join(filter(str.isalnum, letters)).replace("\N{LATIN SMALL LETTER DOTLESS I}", "i")


def _add_charge(book: Any, charge: Any) -> None:
    connection_id = charge.actor.removeprefix("agent:").removesuffix(CONNECTIONS)
    if charge.actor == f"agent:{connection_id}{CONNECTIONS}":
        book.shared_with = sorted({*book.shared_with, connection_id})
    checkout = charge.checkout
    address, name = checkout.shipping_address, checkout.buyer.get("name")
    is_as_paid = charge.handler_request.get("checkout_version", 0) == checkout.version
    if not (address and address.get("line1") != "[erased]" and is_as_paid):
        return
    is_gift = name and _fold(name) not in _fold(address.get("name") or name)
    address = ({"name": name} if name else {}) | address
    address_id = entry_id(book.entries, address)
    if address_id != book.default_id:
        # An address is the default for as long as the buyer has had no other.
        book.default_id = "" if is_gift or book.entries or book.removed else address_id
    elif book.entries[address_id]["address"].get("name") not in (None, address.get("name")):
        return  # a gift for another person at the default address
    book.entries[address_id] = {"address": address}


def _correct(book: Any, old: Address | None, new: Address | None, at: datetime) -> None:
    address_id = entry_id(book.entries, old)
    if not (old and (entry := book.entries.get(address_id))):
        return
    name = entry["address"].get("name")
    if not new or entry_id(book.entries, new) != address_id:
        del book.entries[address_id]
        book.removed[address_id] = at.timestamp()
        if book.default_id == address_id:
            book.default_id = ""
    elif old.get("name") in (None, name):
        entry["address"] = ({"name": name} if name else {}) | new


def _books(apps: Any, buyer_ids: list[str]) -> list[Any]:
    """Replay the payments that buyers made while signed in, and the merchant's corrections."""
    connections = apps.get_model("orders", "Connection").objects.filter(buyer__in=buyer_ids)
    buyers = {
        f"agent:{connection_id}{CONNECTIONS}": buyer_id
        for connection_id, buyer_id in connections.values_list("id", "buyer")
    }
    orders = apps.get_model("orders", "Order").objects.filter(
        actor__in=buyers,
        actor__endswith=CONNECTIONS,  # selects the partial index
    )
    charges = apps.get_model("orders", "Operation").objects.filter(
        order__in=orders, status="succeeded", handler_request__signed_in=True
    )
    corrections = apps.get_model("orders", "ShippingCorrection").objects.filter(
        order__in=orders, corrected__has_key="shipping_address"
    )
    rows = [*charges.select_related("checkout", "order"), *corrections.select_related("order")]
    books: dict[str, Any] = defaultdict(apps.get_model("orders", "AddressBook"))
    for row in sorted(rows, key=lambda row: row.created_at):
        buyer_id = buyers[row.order.actor]
        book = books[buyer_id]
        book.buyer_id = buyer_id
        if isinstance(row, charges.model):
            _add_charge(book, row)
        else:
            old, new = row.previous["shipping_address"], row.corrected["shipping_address"]
            _correct(book, old, new, row.created_at)
    return list(books.values())


def store_books(apps: Any, schema_editor: Any) -> None:
    books = apps.get_model("orders", "AddressBook").objects
    buyers = apps.get_model("orders", "Buyer").objects.filter(address_book=None).order_by("id")
    last = ""
    while batch := list(buyers.filter(id__gt=last).values_list("id", flat=True)[:BATCH_SIZE]):
        books.bulk_create(_books(apps, batch), ignore_conflicts=True)
        last = batch[-1]


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0245_missed_syncs")]
    operations = [migrations.RunPython(store_books, migrations.RunPython.noop)]
