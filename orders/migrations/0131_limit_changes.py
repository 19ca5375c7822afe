"""Let a mandate's limits change in place, and let a mandate bind its agent."""

import django.db.models.deletion
from django.db import migrations, models

from orders.migrations._lifecycles import forward

LIFECYCLE = (
    "mandates_keep_their_terms",
    "orders_mandate",
    ["active"],
    [
        ("active", "suspended"),
        ("suspended", "active"),
        ("active", "revoked"),
        ("suspended", "revoked"),
    ],
)
OWNER = ["merchant_id", "agent", "currency"]
LIMITS = [
    "max_per_purchase",
    "max_per_day",
    "max_per_week",
    "max_per_month",
    "max_total",
    "max_purchases",
]
SCOPE = ["skus", "handlers", "beneficiaries", "refunds_restore", "not_before", "expires_at"]


class Migration(migrations.Migration):
    dependencies = [("orders", "0130_card_limits_and_holds")]

    operations = [
        migrations.AddField(
            model_name="mandate",
            name="enforce",
            field=models.BooleanField(db_default=False, default=False),
        ),
        migrations.AddField(
            model_name="merchant",
            name="enforced_agents",
            field=models.JSONField(editable=False, null=True, blank=True),
        ),
        migrations.CreateModel(
            name="LimitChange",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                (
                    "mandate",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="limit_changes",
                        to="orders.mandate",
                    ),
                ),
                ("type", models.CharField(max_length=20)),
                ("before", models.BigIntegerField(null=True)),
                ("after", models.BigIntegerField(null=True)),
                ("used", models.BigIntegerField()),
                ("created_at", models.DateTimeField()),
            ],
            options={
                "indexes": [models.Index(fields=["mandate", "id"], name="limit_changes_by_time")]
            },
        ),
        migrations.RunSQL(
            forward(*LIFECYCLE, [*OWNER, *SCOPE, "time_zone"]),
            forward(*LIFECYCLE, [*OWNER, *LIMITS, *SCOPE]),
        ),
    ]
