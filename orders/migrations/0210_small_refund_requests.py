"""Let a small refund request leave its order free to ship."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0209_restocks")]

    operations = [
        migrations.AddField(
            "refundrequest", "holds_shipping", models.BooleanField(db_default=True, default=True)
        )
    ]
