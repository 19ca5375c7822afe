"""Index the numbers that stores have given to orders, without blocking writes to the audit log."""

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models
from django.db.models.fields.json import KeyTextTransform
from django.db.models.functions import Cast


class Migration(migrations.Migration):
    atomic = False

    dependencies = [("audit", "0016_shorter_checks")]

    operations = [
        AddIndexConcurrently(
            model_name="mutationattempt",
            index=models.Index(
                Cast(KeyTextTransform("number", "handler_response"), models.TextField()),
                condition=models.Q(("mutation_type", "store_order")),
                name="entries_by_store_number",
            ),
        ),
    ]
