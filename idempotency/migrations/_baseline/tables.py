"""Idempotency records, the request log and the outbox."""

from django.db import migrations, models
from django.db.models import F, Q
from django.db.models.functions import Now

MODELS = [
    migrations.CreateModel(
        name="Arrival",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("merchant", models.CharField(max_length=64)),
            ("key", models.CharField(max_length=255)),
            ("subject", models.CharField(max_length=64)),
            ("actor", models.CharField(max_length=255)),
            ("request_id", models.CharField(max_length=128)),
            ("traceparent", models.CharField(blank=True, default="", max_length=128)),
            ("fingerprint", models.CharField(blank=True, default="", max_length=64)),
            ("outcome", models.CharField(max_length=40)),
            ("arrived_at", models.DateTimeField()),
            ("route", models.CharField(blank=True, db_default="", default="", max_length=100)),
            ("sent_key", models.CharField(blank=True, db_default="", default="", max_length=255)),
            ("platform", models.CharField(blank=True, db_default="", default="", max_length=600)),
        ],
        options={
            "indexes": [
                models.Index(fields=["merchant", "key", "arrived_at"], name="arrivals_for_a_key"),
                models.Index(fields=["merchant", "subject"], name="arrivals_about_a_subject"),
                models.Index(fields=["arrived_at"], name="arrivals_by_time"),
                models.Index(fields=["request_id"], name="arrivals_of_a_request"),
                models.Index(
                    condition=~Q(sent_key=""), fields=["sent_key"], name="arrivals_by_sent_key"
                ),
            ]
        },
    ),
    migrations.CreateModel(
        name="IdempotencyRecord",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("merchant", models.CharField(max_length=64)),
            ("key", models.CharField(max_length=255)),
            ("generation", models.PositiveIntegerField()),
            ("fingerprint", models.CharField(max_length=64)),
            ("actor", models.CharField(max_length=255)),
            ("route", models.CharField(max_length=100)),
            ("subject", models.CharField(max_length=64)),
            ("request_id", models.CharField(max_length=128)),
            ("traceparent", models.CharField(blank=True, default="", max_length=128)),
            (
                "state",
                models.CharField(
                    choices=[
                        ("open", "Open"),
                        ("unresolved", "Unresolved"),
                        ("released", "Released"),
                        ("answered", "Answered"),
                    ],
                    max_length=10,
                ),
            ),
            ("operation_id", models.CharField(blank=True, default="", max_length=64)),
            ("result_id", models.CharField(blank=True, default="", max_length=64)),
            ("first_seen_at", models.DateTimeField()),
            ("answered_at", models.DateTimeField(null=True)),
            ("expires_at", models.DateTimeField(null=True)),
            ("answer_status", models.PositiveSmallIntegerField(null=True)),
            ("answer_headers", models.JSONField(default=dict)),
            ("answer_body", models.BinaryField(null=True)),
            ("bound_to", models.CharField(max_length=64, null=True)),
            ("sent_key", models.CharField(blank=True, db_default="", default="", max_length=255)),
            ("platform", models.CharField(blank=True, db_default="", default="", max_length=600)),
            ("min_window", models.DurationField(null=True)),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("merchant", "key", "generation"),
                    name="one_record_per_key_and_generation",
                ),
                models.UniqueConstraint(
                    condition=~Q(state="answered"),
                    fields=("merchant", "key"),
                    name="one_unfinished_record_per_key",
                ),
                models.CheckConstraint(
                    condition=Q(answer_status__isnull=False)
                    & Q(answered_at__isnull=False)
                    & Q(state="answered")
                    & Q(expires_at__isnull=False)
                    | ~Q(state="answered")
                    & Q(answer_status__isnull=True)
                    & Q(expires_at__isnull=True),
                    name="only_answered_records_have_an_answer",
                ),
                models.CheckConstraint(
                    condition=~Q(answer_status__gte=500) & ~Q(answer_status=202),
                    name="no_stored_answer_is_a_guess",
                ),
                models.UniqueConstraint(
                    fields=("merchant", "key", "bound_to"), name="one_record_per_key_and_subject"
                ),
            ],
            "indexes": [
                models.Index(fields=["merchant", "subject"], name="records_about_a_subject"),
                models.Index(fields=["expires_at"], name="records_by_expiry"),
                models.Index(
                    condition=~Q(sent_key=""), fields=["sent_key"], name="records_by_sent_key"
                ),
            ],
            "verbose_name": "idempotency record",
        },
    ),
    migrations.CreateModel(
        name="OutboxEvent",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("event_id", models.CharField(max_length=40)),
            ("topic", models.CharField(max_length=64)),
            ("merchant", models.CharField(max_length=64)),
            ("subject", models.CharField(max_length=64)),
            ("sequence", models.PositiveIntegerField()),
            ("payload", models.JSONField()),
            ("traceparent", models.CharField(blank=True, default="", max_length=128)),
            ("created_at", models.DateTimeField(db_default=Now())),
            ("due_at", models.DateTimeField()),
            ("attempts", models.PositiveIntegerField(default=0)),
            ("lease_until", models.DateTimeField(null=True)),
            ("delivered_at", models.DateTimeField(null=True)),
            ("parked_at", models.DateTimeField(null=True)),
            ("last_error", models.TextField(blank=True, default="")),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(fields=("event_id",), name="one_row_per_event"),
                models.UniqueConstraint(
                    fields=("subject", "sequence"), name="one_event_per_subject_and_sequence"
                ),
                models.CheckConstraint(
                    condition=Q(delivered_at__isnull=True) | Q(parked_at__isnull=True),
                    name="delivered_or_parked_not_both",
                ),
                models.CheckConstraint(
                    condition=Q(lease_until__isnull=True) | Q(attempts__gt=0),
                    name="a_lease_counts_as_an_attempt",
                ),
            ],
            "indexes": [
                models.Index(
                    condition=Q(parked_at__isnull=False), fields=["parked_at"], name="events_parked"
                ),
                models.Index(
                    condition=Q(delivered_at__isnull=True, topic__startswith="sync."),
                    fields=["merchant", "id"],
                    name="events_to_number",
                ),
                models.Index(
                    models.ExpressionWrapper(~Q(topic__startswith="sync."), models.BooleanField()),
                    F("due_at"),
                    F("id"),
                    condition=Q(delivered_at__isnull=True, parked_at__isnull=True),
                    name="events_to_claim",
                ),
            ],
            "verbose_name": "outbox event",
        },
    ),
]
