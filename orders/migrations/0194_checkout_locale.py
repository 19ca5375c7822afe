"""Add the buyer's language to checkouts."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0193_merchant_locale")]

    operations = [
        migrations.AddField(
            model_name="checkoutsession",
            name="locale",
            field=models.CharField(blank=True, db_default="", default="", max_length=35),
        ),
    ]
