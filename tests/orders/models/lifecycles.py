"""The state machines of orders, operations and checkouts, and violations of their triggers."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from orders.models import CheckoutSession, Operation, Order
from tests.audit.rules import Violation, sql
from tests.orders.models.rows import (
    STATUS_PATHS,
    Row,
    a_checkout,
    a_merchant,
    advance_to,
    an_operation,
    an_order,
    move,
)

ORDERS = "orders_move_forward_only"
OPERATIONS = "operations_move_forward_only"
CHECKOUTS = "checkouts_move_forward_only"

Edge = tuple[str, str]

EDGES: dict[str, set[Edge]] = {
    ORDERS: {
        ("created", "confirmed"),
        ("created", "cancelled"),
        ("created", "refunded"),
        ("confirmed", "shipped"),
        ("confirmed", "refunded"),
    },
    OPERATIONS: {
        ("accepted", "submitting"),
        ("accepted", "cancelled"),
        ("submitting", "succeeded"),
        ("submitting", "failed"),
        ("submitting", "indeterminate"),
        ("indeterminate", "succeeded"),
        ("indeterminate", "failed"),
    },
    CHECKOUTS: {
        ("open", "completing"),
        ("open", "canceled"),
        ("open", "expired"),
        ("completing", "completed"),
        ("completing", "open"),
        ("completed", "open"),
    },
}
# An order is inserted after its payment succeeds. A synchronous operation starts as submitting.
INITIAL_STATUSES = {
    ORDERS: {"created", "confirmed"},
    OPERATIONS: {"accepted", "submitting"},
    CHECKOUTS: {"open"},
}
FACTORIES: dict[str, Callable[..., Row]] = {
    ORDERS: an_order,
    OPERATIONS: an_operation,
    CHECKOUTS: a_checkout,
}
STATUSES = {
    ORDERS: list(STATUS_PATHS[Order]),
    OPERATIONS: list(STATUS_PATHS[Operation]),
    CHECKOUTS: list(STATUS_PATHS[CheckoutSession]),
}
IMMUTABLE_COLUMNS: dict[str, dict[str, Any]] = {
    ORDERS: {
        "merchant_id": None,
        "checkout_id": None,
        "idempotency_key": "another",
        "generation": 1,
        "currency": "eur",
        "amount_total": 3501,
    },
    OPERATIONS: {
        "merchant_id": None,
        "checkout_id": None,
        "type": "refund",
        "handler": "another",
        "handler_key": "another",
        "amount": 3501,
        "currency": "eur",
    },
    CHECKOUTS: {"merchant_id": None, "currency": "eur", "line_items": '[{"sku": "another"}]'},
}
RELATED_FACTORIES: dict[str, Callable[[], Row | Any]] = {
    "merchant_id": a_merchant,
    "checkout_id": a_checkout,
}


def required_timestamps(rule: str, status: str) -> dict[str, Any]:
    """Return the timestamps that other constraints require for this status."""
    if rule != OPERATIONS:
        return {}
    row = advance_to(an_operation(), status)
    return {name: getattr(row, name) for name in ("submitted_at", "settled_at", "next_look_at")}


def transition(rule: str, old: str, new: str) -> None:
    """Move a new row to `old` through allowed transitions, then set its status to `new`."""
    move(advance_to(FACTORIES[rule](), old), new)


def insert_with_status(rule: str, status: str) -> None:
    FACTORIES[rule](status=status, **required_timestamps(rule, status))


def change(rule: str, column: str, value: Any) -> None:
    """Update an immutable column with raw SQL."""
    row = an_operation(order=an_order()) if column == "type" else FACTORIES[rule]()
    new = RELATED_FACTORIES[column]().pk if value is None else value
    table, key = row._meta.db_table, row._meta.pk.column
    sql(f"UPDATE {table} SET {column} = %s WHERE {key} = %s", new, row.pk)  # noqa: S608


def change_price() -> None:
    """Change a checkout's total and subtotal together, so that the sum constraint still holds."""
    sql(
        "UPDATE orders_checkoutsession SET amount_subtotal = 1, amount_total = 1 WHERE id = %s",
        a_checkout().pk,
    )


def delete(rule: str, status: str) -> None:
    """Delete a row with raw SQL."""
    row = advance_to(FACTORIES[rule](), status)
    table, key = row._meta.db_table, row._meta.pk.column
    sql(f"DELETE FROM {table} WHERE {key} = %s", row.pk)  # noqa: S608


PAIRS = [
    (rule, old, new)
    for rule, statuses in STATUSES.items()
    for old in statuses
    for new in statuses
    if old != new
]
FORBIDDEN = [
    *(
        Violation(rule, f"{old} to {new}", partial(transition, rule, old, new))
        for rule, old, new in PAIRS
        if (old, new) not in EDGES[rule]
    ),
    *(
        Violation(rule, f"inserting as {status}", partial(insert_with_status, rule, status))
        for rule, statuses in STATUSES.items()
        for status in statuses
        if status not in INITIAL_STATUSES[rule]
    ),
    *(
        Violation(rule, f"another {column}", partial(change, rule, column, value))
        for rule, columns in IMMUTABLE_COLUMNS.items()
        for column, value in columns.items()
    ),
    Violation(CHECKOUTS, "another price", change_price),
    *(
        Violation(rule, f"a deletion when {status}", partial(delete, rule, status))
        for rule, statuses in STATUSES.items()
        for status in statuses
    ),
]
