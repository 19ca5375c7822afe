"""Index a mandate's changes and denials, without blocking writes to the audit log."""

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models
from django.db.models.fields.json import KeyTextTransform


class Migration(migrations.Migration):
    atomic = False

    dependencies = [("audit", "0013_carry_over")]

    operations = [
        AddIndexConcurrently(
            model_name="mutationattempt",
            index=models.Index(
                KeyTextTransform("mandate_id", "handler_response"),
                models.F("local_status"),
                models.F("mutation_id"),
                condition=models.Q(
                    ("handler_response__has_key", "mandate_id"), ("operation_id", "")
                ),
                name="trail_of_a_mandate",
            ),
        ),
    ]
