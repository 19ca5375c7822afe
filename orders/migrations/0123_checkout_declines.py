"""Count the declined charges of each checkout."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("orders", "0122_index_platform_webhooks"),
    ]

    operations = [
        migrations.AddField(
            model_name="checkoutsession",
            name="declined_at",
            field=models.DateTimeField(null=True),
        ),
        migrations.AddField(
            model_name="checkoutsession",
            name="declines",
            field=models.IntegerField(db_default=0, default=0),
        ),
    ]
