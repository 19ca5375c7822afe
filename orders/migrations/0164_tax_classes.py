"""Tax classes of products and rates, and each day's tax by country and rate."""

from django.db import migrations, models

# The worker sums a merchant's days after it has read a balance.
SUM_AGAIN = "UPDATE orders_balancereading SET due_at = least(due_at, now())"


class Migration(migrations.Migration):
    locks_together = True
    dependencies = [("orders", "0163_index_noted_holds")]
    operations = [
        *(
            migrations.AddField(
                model,
                "tax_class",
                models.CharField(blank=True, db_default="", default="", max_length=100),
            )
            for model in ("product", "taxrate")
        ),
        migrations.AddField("dailyrollup", "tax_by_rate", models.JSONField(null=True)),
        migrations.RunSQL(SUM_AGAIN, migrations.RunSQL.noop),
    ]
