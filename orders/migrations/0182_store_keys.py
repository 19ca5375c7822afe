"""Add the role of a store plugin's API key."""

from django.contrib.postgres.operations import ValidateConstraint
from django.db import migrations, models

ROLES = ["agent", "merchant", "operator", "store"]
NAME = "api_key_role_is_known"
# One statement, so that an interrupted migration can run again.
REPLACE = f"ALTER TABLE orders_apikey DROP CONSTRAINT {NAME}, ADD CONSTRAINT {NAME}"


class Migration(migrations.Migration):
    atomic = False

    dependencies = [("orders", "0181_store_changes")]

    operations = [
        migrations.RunSQL(
            f"{REPLACE} CHECK (role IN ('agent', 'merchant', 'operator', 'store')) NOT VALID",
            [
                "DELETE FROM orders_apikey WHERE role = 'store'",
                f"{REPLACE} CHECK (role IN ('agent', 'merchant', 'operator'))",
            ],
            state_operations=[
                migrations.AlterField(
                    "apikey",
                    "role",
                    models.CharField(
                        choices=[(role, role.title()) for role in ROLES], max_length=10
                    ),
                ),
                migrations.RemoveConstraint("apikey", NAME),
                migrations.AddConstraint(
                    "apikey", models.CheckConstraint(condition=models.Q(role__in=ROLES), name=NAME)
                ),
            ],
        ),
        ValidateConstraint("apikey", NAME),
    ]
