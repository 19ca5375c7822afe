"""Let an order have one pending request of each type."""

from django.db import migrations, models

OLD, NEW = "one_pending_request_per_order", "one_pending_request_per_type"
PENDING = "WHERE status = 'pending'"
# Earlier releases have no address requests, and allow one pending request. A cancellation stays.
DECLINE_OTHERS = """
UPDATE orders_orderrequest request
SET status = 'declined', decided_by = 'system:downgrade', decided_at = now()
WHERE status = 'pending' AND (type = 'address' OR type = 'return' AND EXISTS (
    SELECT FROM orders_orderrequest
    WHERE order_id = request.order_id AND status = 'pending' AND type = 'cancel'
))
"""


def swap(old: str, new: str, columns: str) -> list[str]:
    return [
        f"DROP INDEX CONCURRENTLY IF EXISTS {new}",
        f"CREATE UNIQUE INDEX CONCURRENTLY {new} ON orders_orderrequest ({columns}) {PENDING}",
        f"DROP INDEX CONCURRENTLY IF EXISTS {old}",
    ]


class Migration(migrations.Migration):
    atomic = False

    dependencies = [("orders", "0160_request_steps")]

    operations = [
        migrations.RunSQL(
            swap(OLD, NEW, "order_id, type"),
            [DECLINE_OTHERS, *swap(NEW, OLD, "order_id")],
            state_operations=[
                migrations.RemoveConstraint("orderrequest", OLD),
                migrations.AddConstraint(
                    "orderrequest",
                    models.UniqueConstraint(
                        fields=("order", "type"), condition=models.Q(status="pending"), name=NEW
                    ),
                ),
            ],
        ),
    ]
