"""Drop redundant indexes, which only slow down writes.

Django adds a LIKE index to every text primary or foreign key, but no query searches these by
prefix. The other indexes cover a foreign key that already leads a composite index.
"""

from __future__ import annotations

from django.db import migrations, models

# Table, column and the suffix of Django's index name.
FOR_LIKE = [
    ("orders_apikey", "merchant_id", "f3db3a7e"),
    ("orders_checkoutsession", "id", "1a7308af"),
    ("orders_checkoutsession", "merchant_id", "96070925"),
    ("orders_externalmovement", "merchant_id", "a7adf7bd"),
    ("orders_externalmovement", "operation_id", "961d8032"),
    ("orders_externalmovement", "order_id", "0120daaa"),
    ("orders_member", "merchant_id", "510f79fa"),
    ("orders_merchant", "id", "781e4967"),
    ("orders_operation", "checkout_id", "c426ec0c"),
    ("orders_operation", "id", "ff06afa0"),
    ("orders_operation", "merchant_id", "0c6528b4"),
    ("orders_operation", "order_id", "2600a446"),
    ("orders_order", "checkout_id", "85d473d1"),
    ("orders_order", "merchant_id", "ab634f2d"),
    ("orders_order", "order_id", "03d11293"),
    ("orders_orphancharge", "merchant_id", "7f34e9be"),
    ("orders_orphancharge", "operation_id", "927ec54b"),
    ("orders_provideraccount", "credentials", "cab7ea47"),
    ("orders_providercomparison", "merchant_id", "8b2293b6"),
    ("orders_providerevent", "merchant_id", "14526195"),
    ("orders_refundrequest", "id", "60f4b9b1"),
    ("orders_refundrequest", "merchant_id", "c23f6047"),
    ("orders_refundrequest", "order_id", "395c6566"),
]
# Foreign keys that lead another index: model, field, target and related name.
ALONE = [
    ("checkoutsession", "merchant", "merchant", "checkouts", "96070925"),
    ("externalmovement", "order", "order", "external_movements", "0120daaa"),
    ("operation", "merchant", "merchant", "operations", "0c6528b4"),
    ("order", "merchant", "merchant", "orders", "ab634f2d"),
    ("orphancharge", "merchant", "merchant", "orphan_charges", "7f34e9be"),
    ("providercomparison", "merchant", "merchant", "comparisons", "8b2293b6"),
    ("providerevent", "merchant", "merchant", "events", "14526195"),
    ("refundrequest", "merchant", "merchant", "refund_requests", "c23f6047"),
]


def without(name: str, on: str) -> tuple[str, list[str]]:
    """Return a reversible operation that drops an index concurrently."""
    drop = f"DROP INDEX CONCURRENTLY IF EXISTS {name}"
    return drop, [drop, f"CREATE INDEX CONCURRENTLY {name} ON {on}"]


def without_like(table: str, column: str, ending: str) -> migrations.RunSQL:
    """Return the operation that drops a column's LIKE index."""
    name = f"{table}_{column}_{ending}_like"
    return migrations.RunSQL(*without(name, f"{table} ({column} varchar_pattern_ops)"))


def without_alone(
    model: str, field: str, target: str, related_name: str, ending: str
) -> migrations.RunSQL:
    """Return the operation that drops a foreign key's single-column index."""
    key = models.ForeignKey(
        f"orders.{target}", models.PROTECT, related_name=related_name, db_index=False
    )
    return migrations.RunSQL(
        *without(f"orders_{model}_{field}_id_{ending}", f"orders_{model} ({field}_id)"),
        state_operations=[migrations.AlterField(model, field, key)],
    )


class Migration(migrations.Migration):
    """The remaining indexes also serve the previous release."""

    atomic = False
    dependencies = [("orders", "0033_lost_orders_of_a_shop")]
    operations = [
        *(without_like(*index) for index in FOR_LIKE),
        *(without_alone(*index) for index in ALONE),
    ]
