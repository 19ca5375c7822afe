"""Let reports and lists distinguish test payments from live ones."""

from django.contrib.postgres.operations import AddIndexConcurrently, RemoveIndexConcurrently
from django.db import migrations, models


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0133_index_payout_references")]
    operations = [
        migrations.AddField("balancetransaction", "livemode", models.BooleanField(null=True)),
        migrations.AddField(
            "dailyrollup", "excludes_tests", models.BooleanField(db_default=False, default=False)
        ),
        *(
            migrations.AddField("attemptrollup", name, models.IntegerField(db_default=0, default=0))
            for name in ("test_succeeded", "test_declined", "test_retries")
        ),
        AddIndexConcurrently(
            "order",
            models.Index(
                fields=["merchant", "-created_at", "-id"],
                condition=models.Q(livemode=False),
                name="test_orders_by_time",
            ),
        ),
        AddIndexConcurrently(
            "order",
            models.Index(
                fields=["merchant", "created_at"],
                include=["currency", "payment_handler", "amount_total", "livemode"],
                condition=models.Q(payment_status="authorized"),
                name="authorised_amounts_and_modes",
            ),
        ),
        RemoveIndexConcurrently("order", "authorised_amounts"),
    ]
