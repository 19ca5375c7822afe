"""Reconciliation, balances and rollups."""

from datetime import timedelta

from django.db import migrations, models
from django.db.models import F, Q
from django.db.models.functions import Now

MODELS = [
    migrations.CreateModel(
        name="ProviderComparison",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("handler", models.CharField(max_length=40)),
            ("compared_until", models.DateTimeField()),
            ("step", models.DurationField(default=timedelta(days=1))),
            ("due_at", models.DateTimeField()),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="comparisons",
                    to="orders.merchant",
                ),
            ),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("merchant", "handler"), name="one_comparison_per_merchant_and_provider"
                )
            ]
        },
    ),
    migrations.CreateModel(
        name="ComparisonRun",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("handler", models.CharField(max_length=40)),
            ("begins_at", models.DateTimeField()),
            ("compared_until", models.DateTimeField()),
            ("read", models.PositiveBigIntegerField(default=0)),
            ("ours", models.PositiveBigIntegerField(default=0)),
            ("for_a_person", models.PositiveBigIntegerField(default=0)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="comparison_runs",
                    to="orders.merchant",
                ),
            ),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("merchant", "handler", "begins_at"), name="one_unfinished_run_per_day"
                )
            ]
        },
    ),
    migrations.CreateModel(
        name="Finding",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("kind", models.CharField(max_length=40)),
            ("subject", models.CharField(max_length=255)),
            ("detail", models.TextField()),
            ("evidence", models.JSONField(default=dict)),
            ("occurred_at", models.DateTimeField()),
            ("first_seen_at", models.DateTimeField(db_default=Now())),
            ("last_seen_at", models.DateTimeField(db_default=Now())),
            ("ended_at", models.DateTimeField(null=True)),
            (
                "ended_as",
                models.CharField(
                    blank=True,
                    choices=[
                        ("gone", "Gone"),
                        ("mended", "Mended"),
                        ("changed", "Changed"),
                        ("lapsed", "Lapsed"),
                    ],
                    default="",
                    max_length=10,
                ),
            ),
            ("closed_at", models.DateTimeField(null=True)),
            ("closed_by", models.CharField(blank=True, default="", max_length=255)),
            ("closed_because", models.TextField(blank=True, default="")),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="findings",
                    to="orders.merchant",
                ),
            ),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    condition=Q(ended_at__isnull=True),
                    fields=("merchant", "kind", "subject"),
                    name="one_present_finding_per_subject",
                ),
                models.CheckConstraint(
                    condition=Q(ended_as="", ended_at__isnull=True)
                    | Q(ended_at__isnull=False) & ~Q(ended_as=""),
                    name="ended_findings_say_why",
                ),
                models.CheckConstraint(
                    condition=Q(closed_at__isnull=True, closed_because="", closed_by="")
                    | Q(closed_at__isnull=False) & ~Q(closed_by="") & ~Q(closed_because=""),
                    name="closed_findings_say_who_and_why",
                ),
            ],
            "indexes": [
                models.Index(
                    condition=Q(ended_at__isnull=False), fields=["ended_at"], name="ended_findings"
                ),
                models.Index(
                    condition=Q(closed_at__isnull=True, ended_at__isnull=True),
                    fields=["kind", "-occurred_at", "-subject"],
                    name="open_findings_by_time",
                ),
            ],
            "permissions": [("close_finding", "Can close findings")],
        },
    ),
    migrations.CreateModel(
        name="AnomalyRun",
        fields=[
            ("kind", models.CharField(max_length=40, primary_key=True, serialize=False)),
            ("began_at", models.DateTimeField()),
        ],
    ),
    migrations.CreateModel(
        name="IntendedRepeat",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("confirmed_by", models.CharField(max_length=255)),
            ("confirmed_at", models.DateTimeField(db_default=Now())),
            ("reason", models.CharField(max_length=500)),
            (
                "first",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="+",
                    to="orders.checkoutsession",
                ),
            ),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="intended_repeats",
                    to="orders.merchant",
                ),
            ),
            (
                "second",
                models.ForeignKey(
                    on_delete=models.PROTECT, related_name="+", to="orders.checkoutsession"
                ),
            ),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("first", "second"), name="one_intended_repeat_per_pair"
                ),
                models.CheckConstraint(
                    condition=Q(first__lt=F("second")),
                    name="intended_repeats_are_written_in_one_way",
                ),
                models.CheckConstraint(
                    condition=~Q(confirmed_by="") & ~Q(reason=""),
                    name="intended_repeats_say_who_and_why",
                ),
            ]
        },
    ),
    migrations.CreateModel(
        name="BalanceTransaction",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("handler", models.CharField(max_length=40)),
            ("reference", models.CharField(max_length=255)),
            (
                "kind",
                models.CharField(
                    choices=[
                        ("charge", "Charge"),
                        ("refund", "Refund"),
                        ("dispute", "Dispute"),
                        ("fee", "Fee"),
                        ("payout", "Payout"),
                        ("other", "Other"),
                    ],
                    max_length=10,
                ),
            ),
            ("category", models.CharField(max_length=64)),
            ("gross", models.BigIntegerField()),
            ("fee", models.BigIntegerField()),
            ("fee_tax", models.BigIntegerField()),
            ("net", models.BigIntegerField()),
            ("currency", models.CharField(max_length=3)),
            ("source", models.CharField(blank=True, max_length=255)),
            ("payment", models.CharField(blank=True, max_length=255)),
            ("payout", models.CharField(blank=True, default="", max_length=255)),
            ("made_at", models.DateTimeField()),
            ("available_at", models.DateTimeField()),
            ("read_at", models.DateTimeField(db_default=Now())),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="balance_transactions",
                    to="orders.merchant",
                ),
            ),
            ("livemode", models.BooleanField(null=True)),
            ("is_fee_known", models.BooleanField(db_default=True, default=True)),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("merchant", "handler", "reference"),
                    name="one_row_per_balance_transaction",
                )
            ],
            "indexes": [
                models.Index(fields=["merchant", "made_at", "id"], name="balance_by_time"),
                models.Index(
                    condition=Q(kind="payout", payout=""),
                    fields=["merchant", "made_at"],
                    name="payouts_to_read",
                ),
                models.Index(
                    condition=~Q(payment=""), fields=["payment"], name="balance_by_payment"
                ),
            ],
        },
    ),
    migrations.CreateModel(
        name="BalanceReading",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("handler", models.CharField(max_length=40)),
            ("begins_at", models.DateTimeField()),
            ("read_until", models.DateTimeField()),
            ("step", models.DurationField(default=timedelta(days=1))),
            ("due_at", models.DateTimeField()),
            ("error", models.CharField(blank=True, default="", max_length=500)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="balance_readings",
                    to="orders.merchant",
                ),
            ),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("merchant", "handler"),
                    name="one_balance_reading_per_merchant_and_provider",
                )
            ]
        },
    ),
    migrations.CreateModel(
        name="DailyRollup",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False, on_delete=models.PROTECT, related_name="+", to="orders.merchant"
                ),
            ),
            ("time_zone", models.CharField(max_length=64)),
            (
                "source",
                models.CharField(
                    choices=[
                        ("payments", "Payments"),
                        ("captures", "Captures"),
                        ("refunds", "Refunds"),
                        ("balance", "Balance"),
                    ],
                    max_length=10,
                ),
            ),
            ("day", models.DateField()),
            ("ends_at", models.DateTimeField()),
            ("currency", models.CharField(max_length=3)),
            ("handler", models.CharField(max_length=40)),
            ("kind", models.CharField(max_length=10)),
            ("count", models.BigIntegerField()),
            ("amount", models.BigIntegerField()),
            ("fee", models.BigIntegerField()),
            ("last_at", models.DateTimeField()),
            ("excludes_tests", models.BooleanField(db_default=False, default=False)),
            ("tax", models.BigIntegerField(null=True)),
            ("unknown_fees", models.BigIntegerField(db_default=0, default=0)),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=(
                        "merchant",
                        "time_zone",
                        "source",
                        "day",
                        "currency",
                        "handler",
                        "kind",
                    ),
                    name="one_rollup_per_day_and_kind",
                )
            ]
        },
    ),
    migrations.CreateModel(
        name="AttemptRollup",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("begins_at", models.DateTimeField()),
            ("currency", models.CharField(max_length=3)),
            ("succeeded", models.PositiveIntegerField()),
            ("declined", models.PositiveIntegerField()),
            ("retries", models.PositiveIntegerField()),
            ("unfinished", models.JSONField(null=True)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False, on_delete=models.CASCADE, related_name="+", to="orders.merchant"
                ),
            ),
            ("test_succeeded", models.IntegerField(db_default=0, default=0)),
            ("test_declined", models.IntegerField(db_default=0, default=0)),
            ("test_retries", models.IntegerField(db_default=0, default=0)),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("merchant", "begins_at", "currency"),
                    name="one_attempt_rollup_per_period_and_currency",
                )
            ]
        },
    ),
    migrations.CreateModel(
        name="AttemptRollupCursor",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("rolled_until", models.DateTimeField()),
            ("retries_since", models.DateTimeField(null=True)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False, on_delete=models.CASCADE, related_name="+", to="orders.merchant"
                ),
            ),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("merchant",), name="one_attempt_cursor_per_merchant"
                )
            ]
        },
    ),
]
