"""Add a card's limits at the provider, holds for late captures, and the mail about a freeze."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0129_shippers_and_security_notices")]
    operations = [
        migrations.AddField(
            model_name="card",
            name="provider_limits",
            field=models.JSONField(null=True),
        ),
        migrations.AddField(
            model_name="card",
            name="limits_due_at",
            field=models.DateTimeField(null=True),
        ),
        migrations.AddField(
            model_name="cardauthorization",
            name="hold_ends_at",
            field=models.DateTimeField(null=True),
        ),
        migrations.AddField(
            model_name="cardauthorization",
            name="is_tolerated",
            field=models.BooleanField(db_default=False, default=False),
        ),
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
                    ("card_frozen", "Card Frozen"),
                ],
                max_length=20,
            ),
        ),
    ]
