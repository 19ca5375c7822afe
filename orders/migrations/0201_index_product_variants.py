"""Index the products that have a group, to find a product's variants."""

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models


class Migration(migrations.Migration):
    atomic = False

    dependencies = [("orders", "0200_withdrawal_mails")]

    operations = [
        AddIndexConcurrently(
            model_name="product",
            index=models.Index(
                fields=["merchant", "group"], condition=~models.Q(group=""), name="product_variants"
            ),
        ),
    ]
