"""Mark store orders whose discount codes must be released."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("orders", "0170_store_holds"),
    ]

    operations = [
        migrations.AddField(
            model_name="storeorder",
            name="returns_codes",
            field=models.BooleanField(db_default=False, default=False),
        ),
    ]
