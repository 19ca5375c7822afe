"""Store which items a refund that was paid another way is for."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0211_refund_waivers")]

    operations = [
        migrations.AddField(
            "offlinerefund", "amount_unrelated", models.BigIntegerField(db_default=0, default=0)
        ),
        migrations.AddField(
            "offlinerefund", "items_id", models.CharField(db_default="", default="", max_length=16)
        ),
    ]
