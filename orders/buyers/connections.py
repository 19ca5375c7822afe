"""Connect an assistant to a buyer, and disconnect it."""

from __future__ import annotations

from datetime import datetime

from django.db import transaction

from audit.record import record
from orders.buyers.budgets import lock_connection, revoke_budgets
from orders.core.audit_entries import change_entry
from orders.core.revocation_log import Kind, log_revocation
from orders.models import Buyer, Connection


@transaction.atomic
def connect(
    buyer: Buyer, *, client_id: str, client_name: str, client_host: str, now: datetime
) -> Connection:
    """Return the buyer's live connection to this OAuth client, or else a new one."""
    connection, is_new = Connection.objects.get_or_create(
        buyer=buyer,
        client_id=client_id,
        revoked_at=None,
        defaults={"client_name": client_name, "client_host": client_host},
    )
    if is_new:
        _audit("connect_assistant", connection, actor=buyer.actor, now=now)
    return connection


@transaction.atomic
def disconnect(connection_id: str, *, actor: str, now: datetime) -> None:
    """End the connection permanently, with its tokens, budgets and saved methods."""
    connection = lock_connection(connection_id)
    if connection.revoked_at is None:
        connection.revoked_at = now
        connection.save(update_fields=["revoked_at"])
        _audit("disconnect_assistant", connection, actor=actor, now=now)
        merchant_id = connection.buyer.merchant_id
        log_revocation(Kind.DISCONNECT_ASSISTANT, merchant_id, connection=connection.id)
        revoke_budgets(connection, actor=actor, now=now)


def _audit(action: str, connection: Connection, *, actor: str, now: datetime) -> None:
    facts = {"agent": connection.agent, "client_host": connection.client_host}
    merchant_id = connection.buyer.merchant_id
    record([change_entry(action, actor=actor, now=now, facts=facts, merchant_id=merchant_id)])
