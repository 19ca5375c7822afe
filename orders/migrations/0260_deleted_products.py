"""Remember deleted products, so that an import does not bring them back unasked."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0259_fold_codes")]

    operations = [
        migrations.CreateModel(
            name="DeletedProduct",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("sku", models.CharField(max_length=100)),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=models.PROTECT,
                        related_name="deleted_products",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(fields=("merchant", "sku"), name="one_deletion_per_sku")
                ]
            },
        ),
    ]
