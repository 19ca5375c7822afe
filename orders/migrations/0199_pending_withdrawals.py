"""Let withdrawals be pending beside other requests."""

from django.db import migrations, models

OLD, NEW = "one_pending_request_per_type", "one_pending_ordinary_request_per_type"
# The newest request of each type stays.
DECLINE_OTHERS = """
UPDATE orders_orderrequest request
SET status = 'declined', decided_by = 'system:downgrade', decided_at = now()
WHERE status = 'pending' AND EXISTS (
    SELECT FROM orders_orderrequest
    WHERE order_id = request.order_id AND status = 'pending' AND type = request.type
        AND id > request.id
)
"""


def swap(old: str, new: str, condition: str) -> list[str]:
    columns = "orders_orderrequest (order_id, type)"
    return [
        f"DROP INDEX CONCURRENTLY IF EXISTS {new}",
        f"CREATE UNIQUE INDEX CONCURRENTLY {new} ON {columns} WHERE {condition}",
        f"DROP INDEX CONCURRENTLY IF EXISTS {old}",
    ]


class Migration(migrations.Migration):
    atomic = False

    dependencies = [("orders", "0198_withdrawals")]

    operations = [
        migrations.RunSQL(
            swap(OLD, NEW, "status = 'pending' AND withdrawal IS NULL"),
            [DECLINE_OTHERS, *swap(NEW, OLD, "status = 'pending'")],
            state_operations=[
                migrations.RemoveConstraint("orderrequest", OLD),
                migrations.AddConstraint(
                    "orderrequest",
                    models.UniqueConstraint(
                        fields=("order", "type"),
                        condition=models.Q(status="pending", withdrawal__isnull=True),
                        name=NEW,
                    ),
                ),
            ],
        )
    ]
