"""Simulate the loss of recent commits, as after a restore or a failover."""

from __future__ import annotations

from datetime import timedelta
from io import StringIO
from typing import Any

from django.core.management import CommandError, call_command
from django.db import connection, transaction
from django.db.models import F
from django.utils import timezone

from orders.core.restore_pause import close_merchants
from orders.models import LostPeriod, Merchant
from tests.support.database.databases import switch_timeline
from tests.support.shops.shop import Reply, Shop, new_key

# A purchase's tables in deletion order, each with the condition that selects the checkout's rows.
PURCHASE = {
    "idempotency_outboxevent": """subject IN (
        SELECT id FROM orders_operation WHERE {of}
        UNION SELECT order_id FROM orders_order WHERE {of})""",
    "orders_externalmovement": "order_id IN (SELECT order_id FROM orders_order WHERE {of})",
    "orders_reservation": "operation_id IN (SELECT id FROM orders_operation WHERE {of})",
    "orders_operation": "{of}",
    "orders_order": "{of}",
    "idempotency_idempotencyrecord": "subject = %(checkout)s",
    "audit_mutationattempt": "checkout_session_id = %(checkout)s",
}
LOST_REFUNDS = """
UPDATE orders_order SET amount_refunded = 0, payment_status = 'captured', status = 'confirmed',
    item_refunds = NULL, event_sequence = 1
WHERE checkout_id = %(checkout)s"""


def lose_purchase(checkout_id: str) -> None:
    """Delete every completion attempt of a checkout, and reopen it."""
    _lose(
        checkout_id,
        {table: where.format(of="checkout_id = %(checkout)s") for table, where in PURCHASE.items()},
        "UPDATE orders_checkoutsession SET status = 'open' WHERE id = %(checkout)s",
    )


def lose_checkout(checkout_id: str) -> None:
    """Delete a checkout and its purchase."""
    conditions = {
        table: where.format(of="checkout_id = %(checkout)s") for table, where in PURCHASE.items()
    }
    _lose(checkout_id, {**conditions, "orders_checkoutsession": "id = %(checkout)s"}, "SELECT 1")


def lose_refunds(shop: Shop, order_id: str) -> None:
    """Delete every refund of an order."""
    checkout_id = shop.order(order_id)["checkout_session_id"]
    conditions = {
        "idempotency_outboxevent": f"subject = '{order_id}' AND sequence > 1",
        "orders_operation": "checkout_id = %(checkout)s AND type = 'refund'",
        "idempotency_idempotencyrecord": f"subject = '{order_id}'",
        "audit_mutationattempt": "checkout_session_id = %(checkout)s AND mutation_type = 'refund'",
    }
    _lose(checkout_id, conditions, LOST_REFUNDS)


def record_loss() -> None:
    """As in a shop that has reopened, finding one of the lost payments then pauses nothing."""
    LostPeriod.objects.create(since=timezone.now() - timedelta(hours=1), until=timezone.now())


def _lose(checkout_id: str, conditions: dict[str, str], change: str) -> None:
    """Delete rows with their protective triggers disabled, and switch to a new timeline."""
    record_loss()
    tables = [*PURCHASE, "orders_checkoutsession"]
    parameters = {"checkout": checkout_id}
    with transaction.atomic(), connection.cursor() as cursor:
        for table in tables:
            cursor.execute(f"ALTER TABLE {table} DISABLE TRIGGER USER")
        for table, where in conditions.items():
            cursor.execute(f"DELETE FROM {table} WHERE {where}", parameters)  # noqa: S608
        cursor.execute(change, parameters)
        cursor.execute("SET CONSTRAINTS ALL IMMEDIATE")
        for table in tables:
            cursor.execute(f"ALTER TABLE {table} ENABLE TRIGGER USER")
    switch_timeline()


def bought(shop: Shop, **changes: Any) -> tuple[str, str, dict[str, Any]]:
    """Complete a new checkout, and return its id, the idempotency key and the order."""
    checkout, key = shop.checkout(**changes), new_key()
    response = shop.complete(checkout, key)
    assert response.status == 200
    return checkout, key, response.json()


def purchase_of(response: Reply) -> tuple[str, str]:
    """Return the order id and payment reference of a successful response."""
    assert response.status == 200, response.content
    order = response.json()
    return order["order_id"], order["payment"]["reference"]


def after_restore(*arguments: str) -> tuple[str, str]:
    """Run the command without its wait for in-flight requests; return its output and error."""
    Merchant.objects.update(closed_at=F("closed_at") - timedelta(minutes=5))
    out, error = StringIO(), ""
    try:
        call_command("after_restore", *arguments, stdout=out)
    except CommandError as failure:
        error = str(failure)
    return out.getvalue(), error


def close_all() -> None:
    """Pause every merchant's payments, which is the first step of `after_restore`."""
    close_merchants(timezone.now() - timedelta(hours=1), actor="system:test", now=timezone.now())
