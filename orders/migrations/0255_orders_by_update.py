"""Index orders by their last change."""

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models


class Migration(migrations.Migration):
    atomic = False

    dependencies = [("orders", "0254_imported_values")]

    operations = [
        AddIndexConcurrently(
            model_name="order",
            index=models.Index(fields=["merchant", "updated_at", "id"], name="orders_by_update"),
        ),
    ]
