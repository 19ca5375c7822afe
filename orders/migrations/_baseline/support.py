"""Refund approvals, shipments, buyers' requests and comments."""

from django.db import migrations, models
from django.db.models import F, Q
from django.db.models.functions import Now
from django_fsm import ConcurrentTransitionMixin, FSMField

MODELS = [
    migrations.CreateModel(
        name="RefundRequest",
        fields=[
            ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
            (
                "status",
                FSMField(
                    choices=[
                        ("waiting", "Waiting"),
                        ("approved", "Approved"),
                        ("refused", "Refused"),
                    ],
                    default="waiting",
                    max_length=10,
                ),
            ),
            ("amount", models.BigIntegerField()),
            ("currency", models.CharField(max_length=3)),
            ("reason", models.CharField(max_length=500)),
            ("amount_refunded_seen", models.BigIntegerField()),
            ("idempotency_key", models.CharField(max_length=255)),
            ("asked_by", models.CharField(max_length=255)),
            ("asked_at", models.DateTimeField(db_default=Now())),
            ("decided_by", models.CharField(blank=True, default="", max_length=255)),
            ("decided_at", models.DateTimeField(null=True)),
            ("note", models.CharField(blank=True, default="", max_length=500)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="refund_requests",
                    to="orders.merchant",
                ),
            ),
            (
                "order",
                models.ForeignKey(
                    on_delete=models.PROTECT, related_name="refund_requests", to="orders.order"
                ),
            ),
            ("amount_refund_pending_seen", models.BigIntegerField(db_default=0, default=0)),
            ("items", models.JSONField(null=True)),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("merchant", "idempotency_key"), name="one_refund_request_per_key"
                ),
                models.UniqueConstraint(
                    condition=Q(status="waiting"),
                    fields=("order",),
                    name="one_waiting_refund_request_per_order",
                ),
                models.CheckConstraint(
                    condition=Q(amount__gte=1), name="refund_requests_ask_for_something"
                ),
                models.CheckConstraint(
                    condition=Q(decided_at__isnull=True, decided_by="", status="waiting")
                    | Q(decided_at__isnull=False)
                    & Q(status__in=["approved", "refused"])
                    & ~Q(decided_by=""),
                    name="decided_refund_requests_say_by_whom_and_when",
                ),
                models.CheckConstraint(
                    condition=~Q(decided_by=F("asked_by"), status="approved"),
                    name="nobody_approves_their_own_refund_request",
                ),
            ],
            "indexes": [
                models.Index(
                    condition=Q(status="waiting"),
                    fields=["asked_at"],
                    name="refund_requests_waiting",
                )
            ],
            "permissions": [("decide_refundrequest", "Can approve and refuse refund requests")],
            "verbose_name": "refund request",
        },
        bases=(ConcurrentTransitionMixin, models.Model),
    ),
    migrations.CreateModel(
        name="OfflineRefund",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("amount", models.BigIntegerField()),
            ("note", models.CharField(max_length=500)),
            ("recorded_by", models.CharField(max_length=255)),
            ("created_at", models.DateTimeField()),
            (
                "order",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="offline_refunds",
                    to="orders.order",
                ),
            ),
        ],
        options={
            "constraints": [
                models.CheckConstraint(
                    condition=Q(amount__gt=0) & ~Q(note="") & ~Q(recorded_by=""),
                    name="offline_refunds_have_amount_note_and_author",
                )
            ],
            "indexes": [models.Index(fields=["order"], name="offline_refunds_of_an_order")],
        },
    ),
    migrations.CreateModel(
        name="OrderRequest",
        fields=[
            ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
            (
                "type",
                models.CharField(
                    choices=[("cancel", "Cancel"), ("return", "Return")], max_length=10
                ),
            ),
            (
                "status",
                FSMField(
                    choices=[
                        ("pending", "Pending"),
                        ("accepted", "Accepted"),
                        ("declined", "Declined"),
                    ],
                    default="pending",
                    max_length=10,
                ),
            ),
            ("line_items", models.JSONField(default=list)),
            ("reason", models.CharField(blank=True, default="", max_length=500)),
            ("requested_by", models.CharField(max_length=255)),
            ("created_at", models.DateTimeField(db_default=Now())),
            ("decided_by", models.CharField(blank=True, default="", max_length=255)),
            ("decided_at", models.DateTimeField(null=True)),
            ("message", models.CharField(blank=True, default="", max_length=500)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="order_requests",
                    to="orders.merchant",
                ),
            ),
            (
                "order",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="requests",
                    to="orders.order",
                ),
            ),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    condition=Q(status="pending"),
                    fields=("order",),
                    name="one_pending_request_per_order",
                )
            ],
            "indexes": [
                models.Index(fields=["order", "created_at"], name="requests_of_an_order"),
                models.Index(
                    condition=Q(status="pending"),
                    fields=["merchant", "created_at"],
                    name="pending_order_requests",
                ),
            ],
        },
        bases=(ConcurrentTransitionMixin, models.Model),
    ),
    migrations.CreateModel(
        name="ShipmentBatch",
        fields=[
            ("id", models.UUIDField(primary_key=True, serialize=False)),
            ("actor", models.CharField(max_length=255)),
            ("created_at", models.DateTimeField(db_default=Now())),
            ("confirmed_at", models.DateTimeField(null=True)),
            ("source", models.TextField(blank=True, db_default="", default="")),
        ],
        options={
            "indexes": [models.Index(fields=["created_at"], name="shipment_batches_by_time")],
            "verbose_name_plural": "shipment batches",
        },
    ),
    migrations.CreateModel(
        name="ShipmentLine",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("number", models.PositiveIntegerField()),
            ("text", models.CharField(max_length=500)),
            ("carrier", models.CharField(blank=True, max_length=100)),
            ("tracking_number", models.CharField(blank=True, max_length=200)),
            (
                "status",
                models.CharField(
                    choices=[
                        ("ready", "Ready"),
                        ("left_out", "Left Out"),
                        ("shipped", "Shipped"),
                        ("refused", "Refused"),
                    ],
                    default="ready",
                    max_length=10,
                ),
            ),
            ("detail", models.TextField(blank=True)),
            (
                "batch",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.CASCADE,
                    related_name="lines",
                    to="orders.shipmentbatch",
                ),
            ),
            (
                "order",
                models.ForeignKey(
                    db_index=False,
                    null=True,
                    on_delete=models.PROTECT,
                    related_name="+",
                    to="orders.order",
                ),
            ),
            ("warning", models.TextField(blank=True, db_default="", default="")),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("batch", "number"), name="one_shipment_line_per_number"
                )
            ]
        },
    ),
    migrations.CreateModel(
        name="ShippingCorrection",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("mutation_id", models.CharField(max_length=40)),
            ("previous", models.JSONField()),
            ("corrected", models.JSONField()),
            ("actor", models.CharField(max_length=255)),
            ("created_at", models.DateTimeField(db_default=Now())),
            (
                "order",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="shipping_corrections",
                    to="orders.order",
                ),
            ),
        ],
        options={"indexes": [models.Index(fields=["order"], name="shipping_corrections_by_order")]},
    ),
    migrations.CreateModel(
        name="Comment",
        fields=[
            ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
            ("is_by_staff", models.BooleanField()),
            ("author", models.CharField(max_length=255)),
            ("text", models.CharField(max_length=2000)),
            ("created_at", models.DateTimeField(db_default=Now())),
            ("follow_up_at", models.DateTimeField(null=True)),
            ("followed_up_at", models.DateTimeField(null=True)),
            ("followed_up_by", models.CharField(blank=True, default="", max_length=255)),
            (
                "checkout",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="comments",
                    to="orders.checkoutsession",
                ),
            ),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="comments",
                    to="orders.merchant",
                ),
            ),
        ],
        options={
            "constraints": [
                models.CheckConstraint(condition=~Q(text=""), name="comments_say_something"),
                models.CheckConstraint(
                    condition=Q(followed_up_at__isnull=True, followed_up_by="")
                    | Q(follow_up_at__isnull=False)
                    & Q(followed_up_at__isnull=False)
                    & ~Q(followed_up_by=""),
                    name="follow_ups_say_by_whom_and_when",
                ),
            ],
            "indexes": [
                models.Index(fields=["checkout", "created_at"], name="comments_of_a_purchase"),
                models.Index(
                    condition=Q(follow_up_at__isnull=False, followed_up_at__isnull=True),
                    fields=["is_by_staff", "follow_up_at"],
                    name="comments_to_follow_up",
                ),
            ],
        },
    ),
]
