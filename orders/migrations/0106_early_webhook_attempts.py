"""Count the webhook attempts that are made ahead of the retry schedule."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("orders", "0105_invitations"),
    ]

    operations = [
        migrations.AddField(
            model_name="webhookdelivery",
            name="early_attempts",
            field=models.SmallIntegerField(db_default=0, default=0),
        ),
    ]
