"""Index the balance transactions whose fee is unknown."""

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0174_late_fees")]
    operations = [
        AddIndexConcurrently(
            model_name="balancetransaction",
            index=models.Index(
                fields=["merchant", "made_at"],
                condition=models.Q(is_fee_known=False),
                name="fees_to_read",
            ),
        ),
    ]
