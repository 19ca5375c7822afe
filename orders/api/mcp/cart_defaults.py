"""Fill in a connected assistant's new checkout from its buyer's account."""

from __future__ import annotations

from typing import Any, NamedTuple

import orjson
from django.db.models import Exists, OuterRef, QuerySet

from orders.base.geography.addresses import PLACE_FIELDS
from orders.base.geography.places import abbreviated
from orders.models import Connection, Consent
from orders.models.address_books import entry_id
from orders.models.compiled import all_rows

NOTICES = {
    "buyer": "the email of the buyer's account",
    "shipping_address": "the buyer's default address",
}


class Account(NamedTuple):
    email: str
    entries: dict[str, Any]  # the addresses that the assistant may see
    default_id: str


def defaults_for(account: Account, fields: dict[str, Any]) -> dict[str, Any]:
    """Return values for the email and address that `fields` lacks."""
    email, entries, default_id = account
    defaults: dict[str, Any] = {}
    if "email" not in (buyer := fields.get("buyer", {})):
        defaults["buyer"] = buyer | {"email": email}
    if "shipping_address" not in fields and default_id in entries:
        defaults["shipping_address"] = entries[default_id]["address"]
    return defaults


def with_approved_spelling(account: Account, fields: dict[str, Any]) -> dict[str, Any]:
    """Replace an abbreviation of an approved address with its stored form. The recipient stays."""
    address, entries = fields.get("shipping_address"), account.entries
    if address and entry_id(entries, address) not in entries:
        for stored in (entry["address"] for entry in entries.values()):
            if abbreviated(stored) == abbreviated(address):
                place = {name: stored[name] for name in stored if name in PLACE_FIELDS}
                recipient = {name: address[name] for name in address if name not in PLACE_FIELDS}
                return fields | {"shipping_address": recipient | place}
    return fields


def account_email(connection_id: str) -> str:
    return read_account(connection_id).email


def defaults_notice(defaults: dict[str, Any], checkout: dict[str, Any]) -> str:
    """Name the defaults that the checkout has. A replayed one may have been made without them."""
    used = [NOTICES[name] for name, value in defaults.items() if checkout[name] == value]
    notice = f"Filled in for you: {'; '.join(used)}. The buyer can name others."
    notices = [notice] if used else []
    if len(checkout.get("shipping_options", ())) > 1:
        notices.append("Tell the buyer which of `shipping_options` the order has.")
    return " ".join(notices)


def read_account(connection_id: str) -> Account:
    [row] = all_rows(_account_query, connection=connection_id)
    email, entries, default_id, shared_with, has_budget = row
    if entries is None:
        return Account(email, {}, "")
    is_shared = has_budget or connection_id in orjson.loads(shared_with)
    return Account(email, orjson.loads(entries) if is_shared else {}, default_id)


def _account_query() -> QuerySet[Any, Any]:
    book = (f"buyer__address_book__{name}" for name in ("entries", "default_id", "shared_with"))
    active = Consent.objects.filter(connection=OuterRef("id"), mandate__isnull=False, ended_at=None)
    rows = Connection.objects.filter(id=":connection")
    return rows.values_list("buyer__email", *book, Exists(active))
