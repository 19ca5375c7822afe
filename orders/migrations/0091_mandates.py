"""Add mandates and confirmation intents."""

from __future__ import annotations

import django.db.models.deletion
import django_fsm
from django.db import migrations, models

from orders.migrations._lifecycles import backward, forward

LIFECYCLES = [
    (
        "mandates_keep_their_terms",
        "orders_mandate",
        ["active"],
        [
            ("active", "suspended"),
            ("suspended", "active"),
            ("active", "revoked"),
            ("suspended", "revoked"),
        ],
        [
            "merchant_id",
            "agent",
            "currency",
            "max_per_purchase",
            "max_per_day",
            "max_per_week",
            "max_per_month",
            "max_total",
            "max_purchases",
            "skus",
            "handlers",
            "beneficiaries",
            "refunds_restore",
            "not_before",
            "expires_at",
        ],
    ),
    (
        "confirmations_are_used_once",
        "orders_confirmationintent",
        ["pending"],
        [
            ("pending", "approved"),
            ("pending", "rejected"),
            ("approved", "rejected"),
            ("approved", "used"),
        ],
        ["merchant_id", "actor", "action", "subject", "body", "fingerprint"],
    ),
]


class Migration(migrations.Migration):
    dependencies = [("orders", "0090_exclusive_tokens")]
    operations = [
        migrations.CreateModel(
            name="Mandate",
            fields=[
                ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="mandates",
                        to="orders.merchant",
                    ),
                ),
                ("agent", models.CharField(max_length=100)),
                ("description", models.CharField(blank=True, default="", max_length=200)),
                (
                    "status",
                    django_fsm.FSMField(
                        choices=[
                            ("active", "Active"),
                            ("suspended", "Suspended"),
                            ("revoked", "Revoked"),
                        ],
                        default="active",
                        max_length=10,
                    ),
                ),
                ("currency", models.CharField(max_length=3)),
                ("max_per_purchase", models.BigIntegerField(null=True)),
                ("max_per_day", models.BigIntegerField(null=True)),
                ("max_per_week", models.BigIntegerField(null=True)),
                ("max_per_month", models.BigIntegerField(null=True)),
                ("max_total", models.BigIntegerField(null=True)),
                ("max_purchases", models.BigIntegerField(null=True)),
                ("skus", models.JSONField(default=list)),
                ("handlers", models.JSONField(default=list)),
                ("beneficiaries", models.JSONField(default=list)),
                ("refunds_restore", models.BooleanField(default=False)),
                ("not_before", models.DateTimeField(null=True)),
                ("expires_at", models.DateTimeField(null=True)),
                (
                    "replaces",
                    models.ForeignKey(
                        null=True,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="replacements",
                        to="orders.mandate",
                    ),
                ),
                ("created_by", models.CharField(max_length=255)),
                ("created_at", models.DateTimeField()),
                ("updated_at", models.DateTimeField()),
                ("event_sequence", models.PositiveIntegerField(default=0)),
            ],
            options={
                "permissions": [("stop_mandate", "Can suspend and revoke mandates")],
                "indexes": [
                    models.Index(fields=["merchant", "-id"], name="mandates_by_time"),
                    models.Index(fields=["merchant", "agent", "-id"], name="mandates_by_agent"),
                ],
                "constraints": [
                    models.CheckConstraint(
                        condition=models.Q(
                            models.Q(("max_per_purchase__gte", 1)),
                            models.Q(("max_per_day__gte", 1)),
                            models.Q(("max_per_week__gte", 1)),
                            models.Q(("max_per_month__gte", 1)),
                            models.Q(("max_total__gte", 1)),
                            models.Q(("max_purchases__gte", 1)),
                        ),
                        name="mandate_limits_are_positive",
                    ),
                    models.CheckConstraint(
                        condition=models.Q(("not_before__lt", models.F("expires_at"))),
                        name="mandates_start_before_expiry",
                    ),
                ],
            },
        ),
        migrations.CreateModel(
            name="ConfirmationIntent",
            fields=[
                ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="confirmation_intents",
                        to="orders.merchant",
                    ),
                ),
                ("actor", models.CharField(max_length=255)),
                (
                    "action",
                    models.CharField(
                        choices=[
                            ("create_mandate", "Create Mandate"),
                            ("resume_mandate", "Resume Mandate"),
                            ("create_beneficiary", "Create Beneficiary"),
                            ("create_card", "Create Card"),
                            ("unfreeze_card", "Unfreeze Card"),
                            ("create_onboarding_link", "Create Onboarding Link"),
                        ],
                        max_length=30,
                    ),
                ),
                ("subject", models.CharField(blank=True, default="", max_length=40)),
                ("body", models.JSONField()),
                ("fingerprint", models.CharField(max_length=64)),
                (
                    "status",
                    django_fsm.FSMField(
                        choices=[
                            ("pending", "Pending"),
                            ("approved", "Approved"),
                            ("rejected", "Rejected"),
                            ("used", "Used"),
                        ],
                        default="pending",
                        max_length=10,
                    ),
                ),
                ("decided_by", models.CharField(blank=True, default="", max_length=255)),
                ("decided_at", models.DateTimeField(null=True)),
                ("idempotency_key", models.CharField(blank=True, default="", max_length=255)),
                ("used_for", models.CharField(blank=True, default="", max_length=40)),
                ("created_at", models.DateTimeField()),
                ("expires_at", models.DateTimeField()),
            ],
            options={
                "indexes": [models.Index(fields=["merchant", "-id"], name="confirmations_by_time")],
            },
        ),
        migrations.AddField(
            model_name="apikey",
            name="requires_mandate",
            field=models.BooleanField(db_default=False, default=False),
        ),
        migrations.AddField(
            model_name="merchant",
            name="requires_confirmation",
            field=models.BooleanField(db_default=False, default=False),
        ),
        *(migrations.RunSQL(forward(*rule), backward(*rule[:2])) for rule in LIFECYCLES),
    ]
