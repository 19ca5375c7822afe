"""Add what a shop shows to buyers and assistants."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0194_checkout_locale")]

    operations = [
        migrations.AddField(
            model_name="agentsettings",
            name="texts",
            field=models.JSONField(db_default={}, default=dict),
        ),
        migrations.AddField(
            model_name="agentsettings",
            name="logo_url",
            field=models.CharField(blank=True, db_default="", default="", max_length=2000),
        ),
        migrations.AddField(
            model_name="agentsettings",
            name="colour",
            field=models.CharField(blank=True, db_default="", default="", max_length=7),
        ),
        migrations.AddField(
            model_name="agentsettings",
            name="card_handler",
            field=models.CharField(blank=True, db_default="", default="", max_length=64),
        ),
        migrations.AddField(
            model_name="agentsettings", name="sells_to_eu", field=models.BooleanField(null=True)
        ),
        migrations.AddField(
            model_name="agentsettings",
            name="openai_challenge",
            field=models.CharField(blank=True, db_default="", default="", max_length=500),
        ),
    ]
