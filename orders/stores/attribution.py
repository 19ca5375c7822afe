"""Identify the assistant and the buyer of an order that is about to be created in a store."""

from __future__ import annotations

from dataclasses import replace

from orders.base.actor_names import connection_id_of, is_guest
from orders.core.buyers.address_books import buyers_of
from orders.models import Buyer, Connection, Order
from orders.stores.records import OrderSnapshot


def with_attribution(snapshot: OrderSnapshot, order: Order) -> OrderSnapshot:
    """An assistant can name any email, so only that of the signed-in buyer counts as verified."""
    email = snapshot.buyer.get("email", "").lower()
    is_verified = (
        bool(email) and Buyer.objects.filter(id__in=buyers_of(order), email=email).exists()
    )
    return replace(snapshot, assistant=_assistant(order.actor), is_email_verified=is_verified)


def _assistant(actor: str) -> str:
    if is_guest(actor):
        return "Guest assistant"
    if connection_id := connection_id_of(actor):
        # The client chooses its own name, so the host goes with it. A restore can lose the row.
        names = Connection.objects.filter(id=connection_id).values_list(
            "client_name", "client_host"
        )
        return " at ".join(filter(None, names.first() or ()))
    role, _, name = actor.partition(":")
    return name if role == "agent" and name != "default" else ""
