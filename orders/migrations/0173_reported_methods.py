"""Keep the ids that a charge's response gives for the method that it saved."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0172_probe_runs")]

    operations = [
        migrations.AddField("consent", "reported", models.JSONField(default=dict, db_default={})),
    ]
