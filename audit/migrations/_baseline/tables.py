"""The audit log and its hash chain."""

from django.db import migrations, models
from django.db.models import F, Q
from django.db.models.fields.json import KeyTextTransform
from django.db.models.functions import Now

from audit.migrations._operations import auto_id

MODELS = [
    migrations.CreateModel(
        name="MutationAttempt",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("mutation_id", models.CharField(max_length=40)),
            (
                "phase",
                models.CharField(
                    choices=[
                        ("attempted", "Attempted"),
                        ("unresolved", "Unresolved"),
                        ("completed", "Completed"),
                    ],
                    max_length=12,
                ),
            ),
            ("mutation_type", models.CharField(max_length=40)),
            ("merchant_id", models.CharField(max_length=64)),
            ("checkout_session_id", models.CharField(blank=True, default="", max_length=64)),
            ("order_id", models.CharField(blank=True, default="", max_length=64)),
            ("operation_id", models.CharField(blank=True, default="", max_length=64)),
            ("idempotency_key", models.CharField(blank=True, default="", max_length=255)),
            ("generation", models.PositiveIntegerField(default=0)),
            ("actor", models.CharField(max_length=255)),
            ("attempted_at", models.DateTimeField()),
            ("completed_at", models.DateTimeField(null=True)),
            ("local_status", models.CharField(max_length=20)),
            ("from_status", models.CharField(blank=True, default="", max_length=20)),
            ("to_status", models.CharField(blank=True, default="", max_length=20)),
            ("preconditions", models.JSONField(default=list)),
            ("handler_response", models.JSONField(default=dict)),
            ("error_message", models.TextField(blank=True, default="")),
            ("retry_count", models.PositiveIntegerField(default=0)),
            ("request_id", models.CharField(blank=True, default="", max_length=128)),
            ("traceparent", models.CharField(blank=True, default="", max_length=128)),
            ("recorded_at", models.DateTimeField(db_default=Now())),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("mutation_id", "phase"), name="one_line_per_attempt_and_phase"
                ),
                models.CheckConstraint(
                    condition=Q(completed_at__isnull=False, phase="completed")
                    | ~Q(phase="completed") & Q(completed_at__isnull=True),
                    name="completed_lines_say_when",
                ),
            ],
            "indexes": [
                models.Index(fields=["merchant_id", "mutation_id"], name="trail_of_a_merchant"),
                models.Index(
                    condition=~Q(order_id=""),
                    fields=["order_id", "mutation_id"],
                    name="trail_of_an_order",
                ),
                models.Index(
                    condition=~Q(idempotency_key=""),
                    fields=["merchant_id", "idempotency_key", "mutation_id"],
                    name="trail_of_a_key",
                ),
                models.Index(
                    condition=~Q(request_id=""), fields=["request_id"], name="trail_of_a_request"
                ),
                models.Index(
                    KeyTextTransform("mandate_id", "handler_response"),
                    F("local_status"),
                    F("mutation_id"),
                    condition=Q(handler_response__has_key="mandate_id", operation_id=""),
                    name="trail_of_a_mandate",
                ),
            ],
            "verbose_name": "mutation attempt",
        },
    ),
    migrations.CreateModel(
        name="Seal",
        fields=[
            ("number", models.PositiveBigIntegerField(primary_key=True, serialize=False)),
            ("first_id", models.BigIntegerField()),
            ("last_id", models.BigIntegerField()),
            ("line_count", models.PositiveIntegerField()),
            ("previous", models.CharField(max_length=64)),
            ("digest", models.CharField(max_length=64)),
            ("key_id", models.CharField(max_length=8)),
            ("sealed_at", models.DateTimeField(db_default=Now())),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(fields=("previous",), name="one_seal_after_each"),
                models.CheckConstraint(
                    condition=Q(first_id__lte=F("last_id"), line_count__gte=1),
                    name="seals_hold_lines",
                ),
            ]
        },
    ),
    migrations.CreateModel(
        name="Link",
        fields=[
            ("number", models.PositiveBigIntegerField(primary_key=True, serialize=False)),
            ("first_id", models.BigIntegerField()),
            ("last_id", models.BigIntegerField()),
            ("line_count", models.PositiveIntegerField()),
            ("content", models.CharField(max_length=64)),
            ("previous", models.CharField(max_length=64)),
            ("sealed_at", models.DateTimeField()),
            ("digest", models.CharField(max_length=64)),
            ("key_id", models.CharField(max_length=8)),
            ("signature", models.CharField(max_length=64)),
            ("root", models.CharField(blank=True, db_default="", default="", max_length=64)),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(fields=("previous",), name="one_link_after_each"),
                models.CheckConstraint(
                    condition=Q(first_id__lte=F("last_id"), line_count__gte=1),
                    name="links_hold_lines",
                ),
            ],
            "indexes": [models.Index(fields=["last_id"], name="links_by_last_line")],
        },
    ),
    migrations.CreateModel(
        name="Handover",
        fields=[
            ("destination", models.CharField(max_length=64, primary_key=True, serialize=False)),
            ("number", models.PositiveBigIntegerField()),
            ("digest", models.CharField(max_length=64)),
            ("handed_over_at", models.DateTimeField(db_default=Now())),
        ],
    ),
    migrations.CreateModel(
        name="Verification",
        fields=[
            ("id", auto_id()),
            ("through", models.PositiveBigIntegerField(default=0)),
            ("began_at", models.DateTimeField(db_default=Now())),
            ("whole_at", models.DateTimeField(db_default=Now())),
            ("broken", models.TextField(blank=True, default="")),
        ],
    ),
    migrations.CreateModel(
        name="LegacySeal",
        fields=[
            ("number", models.PositiveBigIntegerField(primary_key=True, serialize=False)),
            ("first_id", models.BigIntegerField()),
            ("last_id", models.BigIntegerField()),
            ("line_count", models.PositiveIntegerField()),
            ("previous", models.CharField(max_length=64)),
            ("digest", models.CharField(max_length=64)),
            ("key_id", models.CharField(max_length=8)),
            ("sealed_at", models.DateTimeField()),
        ],
        options={"db_table": "audit_seal", "managed": False},
    ),
    migrations.CreateModel(
        name="CarryOver",
        fields=[
            ("number", models.PositiveBigIntegerField(primary_key=True, serialize=False)),
            ("spans", models.JSONField()),
            ("key_id", models.CharField(max_length=8)),
            ("signature", models.CharField(max_length=64)),
        ],
    ),
]
