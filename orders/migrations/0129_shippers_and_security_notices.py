"""Add the shipper role, and the mail kind of security notices."""

from django.contrib.postgres.operations import ValidateConstraint
from django.db import migrations, models
from django.db.migrations.operations.base import Operation

ROLES = ["viewer", "shipper", "manager"]


def allow_shippers(model: str) -> list[Operation]:
    """Replace the check in one statement, so that an interrupted migration can run again."""
    name = f"{model}_role_is_known"
    replace = f"ALTER TABLE orders_{model} DROP CONSTRAINT {name}, ADD CONSTRAINT {name}"
    check = models.CheckConstraint(condition=models.Q(role__in=ROLES), name=name)
    choices = [(role, role.title()) for role in ROLES]
    return [
        migrations.RunSQL(
            f"{replace} CHECK (role IN ('viewer', 'shipper', 'manager')) NOT VALID",
            f"{replace} CHECK (role IN ('viewer', 'manager'))",
            state_operations=[
                migrations.AlterField(
                    model, "role", models.CharField(choices=choices, max_length=10)
                ),
                migrations.RemoveConstraint(model, name),
                migrations.AddConstraint(model, check),
            ],
        ),
        ValidateConstraint(model, name),
    ]


class Migration(migrations.Migration):
    atomic = False

    dependencies = [
        ("orders", "0128_payment_approvals"),
    ]

    operations = [
        *allow_shippers("member"),
        *allow_shippers("invitation"),
        migrations.AlterField(
            model_name="mail",
            name="kind",
            field=models.CharField(
                choices=[
                    ("receipt", "Receipt"),
                    ("refund_requested", "Refund Requested"),
                    ("refund_decided", "Refund Decided"),
                    ("webhook_disabled", "Webhook Disabled"),
                    ("dispute", "Dispute"),
                    ("refund_failed", "Refund Failed"),
                    ("security", "Security"),
                    ("invitation", "Invitation"),
                    ("password_reset", "Password Reset"),
                    ("approval_requested", "Approval Requested"),
                ],
                max_length=20,
            ),
        ),
    ]
