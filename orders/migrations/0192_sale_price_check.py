"""Refuse a negative sale price."""

from django.contrib.postgres.operations import ValidateConstraint
from django.db import migrations, models

NAME = "sale_prices_are_not_negative"
CHECK = models.CheckConstraint(condition=models.Q(sale_amount__gte=0), name=NAME)
# Dropped first, so that an interrupted migration can run again.
DROP = f"ALTER TABLE orders_product DROP CONSTRAINT IF EXISTS {NAME}"


class Migration(migrations.Migration):
    atomic = False

    dependencies = [("orders", "0191_hidden_products")]

    operations = [
        migrations.RunSQL(
            f"{DROP}, ADD CONSTRAINT {NAME} CHECK (sale_amount >= 0) NOT VALID",
            DROP,
            state_operations=[migrations.AddConstraint("product", CHECK)],
        ),
        ValidateConstraint("product", NAME),
    ]
