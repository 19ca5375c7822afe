"""Store the units that a user has restocked."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0208_cancellation_mails")]

    operations = [migrations.AddField("order", "restocks", models.JSONField(null=True))]
