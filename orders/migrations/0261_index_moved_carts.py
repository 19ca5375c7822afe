"""Index the carts whose items were moved to a guest cart."""

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models
from django.db.models import Q


class Migration(migrations.Migration):
    atomic = False

    dependencies = [("orders", "0260_deleted_products")]

    operations = [
        AddIndexConcurrently(
            model_name="checkoutsession",
            index=models.Index(
                fields=["merchant", "expires_at"],
                condition=Q(pricing__has_key="moved"),
                name="moved_checkouts",
            ),
        ),
    ]
