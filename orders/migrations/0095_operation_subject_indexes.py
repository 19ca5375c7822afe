"""Validate and index operations' subjects, while writes continue."""

from __future__ import annotations

import django.db.models.functions.comparison
from django.contrib.postgres.operations import AddIndexConcurrently, ValidateConstraint
from django.db import migrations, models

CHECKS = [
    "checkout_operations_have_their_subject",
    "card_operations_have_their_subject",
    "beneficiary_operations_have_their_subject",
    "payout_operations_have_their_subject",
    "payouts_and_card_spends_have_a_mandate",
    "operations_move_something",
    "captures_voids_and_refunds_have_an_order",
]


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0094_operation_subjects")]
    operations = [
        *(ValidateConstraint("operation", name) for name in CHECKS),
        AddIndexConcurrently(
            model_name="operation",
            index=models.Index(
                condition=models.Q(("card__isnull", False)),
                fields=["card", "id"],
                name="operations_by_card",
            ),
        ),
        AddIndexConcurrently(
            model_name="operation",
            index=models.Index(
                condition=models.Q(("beneficiary__isnull", False)),
                fields=["beneficiary", "id"],
                name="operations_by_beneficiary",
            ),
        ),
        AddIndexConcurrently(
            model_name="operation",
            index=models.Index(
                condition=models.Q(("payout__isnull", False)),
                fields=["payout", "id"],
                name="operations_by_payout",
            ),
        ),
        migrations.RunSQL(
            "CREATE UNIQUE INDEX CONCURRENTLY one_live_creation_per_subject"
            " ON orders_operation (coalesce(card_id, beneficiary_id, payout_id))"
            " WHERE type IN ('card_issue', 'onboarding', 'payout')"
            " AND status NOT IN ('failed', 'cancelled')",
            "DROP INDEX CONCURRENTLY one_live_creation_per_subject",
            state_operations=[
                migrations.AddConstraint(
                    model_name="operation",
                    constraint=models.UniqueConstraint(
                        django.db.models.functions.comparison.Coalesce(
                            "card", "beneficiary", "payout"
                        ),
                        condition=models.Q(
                            ("type__in", ("card_issue", "onboarding", "payout")),
                            models.Q(("status__in", ["failed", "cancelled"]), _negated=True),
                        ),
                        name="one_live_creation_per_subject",
                    ),
                ),
            ],
        ),
        migrations.RunSQL(
            "CREATE UNIQUE INDEX CONCURRENTLY one_creation_per_provider_reference"
            " ON orders_operation (merchant_id, handler, type, reference)"
            " WHERE type IN ('card_issue', 'onboarding', 'payout')"
            " AND status = 'succeeded' AND reference <> ''",
            "DROP INDEX CONCURRENTLY one_creation_per_provider_reference",
            state_operations=[
                migrations.AddConstraint(
                    model_name="operation",
                    constraint=models.UniqueConstraint(
                        condition=models.Q(
                            ("status", "succeeded"),
                            ("type__in", ("card_issue", "onboarding", "payout")),
                            models.Q(("reference", ""), _negated=True),
                        ),
                        fields=("merchant", "handler", "type", "reference"),
                        name="one_creation_per_provider_reference",
                    ),
                ),
            ],
        ),
        migrations.RunSQL(
            "CREATE UNIQUE INDEX CONCURRENTLY one_open_write_per_card"
            " ON orders_operation (card_id)"
            " WHERE type IN ('card_issue', 'activate', 'freeze', 'unfreeze', 'close')"
            " AND status IN ('submitting', 'indeterminate')",
            "DROP INDEX CONCURRENTLY one_open_write_per_card",
            state_operations=[
                migrations.AddConstraint(
                    model_name="operation",
                    constraint=models.UniqueConstraint(
                        condition=models.Q(
                            ("status__in", ["submitting", "indeterminate"]),
                            ("type__in", ("card_issue", "activate", "freeze", "unfreeze", "close")),
                        ),
                        fields=("card",),
                        name="one_open_write_per_card",
                    ),
                ),
            ],
        ),
    ]
