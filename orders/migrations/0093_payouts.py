"""Add beneficiaries and payouts."""

from __future__ import annotations

import django.db.models.deletion
from django.db import migrations, models
from django.db.models import F, Q

from orders.migrations._lifecycles import backward, forward

PAYOUTS = (
    "payouts_move_forward_only",
    "orders_payout",
    ["pending"],
    [
        *(("pending", status) for status in ("paid", "failed", "cancelled", "indeterminate")),
        *(("indeterminate", status) for status in ("pending", "paid", "failed")),
        # A retry with the same key, or a payout that the provider reports late.
        ("failed", "pending"),
        ("cancelled", "pending"),
    ],
    ["merchant_id", "mandate_id", "beneficiary_id", "amount", "currency", "reference"],
)
DESTINATIONS = "beneficiaries_keep_their_destination"
KEEP_DESTINATIONS = f"""
CREATE FUNCTION {DESTINATIONS}() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP = 'DELETE'
       OR (NEW.merchant_id, NEW.handler) IS DISTINCT FROM (OLD.merchant_id, OLD.handler)
       OR OLD.destination NOT IN ('', NEW.destination) THEN
        RAISE EXCEPTION '{DESTINATIONS}: create another beneficiary instead' USING
            ERRCODE = 'integrity_constraint_violation', CONSTRAINT = '{DESTINATIONS}';
    END IF;
    RETURN NEW;
END $$;
CREATE TRIGGER {DESTINATIONS} BEFORE UPDATE OR DELETE ON orders_beneficiary
    FOR EACH ROW EXECUTE FUNCTION {DESTINATIONS}();
"""


class Migration(migrations.Migration):
    dependencies = [("orders", "0092_cards")]
    operations = [
        migrations.CreateModel(
            name="Beneficiary",
            fields=[
                ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="beneficiaries",
                        to="orders.merchant",
                    ),
                ),
                ("handler", models.CharField(max_length=40)),
                ("name", models.CharField(max_length=200)),
                ("destination", models.CharField(blank=True, default="", max_length=255)),
                (
                    "status",
                    models.CharField(
                        choices=[
                            ("pending", "Pending"),
                            ("indeterminate", "Indeterminate"),
                            ("failed", "Failed"),
                            ("onboarding", "Onboarding"),
                            ("active", "Active"),
                        ],
                        default="pending",
                        max_length=20,
                    ),
                ),
                ("status_reason", models.CharField(blank=True, default="", max_length=100)),
                ("created_by", models.CharField(max_length=255)),
                ("created_at", models.DateTimeField()),
                ("updated_at", models.DateTimeField()),
                ("event_sequence", models.PositiveIntegerField(default=0)),
            ],
            options={
                "verbose_name_plural": "beneficiaries",
                "indexes": [
                    models.Index(fields=["merchant", "-id"], name="beneficiaries_by_time"),
                    models.Index(fields=["destination"], name="beneficiaries_by_destination"),
                ],
                "constraints": [
                    models.CheckConstraint(
                        condition=(Q(status__in=["onboarding", "active"]) & ~Q(destination=""))
                        | Q(status__in=["pending", "indeterminate", "failed"], destination=""),
                        name="only_saved_beneficiaries_have_a_destination",
                    ),
                ],
            },
        ),
        migrations.CreateModel(
            name="Payout",
            fields=[
                ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="payouts",
                        to="orders.merchant",
                    ),
                ),
                (
                    "mandate",
                    models.ForeignKey(
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="payouts",
                        to="orders.mandate",
                    ),
                ),
                (
                    "beneficiary",
                    models.ForeignKey(
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="payouts",
                        to="orders.beneficiary",
                    ),
                ),
                ("amount", models.BigIntegerField()),
                ("amount_returned", models.BigIntegerField(default=0)),
                ("currency", models.CharField(max_length=3)),
                ("reference", models.CharField(max_length=255)),
                (
                    "status",
                    models.CharField(
                        choices=[
                            ("pending", "Pending"),
                            ("paid", "Paid"),
                            ("failed", "Failed"),
                            ("cancelled", "Cancelled"),
                            ("indeterminate", "Indeterminate"),
                        ],
                        default="pending",
                        max_length=20,
                    ),
                ),
                ("status_reason", models.CharField(blank=True, default="", max_length=64)),
                ("operation_id", models.CharField(blank=True, default="", max_length=40)),
                ("provider_reference", models.CharField(blank=True, default="", max_length=255)),
                ("is_late", models.BooleanField(default=False)),
                ("created_by", models.CharField(max_length=255)),
                ("created_at", models.DateTimeField()),
                ("updated_at", models.DateTimeField()),
                ("event_sequence", models.PositiveIntegerField(default=0)),
            ],
            options={
                "indexes": [
                    models.Index(fields=["merchant", "-id"], name="payouts_by_time"),
                    models.Index(fields=["reference", "merchant"], name="payouts_by_reference"),
                    models.Index(fields=["merchant", "created_at"], name="payouts_by_creation"),
                    models.Index(
                        fields=["merchant"], condition=Q(is_late=True), name="payouts_found_late"
                    ),
                ],
                "constraints": [
                    models.UniqueConstraint(
                        fields=["beneficiary", "reference"],
                        condition=Q(status__in=["pending", "indeterminate", "paid"])
                        & Q(is_late=False),
                        name="one_live_payout_per_reference",
                    ),
                    models.CheckConstraint(
                        condition=Q(amount__gte=1)
                        & (
                            Q(amount_returned=0)
                            | Q(
                                status="paid",
                                amount_returned__gt=0,
                                amount_returned__lte=F("amount"),
                            )
                        ),
                        name="payouts_return_only_what_was_paid",
                    ),
                ],
            },
        ),
        migrations.CreateModel(
            name="OrphanPayout",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="orphan_payouts",
                        to="orders.merchant",
                    ),
                ),
                ("handler", models.CharField(max_length=40)),
                ("provider_reference", models.CharField(max_length=255)),
                ("operation_name", models.CharField(max_length=40)),
                ("destination", models.CharField(max_length=255)),
                ("reference_digest", models.CharField(max_length=64)),
                ("amount", models.BigIntegerField()),
                ("currency", models.CharField(max_length=3)),
                (
                    "payout",
                    models.ForeignKey(
                        null=True,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="+",
                        to="orders.payout",
                    ),
                ),
                ("found_at", models.DateTimeField()),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(
                        fields=["merchant", "handler", "provider_reference"],
                        name="one_orphan_per_provider_payout",
                    ),
                ],
            },
        ),
        migrations.RunSQL(forward(*PAYOUTS), backward(*PAYOUTS[:2])),
        migrations.RunSQL(KEEP_DESTINATIONS, backward(DESTINATIONS, "orders_beneficiary")),
    ]
