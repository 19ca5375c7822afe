"""Add the support refund limit and staff permissions."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    """Support refunds need approval until the merchant's limit is set."""

    dependencies = [("orders", "0011_merchant_time_zone")]
    operations = [
        migrations.AlterModelOptions(
            name="merchant",
            options={
                "permissions": [
                    ("export_lists", "Can take lists away as CSV"),
                    ("redeliver_events", "Can have events delivered again"),
                    ("set_refund_limit", "Can set what support may refund alone"),
                ]
            },
        ),
        migrations.AlterModelOptions(
            name="operation",
            options={
                "permissions": [
                    ("look_up_operation", "Can look operations up at the provider"),
                    ("cancel_operation", "Can cancel accepted operations"),
                    ("resolve_operation", "Can settle operations by hand"),
                ]
            },
        ),
        migrations.AlterModelOptions(
            name="order",
            options={
                "permissions": [
                    ("refund_order", "Can refund orders up to the merchant's limit for support"),
                    ("refund_order_without_limit", "Can refund orders without a limit"),
                    ("capture_order", "Can capture orders"),
                    ("void_order", "Can void orders"),
                    ("confirm_order", "Can confirm orders"),
                    ("ship_order", "Can ship orders"),
                ]
            },
        ),
        migrations.AddField(
            model_name="merchant",
            name="support_refund_limit",
            field=models.BigIntegerField(db_default=0, default=0),
        ),
        migrations.AddConstraint(
            model_name="merchant",
            constraint=models.CheckConstraint(
                condition=models.Q(support_refund_limit__gte=0),
                name="support_refund_limits_are_amounts",
            ),
        ),
    ]
