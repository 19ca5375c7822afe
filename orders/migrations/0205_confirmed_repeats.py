"""Record that a checkout was paid as an intended repeat."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0204_uncounted_stock")]
    operations = [
        migrations.AddField(
            model_name="checkoutsession",
            name="repeat_of",
            field=models.CharField(blank=True, db_default="", default="", max_length=40),
        ),
    ]
