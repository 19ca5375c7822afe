"""Add the shop's language."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0192_sale_price_check")]

    operations = [
        migrations.AddField(
            model_name="merchant",
            name="locale",
            field=models.CharField(db_default="en", default="en", max_length=35),
        ),
    ]
