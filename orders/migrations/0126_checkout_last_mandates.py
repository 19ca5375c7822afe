"""Keep the mandate of each caller's last attempt to pay for a checkout."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("orders", "0125_erasure"),
    ]

    operations = [
        migrations.AddField(
            model_name="checkoutsession",
            name="last_mandates",
            field=models.JSONField(null=True),
        ),
    ]
