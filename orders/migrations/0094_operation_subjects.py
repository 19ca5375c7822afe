"""Let an operation have a card, beneficiary or payout as its subject, and a reservation."""

from __future__ import annotations

import django.db.models.deletion
from django.contrib.postgres.operations import AddConstraintNotValid
from django.db import migrations, models

from orders.migrations._lifecycles import forward

LIFECYCLE = (
    "operations_move_forward_only",
    "orders_operation",
    ["accepted", "submitting"],
    [
        ("accepted", "submitting"),
        ("accepted", "cancelled"),
        ("submitting", "succeeded"),
        ("submitting", "failed"),
        ("submitting", "indeterminate"),
        ("indeterminate", "succeeded"),
        ("indeterminate", "failed"),
    ],
)
FIXED = [
    "merchant_id",
    "checkout_id",
    "type",
    "handler",
    "handler_key",
    "amount",
    "currency",
    "idempotency_key",
    "handler_request",
    "record_id",
    "generation",
]
SUBJECTS = ["card_id", "beneficiary_id", "payout_id", "mandate_id"]
SUM_RESERVATIONS = """
CREATE FUNCTION reservations_are_summed() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    -- OLD is null for an insert.
    INSERT INTO orders_mandateday AS total (mandate_id, day, held, spent, purchases)
    VALUES (
        NEW.mandate_id, NEW.day,
        NEW.held - coalesce(OLD.held, 0),
        NEW.spent + NEW.late - coalesce(OLD.spent + OLD.late, 0),
        (NEW.is_purchase AND NEW.held + NEW.spent + NEW.late > 0)::int
            - coalesce((OLD.is_purchase AND OLD.held + OLD.spent + OLD.late > 0)::int, 0)
    )
    ON CONFLICT (mandate_id, day) DO UPDATE SET
        held = total.held + excluded.held,
        spent = total.spent + excluded.spent,
        purchases = total.purchases + excluded.purchases;
    RETURN NULL;
END $$;
CREATE CONSTRAINT TRIGGER reservations_are_summed AFTER INSERT OR UPDATE ON orders_reservation
    DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION reservations_are_summed();

CREATE FUNCTION reservations_say_when_spent() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.spent_at = statement_timestamp();
    RETURN NEW;
END $$;
CREATE TRIGGER reservations_say_when_spent BEFORE UPDATE ON orders_reservation FOR EACH ROW
    WHEN (NEW.spent + NEW.late > OLD.spent + OLD.late)
    EXECUTE FUNCTION reservations_say_when_spent();

CREATE FUNCTION reservations_keep_their_mandate_and_day() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'reservations_keep_their_mandate_and_day: the daily sums depend on them' USING
        ERRCODE = 'integrity_constraint_violation',
        CONSTRAINT = 'reservations_keep_their_mandate_and_day';
END $$;
CREATE TRIGGER reservations_keep_their_mandate_and_day
    BEFORE UPDATE OF operation_id, mandate_id, day OR DELETE ON orders_reservation
    FOR EACH ROW EXECUTE FUNCTION reservations_keep_their_mandate_and_day();
"""
DROP_SUMS = """
DROP FUNCTION reservations_are_summed, reservations_say_when_spent,
    reservations_keep_their_mandate_and_day CASCADE
"""


class Migration(migrations.Migration):
    dependencies = [("orders", "0093_payouts")]
    operations = [
        # AlterField would also drop the foreign key and check it again, under lock.
        migrations.RunSQL(
            "-- squawk-ignore ban-drop-not-null\n"
            "ALTER TABLE orders_operation ALTER COLUMN checkout_id DROP NOT NULL",
            "ALTER TABLE orders_operation ALTER COLUMN checkout_id SET NOT NULL",
            state_operations=[
                migrations.AlterField(
                    model_name="operation",
                    name="checkout",
                    field=models.ForeignKey(
                        null=True,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="operations",
                        to="orders.checkoutsession",
                    ),
                ),
            ],
        ),
        migrations.AlterField(
            model_name="operation",
            name="type",
            field=models.CharField(
                choices=[
                    ("charge", "Charge"),
                    ("capture", "Capture"),
                    ("refund", "Refund"),
                    ("void", "Void"),
                    ("payout", "Payout"),
                    ("onboarding", "Onboarding"),
                    ("card_issue", "Card Issue"),
                    ("activate", "Activate"),
                    ("freeze", "Freeze"),
                    ("unfreeze", "Unfreeze"),
                    ("close", "Close"),
                    ("card_spend", "Card Spend"),
                ],
                max_length=10,
            ),
        ),
        migrations.AddField(
            model_name="operation",
            name="card",
            field=models.ForeignKey(
                db_index=False,
                null=True,
                on_delete=django.db.models.deletion.PROTECT,
                related_name="operations",
                to="orders.card",
            ),
        ),
        migrations.AddField(
            model_name="operation",
            name="beneficiary",
            field=models.ForeignKey(
                db_index=False,
                null=True,
                on_delete=django.db.models.deletion.PROTECT,
                related_name="operations",
                to="orders.beneficiary",
            ),
        ),
        migrations.AddField(
            model_name="operation",
            name="payout",
            field=models.ForeignKey(
                db_index=False,
                null=True,
                on_delete=django.db.models.deletion.PROTECT,
                related_name="operations",
                to="orders.payout",
            ),
        ),
        migrations.AddField(
            model_name="operation",
            name="mandate",
            field=models.ForeignKey(
                db_index=False,
                null=True,
                on_delete=django.db.models.deletion.PROTECT,
                related_name="operations",
                to="orders.mandate",
            ),
        ),
        migrations.RemoveConstraint(
            model_name="operation",
            name="operations_move_something",
        ),
        migrations.RemoveConstraint(
            model_name="operation",
            name="captures_voids_and_refunds_have_an_order",
        ),
        AddConstraintNotValid(
            model_name="operation",
            constraint=models.CheckConstraint(
                condition=models.Q(
                    models.Q(("type__in", ("charge", "capture", "refund", "void")), _negated=True),
                    models.Q(
                        ("beneficiary__isnull", True),
                        ("card__isnull", True),
                        ("checkout__isnull", False),
                        ("payout__isnull", True),
                    ),
                    _connector="OR",
                ),
                name="checkout_operations_have_their_subject",
            ),
        ),
        AddConstraintNotValid(
            model_name="operation",
            constraint=models.CheckConstraint(
                condition=models.Q(
                    models.Q(
                        (
                            "type__in",
                            ("card_issue", "activate", "freeze", "unfreeze", "close", "card_spend"),
                        ),
                        _negated=True,
                    ),
                    models.Q(
                        ("beneficiary__isnull", True),
                        ("card__isnull", False),
                        ("checkout__isnull", True),
                        ("payout__isnull", True),
                    ),
                    _connector="OR",
                ),
                name="card_operations_have_their_subject",
            ),
        ),
        AddConstraintNotValid(
            model_name="operation",
            constraint=models.CheckConstraint(
                condition=models.Q(
                    models.Q(("type__in", ("onboarding",)), _negated=True),
                    models.Q(
                        ("beneficiary__isnull", False),
                        ("card__isnull", True),
                        ("checkout__isnull", True),
                        ("payout__isnull", True),
                    ),
                    _connector="OR",
                ),
                name="beneficiary_operations_have_their_subject",
            ),
        ),
        AddConstraintNotValid(
            model_name="operation",
            constraint=models.CheckConstraint(
                condition=models.Q(
                    models.Q(("type__in", ("payout",)), _negated=True),
                    models.Q(
                        ("beneficiary__isnull", True),
                        ("card__isnull", True),
                        ("checkout__isnull", True),
                        ("payout__isnull", False),
                    ),
                    _connector="OR",
                ),
                name="payout_operations_have_their_subject",
            ),
        ),
        AddConstraintNotValid(
            model_name="operation",
            constraint=models.CheckConstraint(
                condition=models.Q(
                    ("mandate__isnull", False),
                    models.Q(("type__in", ["payout", "card_spend"]), _negated=True),
                    _connector="OR",
                ),
                name="payouts_and_card_spends_have_a_mandate",
            ),
        ),
        AddConstraintNotValid(
            model_name="operation",
            constraint=models.CheckConstraint(
                condition=models.Q(
                    models.Q(
                        ("amount__gte", 1),
                        models.Q(
                            (
                                "type__in",
                                (
                                    "card_issue",
                                    "activate",
                                    "freeze",
                                    "unfreeze",
                                    "close",
                                    "onboarding",
                                ),
                            ),
                            _negated=True,
                        ),
                    ),
                    models.Q(
                        ("amount", 0),
                        (
                            "type__in",
                            ("card_issue", "activate", "freeze", "unfreeze", "close", "onboarding"),
                        ),
                    ),
                    _connector="OR",
                ),
                name="operations_move_something",
            ),
        ),
        AddConstraintNotValid(
            model_name="operation",
            constraint=models.CheckConstraint(
                condition=models.Q(
                    models.Q(("type__in", ["capture", "refund", "void"]), _negated=True),
                    ("order__isnull", False),
                    _connector="OR",
                ),
                name="captures_voids_and_refunds_have_an_order",
            ),
        ),
        migrations.RunSQL(forward(*LIFECYCLE, [*FIXED, *SUBJECTS]), forward(*LIFECYCLE, FIXED)),
        migrations.CreateModel(
            name="Reservation",
            fields=[
                (
                    "operation",
                    models.OneToOneField(
                        on_delete=django.db.models.deletion.PROTECT,
                        primary_key=True,
                        related_name="reservation",
                        serialize=False,
                        to="orders.operation",
                    ),
                ),
                (
                    "mandate",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="reservations",
                        db_constraint=False,
                        to="orders.mandate",
                    ),
                ),
                ("day", models.DateField()),
                ("amount", models.BigIntegerField()),
                ("held", models.BigIntegerField()),
                ("spent", models.BigIntegerField(default=0)),
                ("late", models.BigIntegerField(default=0)),
                ("is_purchase", models.BooleanField(default=True)),
                ("is_unapproved", models.BooleanField(default=False)),
                ("created_at", models.DateTimeField()),
                ("updated_at", models.DateTimeField()),
                ("spent_at", models.DateTimeField(null=True)),
            ],
            options={
                "indexes": [
                    models.Index(fields=["mandate", "-operation"], name="reservations_by_time"),
                    models.Index(fields=["mandate", "spent_at"], name="reservations_by_spending"),
                    models.Index(
                        condition=models.Q(("held__gt", 0)),
                        fields=["mandate"],
                        name="reservations_held",
                    ),
                    models.Index(
                        condition=models.Q(
                            ("is_unapproved", True),
                            ("late__gt", 0),
                            ("spent__gt", models.F("amount")),
                            _connector="OR",
                        ),
                        fields=["mandate"],
                        name="reservations_unchecked",
                    ),
                ],
                "constraints": [
                    models.CheckConstraint(
                        condition=models.Q(
                            ("amount__gte", 1),
                            ("held__gte", 0),
                            ("late__gte", 0),
                            ("spent__gte", 0),
                        ),
                        name="reservations_are_never_negative",
                    )
                ],
            },
        ),
        migrations.CreateModel(
            name="MandateDay",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                (
                    "mandate",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="days",
                        to="orders.mandate",
                    ),
                ),
                ("day", models.DateField()),
                ("held", models.BigIntegerField()),
                ("spent", models.BigIntegerField()),
                ("purchases", models.BigIntegerField()),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(
                        fields=("mandate", "day"), name="one_sum_per_mandate_and_day"
                    )
                ],
            },
        ),
        migrations.RunSQL(SUM_RESERVATIONS, DROP_SUMS),
    ]
