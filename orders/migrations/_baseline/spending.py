"""Virtual cards and payouts."""

from django.db import migrations, models
from django.db.models import F, Q

MODELS = [
    migrations.CreateModel(
        name="Card",
        fields=[
            ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="cards",
                    to="orders.merchant",
                ),
            ),
            (
                "mandate",
                models.ForeignKey(
                    on_delete=models.PROTECT, related_name="cards", to="orders.mandate"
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
            ("provider_limits", models.JSONField(null=True)),
            ("limits_due_at", models.DateTimeField(null=True)),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    condition=~Q(reference=""),
                    fields=("reference", "merchant", "handler"),
                    name="one_card_per_provider_reference",
                ),
                models.CheckConstraint(
                    condition=~Q(status="active") | Q(provider_state="active", target="active"),
                    name="active_cards_are_confirmed",
                ),
            ],
            "indexes": [
                models.Index(fields=["merchant", "-id"], name="cards_by_time"),
                models.Index(fields=["merchant", "last4"], name="cards_by_last4"),
                models.Index(
                    condition=Q(next_sync_at__isnull=False),
                    fields=["next_sync_at"],
                    name="cards_to_sync",
                ),
            ],
            "permissions": [("freeze_card", "Can freeze and close cards")],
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
                    on_delete=models.PROTECT,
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
            ("hold_ends_at", models.DateTimeField(null=True)),
            ("is_tolerated", models.BooleanField(db_default=False, default=False)),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("reference", "card"), name="one_authorization_per_provider_reference"
                )
            ],
            "indexes": [
                models.Index(fields=["card", "-id"], name="authorizations_by_time"),
                models.Index(
                    condition=Q(next_sync_at__isnull=False),
                    fields=["next_sync_at"],
                    name="authorizations_to_sync",
                ),
                models.Index(
                    condition=Q(unapproved_at__isnull=False),
                    fields=["unapproved_at"],
                    name="authorizations_unapproved",
                ),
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
                    on_delete=models.PROTECT,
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
            ]
        },
    ),
    migrations.CreateModel(
        name="Beneficiary",
        fields=[
            ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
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
            "constraints": [
                models.CheckConstraint(
                    condition=Q(status__in=["onboarding", "active"]) & ~Q(destination="")
                    | Q(destination="", status__in=["pending", "indeterminate", "failed"]),
                    name="only_saved_beneficiaries_have_a_destination",
                )
            ],
            "indexes": [
                models.Index(fields=["merchant", "-id"], name="beneficiaries_by_time"),
                models.Index(fields=["destination"], name="beneficiaries_by_destination"),
            ],
            "verbose_name_plural": "beneficiaries",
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
                    on_delete=models.PROTECT,
                    related_name="payouts",
                    to="orders.merchant",
                ),
            ),
            (
                "mandate",
                models.ForeignKey(
                    on_delete=models.PROTECT, related_name="payouts", to="orders.mandate"
                ),
            ),
            (
                "beneficiary",
                models.ForeignKey(
                    on_delete=models.PROTECT, related_name="payouts", to="orders.beneficiary"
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
            ("is_superseded", models.BooleanField(db_default=False, default=False)),
        ],
        options={
            "constraints": [
                models.CheckConstraint(
                    condition=Q(amount__gte=1)
                    & (
                        Q(amount_returned=0)
                        | Q(amount_returned__gt=0, amount_returned__lte=F("amount"), status="paid")
                    ),
                    name="payouts_return_only_what_was_paid",
                ),
                models.UniqueConstraint(
                    condition=Q(status__in=["pending", "indeterminate", "paid"])
                    & Q(is_late=False)
                    & Q(is_superseded=False),
                    fields=("beneficiary", "reference"),
                    name="one_live_payout_per_reference",
                ),
            ],
            "indexes": [
                models.Index(fields=["merchant", "-id"], name="payouts_by_time"),
                models.Index(fields=["reference", "merchant"], name="payouts_by_reference"),
                models.Index(fields=["merchant", "created_at"], name="payouts_by_creation"),
                models.Index(
                    condition=Q(is_late=True), fields=["merchant"], name="payouts_found_late"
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
                    on_delete=models.PROTECT,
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
                    null=True, on_delete=models.PROTECT, related_name="+", to="orders.payout"
                ),
            ),
            ("found_at", models.DateTimeField()),
            ("reference", models.TextField(blank=True, db_default="", default="")),
            ("livemode", models.BooleanField(null=True)),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("merchant", "handler", "provider_reference"),
                    name="one_orphan_per_provider_payout",
                )
            ]
        },
    ),
]
