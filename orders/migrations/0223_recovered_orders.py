"""Add the hold and the note of a recovered order, and the kind of email about a restore."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0222_lost_periods")]

    operations = [
        migrations.AddField(
            "orphancharge", "needs_check", models.BooleanField(db_default=False, default=False)
        ),
        migrations.AddField(
            "orphancharge", "note", models.TextField(blank=True, db_default="", default="")
        ),
        migrations.AlterField(
            "mail",
            "kind",
            models.CharField(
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
                    ("sign_in_code", "Sign In Code"),
                    ("budget_granted", "Budget Granted"),
                    ("budget_purchase", "Budget Purchase"),
                    ("order_placed", "Order Placed"),
                    ("shipment", "Shipment"),
                    ("refund", "Refund"),
                    ("refund_reversed", "Refund Reversed"),
                    ("new_order", "New Order"),
                    ("order_request", "Order Request"),
                    ("request_decided", "Request Decided"),
                    ("held_payment", "Held Payment"),
                    ("missing_credentials", "Missing Credentials"),
                    ("budget_paused", "Budget Paused"),
                    ("items_removed", "Items Removed"),
                    ("withdrawal", "Withdrawal"),
                    ("order_cancelled", "Order Cancelled"),
                    ("order_expired", "Order Expired"),
                    ("payment_due", "Payment Due"),
                    ("restored", "Restored"),
                ],
                max_length=20,
            ),
        ),
    ]
