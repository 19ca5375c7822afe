"""Record a lost payment's mode, so that going live frees only test payments."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0178_restores")]

    operations = [migrations.AddField("lostspend", "livemode", models.BooleanField(null=True))]
