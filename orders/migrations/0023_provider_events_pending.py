"""Store the data and due time of pending provider events. Both are empty for older rows."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0022_found_by_any_name")]

    operations = [
        migrations.AddField(
            model_name="providerevent",
            name="due_at",
            field=models.DateTimeField(null=True),
        ),
        migrations.AddField(
            model_name="providerevent",
            name="pending",
            field=models.JSONField(null=True),
        ),
    ]
