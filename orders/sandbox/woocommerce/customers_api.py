"""`wc/v3/customers`, with only the fields that identify an account."""

from __future__ import annotations

from . import addresses
from .shop import Shop
from .wire import Params, Reply, invalid_param


def list_customers(shop: Shop, params: Params) -> Reply:
    email, ids = params.text("email").lower(), params.strings("include")
    if email and not addresses.EMAIL.fullmatch(email):
        raise invalid_param("email", "Invalid email address.", "rest_invalid_email")
    customers = [
        customer
        for customer in shop.all("customers")
        if params.text("role", "customer") in ("all", customer["role"])
        and email in ("", customer["email"].lower())
        and (not ids or str(customer["id"]) in ids)
    ]
    return Reply(customers)
