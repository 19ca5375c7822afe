"""Let a buyer share the orders of their email with an assistant."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0196_buyer_locale")]

    operations = [
        migrations.AddField(
            model_name="connection",
            name="shares_orders",
            field=models.BooleanField(db_default=False, default=False),
        ),
    ]
