"""Let a consent limit repeats, and reuse the method that an earlier consent saved."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0205_confirmed_repeats")]
    operations = [
        migrations.AddField(
            model_name="consent",
            name="limits_repeats",
            field=models.BooleanField(db_default=False, default=True),
        ),
        migrations.AddField(
            model_name="consent",
            name="saved_by",
            field=models.CharField(blank=True, db_default="", default="", max_length=40),
        ),
    ]
