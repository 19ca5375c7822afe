"""Store the state of a hand-off that needs a second request."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0137_mark_test_balances")]
    operations = [
        migrations.AddField(
            "operation",
            "action_url_sealed",
            models.TextField(blank=True, db_default="", default="", editable=False),
        ),
        migrations.AddField("operation", "continued_at", models.DateTimeField(null=True)),
    ]
