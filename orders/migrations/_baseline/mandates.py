"""Mandates, their usage and confirmations."""

from django.db import migrations, models
from django.db.models import F, Q
from django_fsm import FSMField

MODELS = [
    migrations.CreateModel(
        name="Mandate",
        fields=[
            ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="mandates",
                    to="orders.merchant",
                ),
            ),
            ("agent", models.CharField(max_length=100)),
            ("description", models.CharField(blank=True, default="", max_length=200)),
            (
                "status",
                FSMField(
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
                    on_delete=models.PROTECT,
                    related_name="replacements",
                    to="orders.mandate",
                ),
            ),
            ("created_by", models.CharField(max_length=255)),
            ("created_at", models.DateTimeField()),
            ("updated_at", models.DateTimeField()),
            ("event_sequence", models.PositiveIntegerField(default=0)),
            ("approval_above", models.BigIntegerField(null=True)),
            ("time_zone", models.CharField(db_default="UTC", default="UTC", max_length=64)),
            ("enforce", models.BooleanField(db_default=False, default=False)),
            (
                "owner",
                models.ForeignKey(
                    db_index=False,
                    null=True,
                    on_delete=models.PROTECT,
                    related_name="+",
                    to="orders.buyer",
                ),
            ),
        ],
        options={
            "constraints": [
                models.CheckConstraint(
                    condition=Q(
                        Q(max_per_purchase__gte=1),
                        Q(max_per_day__gte=1),
                        Q(max_per_week__gte=1),
                        Q(max_per_month__gte=1),
                        Q(max_total__gte=1),
                        Q(max_purchases__gte=1),
                    ),
                    name="mandate_limits_are_positive",
                ),
                models.CheckConstraint(
                    condition=Q(not_before__lt=F("expires_at")), name="mandates_start_before_expiry"
                ),
            ],
            "indexes": [
                models.Index(fields=["merchant", "-id"], name="mandates_by_time"),
                models.Index(fields=["merchant", "agent", "-id"], name="mandates_by_agent"),
            ],
            "permissions": [("stop_mandate", "Can suspend and revoke mandates")],
        },
    ),
    migrations.CreateModel(
        name="LimitChange",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            (
                "mandate",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="limit_changes",
                    to="orders.mandate",
                ),
            ),
            ("type", models.CharField(max_length=20)),
            ("before", models.BigIntegerField(null=True)),
            ("after", models.BigIntegerField(null=True)),
            ("used", models.BigIntegerField()),
            ("created_at", models.DateTimeField()),
        ],
        options={"indexes": [models.Index(fields=["mandate", "id"], name="limit_changes_by_time")]},
    ),
    migrations.CreateModel(
        name="MandateDay",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            (
                "mandate",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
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
            ]
        },
    ),
    migrations.CreateModel(
        name="Reservation",
        fields=[
            (
                "operation",
                models.OneToOneField(
                    on_delete=models.PROTECT,
                    primary_key=True,
                    related_name="reservation",
                    serialize=False,
                    to="orders.operation",
                ),
            ),
            (
                "mandate",
                models.ForeignKey(
                    db_constraint=False,
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="reservations",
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
            "constraints": [
                models.CheckConstraint(
                    condition=Q(amount__gte=1, held__gte=0, late__gte=0, spent__gte=0),
                    name="reservations_are_never_negative",
                )
            ],
            "indexes": [
                models.Index(fields=["mandate", "-operation"], name="reservations_by_time"),
                models.Index(fields=["mandate", "spent_at"], name="reservations_by_spending"),
                models.Index(condition=Q(held__gt=0), fields=["mandate"], name="reservations_held"),
                models.Index(
                    condition=Q(is_unapproved=True) | Q(late__gt=0) | Q(spent__gt=F("amount")),
                    fields=["mandate"],
                    name="reservations_unchecked",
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
                    on_delete=models.PROTECT,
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
                        ("change_mandate", "Change Mandate"),
                        ("purchase", "Purchase"),
                        ("payout", "Payout"),
                        ("card_payment", "Card Payment"),
                    ],
                    max_length=30,
                ),
            ),
            ("subject", models.CharField(blank=True, default="", max_length=40)),
            ("body", models.JSONField()),
            ("fingerprint", models.CharField(max_length=64)),
            (
                "status",
                FSMField(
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
            "indexes": [
                models.Index(fields=["merchant", "-id"], name="confirmations_by_time"),
                models.Index(fields=["subject", "expires_at"], name="confirmations_by_subject"),
            ]
        },
    ),
]
