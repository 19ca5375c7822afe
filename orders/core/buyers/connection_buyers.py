"""Find the buyer for whom a connected assistant acts."""

from __future__ import annotations

from functools import lru_cache

from orders.base.actor_names import connection_id_of
from orders.models import Connection


def buyer_id_of(actor: str) -> str:
    """Return the id of a connected assistant's buyer, or "" for any other actor."""
    connection_id = connection_id_of(actor)
    try:
        return connection_id and _buyer_id(connection_id)
    except Connection.DoesNotExist:  # lost in a restore
        return ""


def buyer_locale_of(actor: str) -> str:
    """Return the remembered locale of a connected assistant's buyer, or ""."""
    if not (connection_id := connection_id_of(actor)):
        return ""
    connections = Connection.objects.filter(id=connection_id)
    return connections.values_list("buyer__locale", flat=True).first() or ""


@lru_cache(maxsize=10_000)
def _buyer_id(connection_id: str) -> str:
    """A connection never changes its buyer."""
    return Connection.objects.values_list("buyer_id", flat=True).get(id=connection_id)
