"""Add confirmation intents for payments and mandate changes, and the mail that announces one."""

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0127_modes_and_mandate_terms")]
    operations = [
        migrations.AlterField(
            model_name="confirmationintent",
            name="action",
            field=models.CharField(
                choices=[
                    ("create_mandate", "Create Mandate"),
                    ("resume_mandate", "Resume Mandate"),
                    ("create_beneficiary", "Create Beneficiary"),
                    ("create_card", "Create Card"),
                    ("unfreeze_card", "Unfreeze Card"),
                    ("create_onboarding_link", "Create Onboarding Link"),
                    ("change_mandate", "Change Mandate"),
                    ("purchase", "Purchase"),
                    ("payout", "Payout"),
                    ("card_payment", "Card Payment"),
                ],
                max_length=30,
            ),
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
                    ("invitation", "Invitation"),
                    ("password_reset", "Password Reset"),
                    ("approval_requested", "Approval Requested"),
                ],
                max_length=20,
            ),
        ),
        AddIndexConcurrently(
            model_name="confirmationintent",
            index=models.Index(fields=["subject", "expires_at"], name="confirmations_by_subject"),
        ),
    ]
