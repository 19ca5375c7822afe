"""Keep the lines of an order that a store's staff have edited."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0218_published_feeds")]

    operations = [migrations.AddField("order", "store_lines", models.JSONField(null=True))]
