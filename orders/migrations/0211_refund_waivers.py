"""Store waived refunds."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0210_small_refund_requests")]

    operations = [
        migrations.CreateModel(
            name="RefundWaiver",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("amount", models.PositiveBigIntegerField()),
                ("order_was_refunded", models.BooleanField()),
                ("created_at", models.DateTimeField()),
                (
                    "order",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=models.PROTECT,
                        related_name="refund_waivers",
                        to="orders.order",
                    ),
                ),
            ],
            options={
                "indexes": [models.Index(fields=["order"], name="refund_waivers_of_an_order")]
            },
        )
    ]
