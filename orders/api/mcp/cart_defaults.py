"""Fill in a connected assistant's new checkout from its buyer's account."""

from __future__ import annotations

from functools import cache
from typing import Any

import orjson
from django.db.models import JSONField, Value
from django.db.models.fields.json import KeyTextTransform
from django.db.models.functions import Cast

from orders.checkouts.saved_payment import approved_addresses
from orders.core import access
from orders.core.compiled import Statement, all_rows, first_row
from orders.models import Connection

NOTICES = {
    "buyer": "the email of the buyer's account",
    "shipping_address": "the buyer's last approved address",
    "shipping_option": "the shipping option that the buyer chose for that address",
}


def defaults_for(connection_id: str, fields: dict[str, Any]) -> dict[str, Any]:
    """Return values for the email, address and shipping option that `fields` lacks."""
    connection = Connection(id=connection_id)
    defaults: dict[str, Any] = {}
    if "email" not in (buyer := fields.get("buyer", {})):
        defaults["buyer"] = buyer | {"email": account_email(connection_id)}
    if "shipping_address" not in fields and (addresses := approved_addresses(connection)):
        defaults["shipping_address"] = addresses[0]
        if "shipping_option" not in fields and (option := _last_option(connection, addresses[0])):
            defaults["shipping_option"] = option
    return defaults


def account_email(connection_id: str) -> str:
    [(email,)] = all_rows(_email_statement(), {":connection": connection_id})
    return str(email)


def defaults_notice(defaults: dict[str, Any], checkout: dict[str, Any]) -> str:
    """Name the defaults that the checkout has. A replayed one may have been made without them."""
    used = [NOTICES[name] for name, value in defaults.items() if checkout[name] == value]
    if not used:
        return ""
    return f"Filled in for you: {'; '.join(used)}. To change them, call update_checkout."


def _last_option(connection: Connection, address: dict[str, str]) -> str:
    values = {":actor": connection.actor, ":address": orjson.dumps(address).decode()}
    (option,) = first_row(_option_statement(), values) or (None,)
    return option or ""


@cache
def _email_statement() -> Statement:
    emails = Connection.objects.filter(id=":connection").values_list("buyer__email")
    return emails.query.sql_with_params()


@cache
def _option_statement() -> Statement:
    paid_by_buyer = access.orders_of_connection(":actor").filter(
        mandate=None, checkout__shipping_address=Cast(Value(":address"), JSONField())
    )
    options = paid_by_buyer.values_list(KeyTextTransform("shipping_option", "checkout__pricing"))
    return options.order_by("-created_at")[:1].query.sql_with_params()
