"""Index the emails that have an error, for `doctor` and the metrics."""

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models


class Migration(migrations.Migration):
    atomic = False

    dependencies = [
        ("orders", "0175_index_missing_fees"),
    ]

    operations = [
        AddIndexConcurrently(
            model_name="mail",
            index=models.Index(
                fields=["created_at"],
                condition=~models.Q(error=""),
                name="failed_mails",
            ),
        ),
    ]
