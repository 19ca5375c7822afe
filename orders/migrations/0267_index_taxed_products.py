"""Index the tax classes of the products that are active and taxable."""

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models
from django.db.models import Q


class Migration(migrations.Migration):
    atomic = False

    dependencies = [("orders", "0266_cheaper_erasure_check")]

    operations = [
        AddIndexConcurrently(
            model_name="product",
            index=models.Index(
                fields=["merchant", "tax_class", "requires_shipping"],
                condition=Q(is_active=True, taxable=True),
                name="taxed_products",
            ),
        ),
    ]
