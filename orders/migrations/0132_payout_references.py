"""Add a lost payout's reference and mode, and mark the test payouts that live ones supersede."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0131_limit_changes")]
    operations = [
        migrations.AddField(
            model_name="payout",
            name="is_superseded",
            field=models.BooleanField(db_default=False, default=False),
        ),
        migrations.AddField(
            model_name="orphanpayout",
            name="reference",
            field=models.TextField(blank=True, db_default="", default=""),
        ),
        migrations.AddField(
            model_name="orphanpayout",
            name="livemode",
            field=models.BooleanField(null=True),
        ),
    ]
