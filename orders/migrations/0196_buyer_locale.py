"""Remember the language of a buyer's emails."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0195_shop_profile")]

    operations = [
        migrations.AddField(
            model_name="buyer",
            name="locale",
            field=models.CharField(blank=True, db_default="", default="", max_length=35),
        ),
    ]
