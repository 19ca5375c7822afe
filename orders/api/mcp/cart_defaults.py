"""Fill in a connected assistant's new checkout from its buyer's account."""

from __future__ import annotations

from typing import Any

import orjson
from django.db.models import Exists, OuterRef, QuerySet

from orders.api.mcp.budgets import BY_REASON
from orders.checkouts.saved_payment import NO_ADDRESS
from orders.core.address_books import create_book
from orders.models import Connection, Consent
from orders.models.compiled import all_rows

NOTICES = {
    "buyer": "the email of the buyer's account",
    "shipping_address": "the buyer's default address",
    "shipping_option": "the shipping option that the buyer chose for that address",
}


def defaults_for(connection_id: str, fields: dict[str, Any]) -> dict[str, Any]:
    """Return values for the email, address and shipping option that `fields` lacks."""
    email, entry = _read_account(connection_id)
    defaults: dict[str, Any] = {}
    if "email" not in (buyer := fields.get("buyer", {})):
        defaults["buyer"] = buyer | {"email": email}
    if "shipping_address" not in fields and entry:
        defaults["shipping_address"] = entry["address"]
        if "shipping_option" not in fields and entry["shipping_option"]:
            defaults["shipping_option"] = entry["shipping_option"]
    return defaults


def account_email(connection_id: str) -> str:
    return _read_account(connection_id)[0]


def defaults_notice(defaults: dict[str, Any], checkout: dict[str, Any]) -> str:
    """Name the defaults that the checkout has. A replayed one may have been made without them."""
    used = [NOTICES[name] for name, value in defaults.items() if checkout[name] == value]
    notice = f"Filled in for you: {'; '.join(used)}. To change them, call update_checkout."
    notices = [notice] if used else []
    is_needed = any(message["code"] == "address_required" for message in checkout["messages"])
    if is_needed and not checkout["shipping_address"]:
        notices.append(f"The order has no address. {BY_REASON[NO_ADDRESS]}")
    return " ".join(notices)


def _read_account(connection_id: str) -> tuple[str, dict[str, Any] | None]:
    """Return the buyer's email, and the address book's default if the assistant may see it."""
    [row] = all_rows(_account_query, connection=connection_id)
    buyer_id, email, entries, default_id, shared_with, has_budget = row
    if entries is None:
        create_book(buyer_id)
        return _read_account(connection_id)
    is_shared = has_budget or connection_id in orjson.loads(shared_with)
    return email, orjson.loads(entries).get(default_id) if is_shared else None


def _account_query() -> QuerySet[Any, Any]:
    book = (f"buyer__address_book__{name}" for name in ("entries", "default_id", "shared_with"))
    active = Consent.objects.filter(connection=OuterRef("id"), mandate__isnull=False, ended_at=None)
    rows = Connection.objects.filter(id=":connection")
    return rows.values_list("buyer", "buyer__email", *book, Exists(active))
