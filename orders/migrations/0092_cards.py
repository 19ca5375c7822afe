"""Add virtual cards, and let Stripe's credentials have fields beyond the two released columns."""

from __future__ import annotations

import django.db.models.deletion
from django.db import migrations, models

COPY_TO_ROW = """
CREATE OR REPLACE FUNCTION copy_stripe_keys_to_row() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO orders_providercredential (merchant_id, handler, sealed)
    VALUES (NEW.id, 'stripe', jsonb_strip_nulls(jsonb_build_object(
        'secret_key', nullif(NEW.stripe_secret_key_sealed, ''),
        'webhook_secret', nullif(NEW.stripe_webhook_secret_sealed, ''))))
    ON CONFLICT (merchant_id, handler) DO UPDATE SET sealed = {0}, updated_at = now()
    WHERE orders_providercredential.sealed <> ({0});
    RETURN NULL;
END $$;
"""
MERGED = "(orders_providercredential.sealed - 'secret_key' - 'webhook_secret') || EXCLUDED.sealed"


class Migration(migrations.Migration):
    dependencies = [("orders", "0091_mandates")]
    operations = [
        migrations.CreateModel(
            name="Card",
            fields=[
                ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="cards",
                        to="orders.merchant",
                    ),
                ),
                (
                    "mandate",
                    models.ForeignKey(
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="cards",
                        to="orders.mandate",
                    ),
                ),
                ("handler", models.CharField(max_length=40)),
                ("cardholder", models.CharField(max_length=255)),
                ("currency", models.CharField(max_length=3)),
                (
                    "status",
                    models.CharField(
                        choices=[
                            ("pending", "Pending"),
                            ("active", "Active"),
                            ("frozen", "Frozen"),
                            ("closed", "Closed"),
                            ("expired", "Expired"),
                            ("failed", "Failed"),
                            ("freeze_pending", "Freeze Pending"),
                            ("unfreeze_pending", "Unfreeze Pending"),
                            ("close_pending", "Close Pending"),
                            ("indeterminate", "Indeterminate"),
                        ],
                        default="pending",
                        max_length=20,
                    ),
                ),
                (
                    "target",
                    models.CharField(
                        choices=[("active", "Active"), ("frozen", "Frozen"), ("closed", "Closed")],
                        default="active",
                        max_length=10,
                    ),
                ),
                (
                    "frozen_reason",
                    models.CharField(
                        blank=True,
                        choices=[
                            ("requested", "Requested"),
                            ("mandate", "Mandate"),
                            ("provider", "Provider"),
                            ("unapproved_spending", "Unapproved Spending"),
                            ("activation_failed", "Activation Failed"),
                        ],
                        default="",
                        max_length=20,
                    ),
                ),
                ("frozen_at", models.DateTimeField(null=True)),
                ("provider_state", models.CharField(blank=True, default="", max_length=10)),
                ("needs_activation", models.BooleanField(default=True)),
                ("failures", models.PositiveIntegerField(default=0)),
                ("next_sync_at", models.DateTimeField(null=True)),
                ("reference", models.CharField(blank=True, default="", max_length=255)),
                ("brand", models.CharField(blank=True, default="", max_length=40)),
                ("last4", models.CharField(blank=True, default="", max_length=4)),
                ("exp_month", models.PositiveSmallIntegerField(null=True)),
                ("exp_year", models.PositiveSmallIntegerField(null=True)),
                ("created_by", models.CharField(max_length=255)),
                ("created_at", models.DateTimeField()),
                ("updated_at", models.DateTimeField()),
                ("event_sequence", models.PositiveIntegerField(default=0)),
            ],
            options={
                "permissions": [("freeze_card", "Can freeze and close cards")],
                "indexes": [
                    models.Index(fields=["merchant", "-id"], name="cards_by_time"),
                    models.Index(fields=["merchant", "last4"], name="cards_by_last4"),
                    models.Index(
                        condition=models.Q(("next_sync_at__isnull", False)),
                        fields=["next_sync_at"],
                        name="cards_to_sync",
                    ),
                ],
                "constraints": [
                    models.UniqueConstraint(
                        condition=models.Q(("reference", ""), _negated=True),
                        fields=("reference", "merchant", "handler"),
                        name="one_card_per_provider_reference",
                    ),
                    models.CheckConstraint(
                        condition=models.Q(
                            models.Q(("status", "active"), _negated=True),
                            models.Q(("provider_state", "active"), ("target", "active")),
                            _connector="OR",
                        ),
                        name="active_cards_are_confirmed",
                    ),
                ],
            },
        ),
        migrations.CreateModel(
            name="CardAuthorization",
            fields=[
                ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
                (
                    "card",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="authorizations",
                        to="orders.card",
                    ),
                ),
                ("reference", models.CharField(max_length=255)),
                ("is_force_capture", models.BooleanField(default=False)),
                (
                    "status",
                    models.CharField(
                        choices=[
                            ("pending", "Pending"),
                            ("declined", "Declined"),
                            ("closed", "Closed"),
                            ("reversed", "Reversed"),
                            ("expired", "Expired"),
                        ],
                        default="pending",
                        max_length=10,
                    ),
                ),
                ("seller", models.CharField(blank=True, default="", max_length=200)),
                ("requests", models.JSONField(default=list)),
                ("held", models.BigIntegerField(default=0)),
                ("captured", models.BigIntegerField(default=0)),
                ("released", models.BigIntegerField(default=0)),
                ("unapproved", models.BigIntegerField(default=0)),
                ("unapproved_at", models.DateTimeField(null=True)),
                ("restored", models.BigIntegerField(default=0)),
                ("version", models.PositiveIntegerField(default=0)),
                ("next_sync_at", models.DateTimeField(null=True)),
                ("created_at", models.DateTimeField()),
                ("updated_at", models.DateTimeField()),
            ],
            options={
                "indexes": [
                    models.Index(fields=["card", "-id"], name="authorizations_by_time"),
                    models.Index(
                        condition=models.Q(("next_sync_at__isnull", False)),
                        fields=["next_sync_at"],
                        name="authorizations_to_sync",
                    ),
                    models.Index(
                        condition=models.Q(("unapproved_at__isnull", False)),
                        fields=["unapproved_at"],
                        name="authorizations_unapproved",
                    ),
                ],
                "constraints": [
                    models.UniqueConstraint(
                        fields=("reference", "card"),
                        name="one_authorization_per_provider_reference",
                    )
                ],
            },
        ),
        migrations.CreateModel(
            name="CardTransaction",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                (
                    "card",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="transactions",
                        to="orders.card",
                    ),
                ),
                ("reference", models.CharField(max_length=255)),
                ("authorization", models.CharField(blank=True, default="", max_length=255)),
                ("is_refund", models.BooleanField()),
                ("amount", models.BigIntegerField()),
                ("created_at", models.DateTimeField()),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(
                        fields=("card", "reference"), name="one_transaction_per_provider_reference"
                    )
                ],
            },
        ),
        migrations.RunSQL(COPY_TO_ROW.format(MERGED), COPY_TO_ROW.format("EXCLUDED.sealed")),
    ]
