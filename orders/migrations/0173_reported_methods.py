"""Store the saved method's ids from a charge's response."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0172_probe_runs")]

    operations = [
        migrations.AddField("consent", "reported", models.JSONField(default=dict, db_default={})),
    ]
