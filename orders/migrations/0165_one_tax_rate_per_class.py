"""Allow one tax rate for each class in a region, while writes continue."""

from django.db import migrations, models

NAME = "one_tax_rate_per_region"
# An earlier release would mistake a class's rate for the standard one.
DELETE_CLASS_RATES = "DELETE FROM orders_taxrate WHERE tax_class <> ''"


def replace_constraint(columns: str) -> list[str]:
    """One of the two is in force at every moment, and a failed run can be repeated."""
    return [
        f"DROP INDEX CONCURRENTLY IF EXISTS {NAME}_new",
        f"CREATE UNIQUE INDEX CONCURRENTLY {NAME}_new ON orders_taxrate ({columns})",
        (
            f"ALTER TABLE orders_taxrate DROP CONSTRAINT {NAME},"
            f" ADD CONSTRAINT {NAME} UNIQUE USING INDEX {NAME}_new"
        ),
    ]


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0164_tax_classes")]
    operations = [
        migrations.RunSQL(
            replace_constraint("merchant_id, country, state, tax_class"),
            [DELETE_CLASS_RATES, *replace_constraint("merchant_id, country, state")],
            state_operations=[
                migrations.RemoveConstraint("taxrate", NAME),
                migrations.AddConstraint(
                    "taxrate",
                    models.UniqueConstraint(
                        fields=("merchant", "country", "state", "tax_class"), name=NAME
                    ),
                ),
            ],
        ),
    ]
