"""Operations, and the payments that providers report."""

from django.db import migrations, models
from django.db.models import F, Q
from django.db.models.functions import Coalesce, Now
from django.db.models.lookups import IsNull
from django_fsm import ConcurrentTransitionMixin, FSMField

from orders.models.buyers import RequestedBuyerEmail

MODELS = [
    migrations.CreateModel(
        name="Operation",
        fields=[
            ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
            (
                "type",
                models.CharField(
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
            (
                "status",
                FSMField(
                    choices=[
                        ("accepted", "Accepted"),
                        ("submitting", "Submitting"),
                        ("succeeded", "Succeeded"),
                        ("failed", "Failed"),
                        ("indeterminate", "Indeterminate"),
                        ("cancelled", "Cancelled"),
                    ],
                    default="accepted",
                    max_length=15,
                ),
            ),
            ("amount", models.BigIntegerField()),
            ("currency", models.CharField(max_length=3)),
            ("handler", models.CharField(max_length=40)),
            ("handler_key", models.CharField(max_length=255)),
            ("handler_request", models.JSONField(default=dict)),
            ("reference", models.CharField(blank=True, default="", max_length=255)),
            ("planned_order_id", models.CharField(max_length=24)),
            ("idempotency_key", models.CharField(max_length=255)),
            ("generation", models.PositiveIntegerField()),
            ("mutation_id", models.CharField(max_length=40)),
            ("root_id", models.CharField(max_length=40)),
            ("retry_count", models.PositiveIntegerField(default=0)),
            ("actor", models.CharField(max_length=255)),
            ("request_id", models.CharField(max_length=128)),
            ("traceparent", models.CharField(blank=True, default="", max_length=128)),
            ("error_code", models.CharField(blank=True, default="", max_length=64)),
            ("error_message", models.TextField(blank=True, default="")),
            ("misconfigured", models.BooleanField(default=False)),
            ("created_at", models.DateTimeField()),
            ("submitted_at", models.DateTimeField(null=True)),
            ("settled_at", models.DateTimeField(null=True)),
            ("looks", models.PositiveIntegerField(default=0)),
            ("next_look_at", models.DateTimeField(null=True)),
            ("looking_until", models.DateTimeField(null=True)),
            (
                "checkout",
                models.ForeignKey(
                    null=True,
                    on_delete=models.PROTECT,
                    related_name="operations",
                    to="orders.checkoutsession",
                ),
            ),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="operations",
                    to="orders.merchant",
                ),
            ),
            (
                "record",
                models.ForeignKey(
                    on_delete=models.PROTECT,
                    related_name="operations",
                    to="idempotency.idempotencyrecord",
                ),
            ),
            (
                "order",
                models.ForeignKey(
                    null=True,
                    on_delete=models.PROTECT,
                    related_name="operations",
                    to="orders.order",
                ),
            ),
            ("contradicted_by", models.CharField(blank=True, default="", max_length=255)),
            ("released_at", models.DateTimeField(null=True)),
            ("reversed_at", models.DateTimeField(null=True)),
            ("contradiction_ended_at", models.DateTimeField(null=True)),
            ("credentials", models.CharField(blank=True, db_default="", default="", max_length=64)),
            ("provider_sent_at", models.DateTimeField(null=True)),
            ("provider_missed_at", models.DateTimeField(null=True)),
            ("payment_method", models.JSONField(db_default={}, default=dict)),
            (
                "trace_reference",
                models.CharField(blank=True, db_default="", default="", max_length=100),
            ),
            ("action_expires_at", models.DateTimeField(null=True)),
            (
                "decline_code",
                models.CharField(blank=True, db_default="", default="", max_length=64),
            ),
            ("may_complete_late", models.BooleanField(db_default=False, default=False)),
            (
                "pending_reason",
                models.CharField(blank=True, db_default="", default="", max_length=64),
            ),
            (
                "waiting_for",
                models.CharField(
                    blank=True,
                    choices=[("buyer", "Buyer"), ("provider", "Provider")],
                    db_default="",
                    default="",
                    max_length=10,
                ),
            ),
            ("cancel_requested_at", models.DateTimeField(null=True)),
            ("prepared", models.CharField(blank=True, db_default="", default="", max_length=255)),
            (
                "token_digest",
                models.CharField(blank=True, db_default="", default="", max_length=64),
            ),
            (
                "provider_credential",
                models.ForeignKey(
                    db_index=False,
                    null=True,
                    on_delete=models.PROTECT,
                    related_name="+",
                    to="orders.providercredential",
                ),
            ),
            (
                "card",
                models.ForeignKey(
                    db_index=False,
                    null=True,
                    on_delete=models.PROTECT,
                    related_name="operations",
                    to="orders.card",
                ),
            ),
            (
                "beneficiary",
                models.ForeignKey(
                    db_index=False,
                    null=True,
                    on_delete=models.PROTECT,
                    related_name="operations",
                    to="orders.beneficiary",
                ),
            ),
            (
                "payout",
                models.ForeignKey(
                    db_index=False,
                    null=True,
                    on_delete=models.PROTECT,
                    related_name="operations",
                    to="orders.payout",
                ),
            ),
            (
                "mandate",
                models.ForeignKey(
                    db_index=False,
                    null=True,
                    on_delete=models.PROTECT,
                    related_name="operations",
                    to="orders.mandate",
                ),
            ),
            ("mismatch_amount", models.BigIntegerField(null=True)),
            (
                "mismatch_currency",
                models.CharField(blank=True, db_default="", default="", max_length=3),
            ),
            (
                "mismatch_status",
                models.CharField(blank=True, db_default="", default="", max_length=10),
            ),
            ("mismatch_refunded", models.BigIntegerField(null=True)),
            (
                "reversal_reason",
                models.CharField(blank=True, db_default="", default="", max_length=100),
            ),
            ("livemode", models.BooleanField(null=True)),
            (
                "action_url_sealed",
                models.TextField(blank=True, db_default="", default="", editable=False),
            ),
            ("continued_at", models.DateTimeField(null=True)),
            ("planned_serial", models.BigIntegerField(null=True)),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("merchant", "handler", "handler_key", "retry_count"),
                    name="one_operation_per_handler_key_and_try",
                ),
                models.UniqueConstraint(
                    condition=~Q(status__in=["failed", "cancelled"]),
                    fields=("merchant", "handler", "handler_key"),
                    name="one_live_operation_per_handler_key",
                ),
                models.UniqueConstraint(
                    condition=Q(type__in=["charge", "refund"])
                    & ~Q(reference="")
                    & Q(status="succeeded"),
                    fields=("merchant", "handler", "type", "reference"),
                    name="one_operation_per_provider_reference",
                ),
                models.CheckConstraint(
                    condition=Q(status__in=["accepted", "cancelled"])
                    | Q(submitted_at__isnull=False),
                    name="sent_operations_say_when",
                ),
                models.CheckConstraint(
                    condition=Q(
                        settled_at__isnull=False, status__in=["succeeded", "failed", "cancelled"]
                    )
                    | Q(
                        settled_at__isnull=True,
                        status__in=["accepted", "submitting", "indeterminate"],
                    ),
                    name="ended_operations_say_when",
                ),
                models.CheckConstraint(
                    condition=~Q(status="indeterminate") | Q(next_look_at__isnull=False),
                    name="indeterminate_operations_are_looked_up",
                ),
                models.UniqueConstraint(
                    condition=Q(released_at__isnull=True)
                    & Q(type="charge")
                    & ~Q(status__in=["failed", "cancelled"]),
                    fields=("checkout",),
                    name="one_live_charge_per_checkout",
                ),
                models.UniqueConstraint(
                    condition=Q(type__in=["capture", "void"])
                    & ~Q(status__in=["failed", "cancelled"]),
                    fields=("order",),
                    name="one_live_capture_or_void_per_order",
                ),
                models.CheckConstraint(
                    condition=Q(released_at__isnull=True) | Q(status="succeeded", type="charge"),
                    name="only_made_charges_are_released",
                ),
                models.CheckConstraint(
                    condition=Q(reversed_at__isnull=True) | Q(status="succeeded", type="refund"),
                    name="only_made_refunds_are_reversed",
                ),
                models.UniqueConstraint(
                    condition=~Q(token_digest="") & ~Q(status__in=["failed", "cancelled"]),
                    fields=("token_digest",),
                    name="one_live_charge_per_exclusive_token",
                ),
                models.CheckConstraint(
                    condition=~Q(type__in=("charge", "capture", "refund", "void"))
                    | Q(
                        beneficiary__isnull=True,
                        card__isnull=True,
                        checkout__isnull=False,
                        payout__isnull=True,
                    ),
                    name="checkout_operations_have_their_subject",
                ),
                models.CheckConstraint(
                    condition=~Q(
                        type__in=(
                            "card_issue",
                            "activate",
                            "freeze",
                            "unfreeze",
                            "close",
                            "card_spend",
                        )
                    )
                    | Q(
                        beneficiary__isnull=True,
                        card__isnull=False,
                        checkout__isnull=True,
                        payout__isnull=True,
                    ),
                    name="card_operations_have_their_subject",
                ),
                models.CheckConstraint(
                    condition=~Q(type__in=("onboarding",))
                    | Q(
                        beneficiary__isnull=False,
                        card__isnull=True,
                        checkout__isnull=True,
                        payout__isnull=True,
                    ),
                    name="beneficiary_operations_have_their_subject",
                ),
                models.CheckConstraint(
                    condition=~Q(type__in=("payout",))
                    | Q(
                        beneficiary__isnull=True,
                        card__isnull=True,
                        checkout__isnull=True,
                        payout__isnull=False,
                    ),
                    name="payout_operations_have_their_subject",
                ),
                models.CheckConstraint(
                    condition=Q(mandate__isnull=False) | ~Q(type__in=["payout", "card_spend"]),
                    name="payouts_and_card_spends_have_a_mandate",
                ),
                models.CheckConstraint(
                    condition=Q(amount__gte=1)
                    & ~Q(
                        type__in=(
                            "card_issue",
                            "activate",
                            "freeze",
                            "unfreeze",
                            "close",
                            "onboarding",
                        )
                    )
                    | Q(
                        amount=0,
                        type__in=(
                            "card_issue",
                            "activate",
                            "freeze",
                            "unfreeze",
                            "close",
                            "onboarding",
                        ),
                    ),
                    name="operations_move_something",
                ),
                models.CheckConstraint(
                    condition=~Q(type__in=["capture", "refund", "void"]) | Q(order__isnull=False),
                    name="captures_voids_and_refunds_have_an_order",
                ),
                models.UniqueConstraint(
                    Coalesce("card", "beneficiary", "payout"),
                    condition=Q(type__in=("card_issue", "onboarding", "payout"))
                    & ~Q(status__in=["failed", "cancelled"]),
                    name="one_live_creation_per_subject",
                ),
                models.UniqueConstraint(
                    condition=Q(status="succeeded")
                    & Q(type__in=("card_issue", "onboarding", "payout"))
                    & ~Q(reference=""),
                    fields=("merchant", "handler", "type", "reference"),
                    name="one_creation_per_provider_reference",
                ),
                models.UniqueConstraint(
                    condition=Q(
                        status__in=["submitting", "indeterminate"],
                        type__in=("card_issue", "activate", "freeze", "unfreeze", "close"),
                    ),
                    fields=("card",),
                    name="one_open_write_per_card",
                ),
            ],
            "indexes": [
                models.Index(fields=["merchant", "-created_at", "-id"], name="operations_by_time"),
                models.Index(fields=["merchant", "idempotency_key"], name="operations_by_key"),
                models.Index(
                    condition=Q(status="indeterminate"),
                    fields=["next_look_at"],
                    name="operations_to_look_up",
                ),
                models.Index(
                    condition=Q(status__in=["accepted", "submitting"]),
                    fields=["created_at"],
                    name="operations_under_way",
                ),
                models.Index(
                    condition=~Q(reference=""), fields=["reference"], name="operations_by_reference"
                ),
                models.Index(fields=["root_id", "retry_count"], name="operations_by_root"),
                models.Index(
                    condition=~Q(contradicted_by=""),
                    fields=["merchant"],
                    name="operations_contradicted",
                ),
                models.Index(
                    condition=Q(order__isnull=True, status="succeeded", type="charge"),
                    fields=["merchant"],
                    name="charges_without_an_order",
                ),
                models.Index(
                    F("merchant"),
                    RequestedBuyerEmail("handler_request"),
                    condition=Q(IsNull(RequestedBuyerEmail("handler_request"), False)),
                    name="operations_by_buyers_email",
                ),
                models.Index(
                    condition=Q(status="failed", type="charge"),
                    fields=["merchant", "-created_at", "-id"],
                    name="charges_that_failed",
                ),
                models.Index(
                    condition=Q(status="failed", type="charge"),
                    fields=["-created_at", "-id"],
                    name="charges_that_failed_everywhere",
                ),
                models.Index(
                    condition=Q(type="refund")
                    & (Q(reversed_at__isnull=False) | Q(status="failed")),
                    fields=["merchant"],
                    name="refunds_that_failed",
                ),
                models.Index(
                    condition=Q(misconfigured=True),
                    fields=["settled_at"],
                    name="operations_misconfigured",
                ),
                models.Index(
                    condition=Q(card__isnull=False),
                    fields=["card", "id"],
                    name="operations_by_card",
                ),
                models.Index(
                    condition=Q(beneficiary__isnull=False),
                    fields=["beneficiary", "id"],
                    name="operations_by_beneficiary",
                ),
                models.Index(
                    condition=Q(payout__isnull=False),
                    fields=["payout", "id"],
                    name="operations_by_payout",
                ),
                models.Index(
                    condition=Q(mismatch_amount__isnull=False),
                    fields=["mismatch_amount", "merchant"],
                    name="operations_by_mismatch_amount",
                ),
                models.Index(
                    condition=Q(status="succeeded", type="refund"),
                    fields=["merchant", "submitted_at"],
                    name="refunds_by_time",
                ),
                models.Index(
                    condition=Q(reversed_at__isnull=False),
                    fields=["merchant", "reversed_at"],
                    name="refunds_by_reversal_time",
                ),
                models.Index(
                    condition=Q(type__in=["capture", "refund"]),
                    fields=["amount", "merchant"],
                    name="captures_and_refunds_by_amount",
                ),
                models.Index(
                    condition=~Q(trace_reference=""),
                    fields=["trace_reference"],
                    name="refunds_by_bank_reference",
                ),
                models.Index(
                    condition=Q(status="failed", type="charge"),
                    fields=["checkout"],
                    name="failed_charges_by_checkout",
                ),
            ],
            "permissions": [
                ("look_up_operation", "Can look operations up at the provider"),
                ("cancel_operation", "Can cancel accepted operations"),
                ("resolve_operation", "Can settle operations by hand"),
            ],
        },
        bases=(ConcurrentTransitionMixin, models.Model),
    ),
    migrations.CreateModel(
        name="ProviderEvent",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("handler", models.CharField(max_length=40)),
            ("event_id", models.CharField(max_length=255)),
            ("type", models.CharField(max_length=100)),
            ("reference", models.CharField(blank=True, default="", max_length=255)),
            ("operation_id", models.CharField(blank=True, default="", max_length=40)),
            ("evidence", models.JSONField(default=dict)),
            ("body_sha256", models.CharField(max_length=64)),
            ("received_at", models.DateTimeField()),
            ("processed_at", models.DateTimeField(null=True)),
            ("effect", models.CharField(blank=True, default="", max_length=100)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="events",
                    to="orders.merchant",
                ),
            ),
            ("payment", models.CharField(blank=True, db_default="", default="", max_length=255)),
            ("due_at", models.DateTimeField(null=True)),
            ("pending", models.JSONField(null=True)),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("merchant", "handler", "event_id"), name="one_row_per_provider_event"
                )
            ],
            "indexes": [
                models.Index(fields=["reference"], name="provider_events_by_reference"),
                models.Index(fields=["operation_id"], name="provider_events_by_operation"),
                models.Index(fields=["payment"], name="provider_events_by_payment"),
                models.Index(
                    condition=Q(processed_at=None), fields=["due_at"], name="provider_events_due"
                ),
                models.Index(
                    fields=["merchant", "type", "received_at"], name="provider_events_by_type"
                ),
            ],
            "verbose_name": "provider event",
        },
    ),
    migrations.CreateModel(
        name="ExternalMovement",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            (
                "kind",
                models.CharField(
                    choices=[("refund", "Refund"), ("dispute", "Dispute")], max_length=10
                ),
            ),
            ("handler", models.CharField(max_length=40)),
            ("reference", models.CharField(max_length=255)),
            ("amount", models.BigIntegerField()),
            ("currency", models.CharField(max_length=3)),
            (
                "status",
                models.CharField(
                    choices=[
                        ("pending", "Pending"),
                        ("succeeded", "Succeeded"),
                        ("failed", "Failed"),
                        ("inquiry", "Inquiry"),
                        ("open", "Open"),
                        ("won", "Won"),
                        ("lost", "Lost"),
                    ],
                    max_length=10,
                ),
            ),
            ("reason", models.CharField(blank=True, default="", max_length=100)),
            ("overlaps", models.BooleanField(default=False)),
            ("created_at", models.DateTimeField(db_default=Now())),
            ("updated_at", models.DateTimeField(db_default=Now())),
            (
                "merchant",
                models.ForeignKey(
                    on_delete=models.PROTECT,
                    related_name="external_movements",
                    to="orders.merchant",
                ),
            ),
            (
                "operation",
                models.ForeignKey(
                    null=True,
                    on_delete=models.PROTECT,
                    related_name="external_movements",
                    to="orders.operation",
                ),
            ),
            (
                "order",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="external_movements",
                    to="orders.order",
                ),
            ),
            (
                "operation_name",
                models.CharField(blank=True, db_default="", default="", max_length=64),
            ),
            (
                "request_digits",
                models.CharField(blank=True, db_default="", default="", max_length=64),
            ),
            (
                "trace_reference",
                models.CharField(blank=True, db_default="", default="", max_length=100),
            ),
            ("answer_due_at", models.DateTimeField(null=True)),
            (
                "pending_reason",
                models.CharField(blank=True, db_default="", default="", max_length=64),
            ),
            ("made_at", models.DateTimeField(null=True)),
            (
                "failure_reason",
                models.CharField(blank=True, db_default="", default="", max_length=100),
            ),
            ("is_under_review", models.BooleanField(db_default=False, default=False)),
            ("withdrawn_at", models.DateTimeField(null=True)),
        ],
        options={
            "constraints": [
                models.CheckConstraint(
                    condition=Q(kind="refund", status__in=["pending", "succeeded", "failed"])
                    | Q(kind="dispute", status__in=["inquiry", "open", "won", "lost"]),
                    name="external_movements_end_as_their_kind_does",
                ),
                models.UniqueConstraint(
                    fields=("order", "kind", "handler", "reference"),
                    name="one_row_per_movement_of_an_order",
                ),
            ],
            "indexes": [
                models.Index(
                    condition=Q(overlaps=True), fields=["merchant"], name="overlapping_movements"
                ),
                models.Index(fields=["reference"], name="movements_by_reference"),
                models.Index(
                    condition=Q(status__in=["open", "inquiry", "failed", "pending"]),
                    fields=["merchant", "status"],
                    name="movements_to_act_on",
                ),
                models.Index(fields=["amount", "merchant"], name="movements_by_amount"),
                models.Index(
                    condition=~Q(trace_reference=""),
                    fields=["trace_reference"],
                    name="movements_by_bank_reference",
                ),
                models.Index(
                    condition=~Q(request_digits=""),
                    fields=["request_digits"],
                    name="movements_by_request",
                ),
            ],
        },
    ),
    migrations.CreateModel(
        name="OrphanCharge",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("handler", models.CharField(max_length=40)),
            ("reference", models.CharField(max_length=255)),
            ("operation_name", models.CharField(max_length=64)),
            ("planned_order_id", models.CharField(blank=True, default="", max_length=64)),
            ("request_digits", models.CharField(blank=True, default="", max_length=64)),
            ("checkout_session_id", models.CharField(blank=True, default="", max_length=64)),
            ("amount", models.BigIntegerField()),
            ("currency", models.CharField(max_length=3)),
            ("made_at", models.DateTimeField()),
            ("found_at", models.DateTimeField(db_default=Now())),
            ("released_at", models.DateTimeField(null=True)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="orphan_charges",
                    to="orders.merchant",
                ),
            ),
            (
                "operation",
                models.ForeignKey(
                    null=True,
                    on_delete=models.PROTECT,
                    related_name="orphan_charges",
                    to="orders.operation",
                ),
            ),
            (
                "shop_order_digits",
                models.CharField(blank=True, db_default="", default="", max_length=64),
            ),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("merchant", "handler", "reference"), name="one_row_per_orphan_charge"
                ),
                models.CheckConstraint(
                    condition=Q(operation__isnull=True) | Q(released_at__isnull=True),
                    name="released_orphan_charges_have_no_operation",
                ),
            ],
            "indexes": [
                models.Index(
                    condition=Q(operation__isnull=True),
                    fields=["merchant", "found_at"],
                    name="orphan_charges_without_order",
                )
            ],
        },
    ),
]
