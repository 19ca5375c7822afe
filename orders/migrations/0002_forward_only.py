"""Enforce status transitions in the database, and prevent deletion of payment records.

Each trigger reports its rule in the error's constraint field, as a constraint would.
"""

from __future__ import annotations

from django.db import migrations

from orders.migrations._lifecycles import backward, forward

# Table, rule name, initial statuses, allowed transitions and immutable columns.
LIFECYCLES = [
    (
        "orders_order",
        "orders_move_forward_only",
        ["created", "confirmed"],
        [
            ("created", "confirmed"),
            ("created", "cancelled"),
            ("created", "refunded"),
            ("confirmed", "shipped"),
            ("confirmed", "refunded"),
        ],
        ["merchant_id", "checkout_id", "idempotency_key", "generation", "currency", "amount_total"],
    ),
    (
        "orders_operation",
        "operations_move_forward_only",
        ["accepted", "submitting"],
        [
            ("accepted", "submitting"),
            ("accepted", "cancelled"),
            ("submitting", "succeeded"),
            ("submitting", "failed"),
            ("submitting", "indeterminate"),
            ("indeterminate", "succeeded"),
            ("indeterminate", "failed"),
        ],
        [
            "merchant_id",
            "checkout_id",
            "type",
            "handler",
            "handler_key",
            "amount",
            "currency",
            "idempotency_key",
            "handler_request",
            "root_id",
            "record_id",
            "planned_order_id",
            "generation",
        ],
    ),
    (
        "orders_checkoutsession",
        "checkouts_move_forward_only",
        ["open"],
        [
            ("open", "completing"),
            ("open", "canceled"),
            ("open", "expired"),
            ("completing", "completed"),
            ("completing", "open"),
        ],
        ["merchant_id", "currency", "amount_total", "line_items", "capture"],
    ),
]


class Migration(migrations.Migration):
    dependencies = [("orders", "0001_initial")]
    operations = [
        migrations.RunSQL(forward(rule, table, first, edges, fixed), backward(rule, table))
        for table, rule, first, edges, fixed in LIFECYCLES
    ]
