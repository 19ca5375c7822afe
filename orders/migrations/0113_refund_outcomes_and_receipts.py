"""Add receipt settings, refund failure reasons, dispute reviews and offline refunds."""

import django.db.models.deletion
from django.db import migrations, models

import orders.base.emails


class Migration(migrations.Migration):
    dependencies = [
        ("orders", "0112_attempt_rollups"),
    ]

    operations = [
        migrations.AddField(
            model_name="externalmovement",
            name="failure_reason",
            field=models.CharField(blank=True, db_default="", default="", max_length=100),
        ),
        migrations.AddField(
            model_name="externalmovement",
            name="is_under_review",
            field=models.BooleanField(db_default=False, default=False),
        ),
        migrations.AddField(
            model_name="merchant",
            name="sends_receipts",
            field=models.BooleanField(db_default=False, default=False),
        ),
        migrations.AddField(
            model_name="merchant",
            name="support_email",
            field=models.CharField(
                blank=True,
                db_default="",
                default="",
                max_length=254,
                validators=[orders.base.emails.validate_email],
            ),
        ),
        migrations.AddField(
            model_name="operation",
            name="reversal_reason",
            field=models.CharField(blank=True, db_default="", default="", max_length=100),
        ),
        migrations.AddField(
            model_name="order",
            name="amount_refunded_offline",
            field=models.BigIntegerField(db_default=0, default=0),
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
                ],
                max_length=20,
            ),
        ),
        migrations.CreateModel(
            name="OfflineRefund",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("amount", models.BigIntegerField()),
                ("note", models.CharField(max_length=500)),
                ("recorded_by", models.CharField(max_length=255)),
                ("created_at", models.DateTimeField()),
                (
                    "order",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="offline_refunds",
                        to="orders.order",
                    ),
                ),
            ],
            options={
                "indexes": [models.Index(fields=["order"], name="offline_refunds_of_an_order")],
                "constraints": [
                    models.CheckConstraint(
                        condition=models.Q(
                            ("amount__gt", 0),
                            models.Q(("note", ""), _negated=True),
                            models.Q(("recorded_by", ""), _negated=True),
                        ),
                        name="offline_refunds_have_amount_note_and_author",
                    )
                ],
            },
        ),
    ]
