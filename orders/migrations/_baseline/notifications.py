"""Events, webhooks and emails."""

from django.contrib.postgres.fields import ArrayField
from django.db import migrations, models
from django.db.models import Q
from django.db.models.functions import Now

from orders.models.webhooks import new_delivery_id, new_endpoint_id

MODELS = [
    migrations.CreateModel(
        name="MerchantEventStream",
        fields=[
            (
                "merchant",
                models.OneToOneField(
                    on_delete=models.PROTECT,
                    primary_key=True,
                    related_name="event_stream",
                    serialize=False,
                    to="orders.merchant",
                ),
            ),
            ("last_sequence", models.PositiveBigIntegerField(default=0)),
        ],
    ),
    migrations.CreateModel(
        name="MerchantEvent",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("sequence", models.PositiveBigIntegerField(null=True)),
            ("event_id", models.CharField(max_length=40)),
            ("type", models.CharField(max_length=64)),
            ("body", models.TextField()),
            ("traceparent", models.CharField(blank=True, default="", max_length=128)),
            ("created_at", models.DateTimeField(db_default=Now())),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="merchant_events",
                    to="orders.merchant",
                ),
            ),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(fields=("event_id",), name="one_merchant_event_per_event"),
                models.CheckConstraint(
                    condition=Q(sequence__isnull=False) | Q(type="webhook.test"),
                    name="only_test_events_have_no_sequence",
                ),
            ],
            "indexes": [
                models.Index(fields=["merchant", "sequence"], name="merchant_events_in_order"),
                models.Index(fields=["created_at"], name="merchant_events_by_time"),
            ],
            "verbose_name": "merchant event",
        },
    ),
    migrations.CreateModel(
        name="WebhookEndpoint",
        fields=[
            (
                "id",
                models.CharField(
                    default=new_endpoint_id, max_length=40, primary_key=True, serialize=False
                ),
            ),
            ("url", models.CharField(max_length=2000)),
            (
                "event_types",
                ArrayField(base_field=models.CharField(max_length=64), default=list, size=None),
            ),
            ("secret_sealed", models.TextField()),
            ("previous_secret_sealed", models.TextField(blank=True, default="")),
            ("previous_secret_until", models.DateTimeField(null=True)),
            ("created_at", models.DateTimeField(db_default=Now())),
            ("failing_since", models.DateTimeField(null=True)),
            ("rests_until", models.DateTimeField(null=True)),
            ("disabled_at", models.DateTimeField(null=True)),
            (
                "disabled_reason",
                models.CharField(
                    blank=True,
                    choices=[
                        ("gone", "Gone"),
                        ("failing", "Failing"),
                        ("merchant", "Merchant"),
                        ("staff", "Staff"),
                    ],
                    default="",
                    max_length=10,
                ),
            ),
            ("deleted_at", models.DateTimeField(null=True)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="webhook_endpoints",
                    to="orders.merchant",
                ),
            ),
            ("actor", models.CharField(blank=True, db_default="", default="", max_length=255)),
            ("format", models.CharField(blank=True, db_default="", default="", max_length=40)),
            ("format_options", models.JSONField(db_default={}, default=dict)),
            ("platform", models.CharField(blank=True, db_default="", default="", max_length=600)),
            ("shared_secret_sealed", models.TextField(blank=True, db_default="", default="")),
        ],
        options={
            "constraints": [
                models.CheckConstraint(
                    condition=Q(previous_secret_sealed="", previous_secret_until__isnull=True)
                    | ~Q(previous_secret_sealed="") & Q(previous_secret_until__isnull=False),
                    name="previous_webhook_secrets_end",
                ),
                models.CheckConstraint(
                    condition=Q(rests_until__isnull=True) | Q(failing_since__isnull=False),
                    name="only_failing_endpoints_rest",
                ),
                models.CheckConstraint(
                    condition=Q(disabled_at__isnull=True, disabled_reason="")
                    | Q(
                        disabled_at__isnull=False,
                        disabled_reason__in=["gone", "failing", "merchant", "staff"],
                    ),
                    name="disabled_endpoints_say_why",
                ),
                models.CheckConstraint(
                    condition=Q(platform="") | Q(event_types=["platform.orders"], secret_sealed=""),
                    name="platforms_get_no_merchant_events",
                ),
                models.UniqueConstraint(
                    condition=~Q(platform="") & Q(deleted_at__isnull=True),
                    fields=("merchant", "actor", "platform"),
                    name="one_endpoint_per_agent_and_platform",
                ),
            ],
            "indexes": [models.Index(fields=["merchant", "id"], name="endpoints_of_a_merchant")],
            "permissions": [
                ("disable_webhookendpoint", "Can disable webhook endpoints, and enable them again")
            ],
            "verbose_name": "webhook endpoint",
        },
    ),
    migrations.CreateModel(
        name="WebhookDelivery",
        fields=[
            (
                "id",
                models.CharField(
                    default=new_delivery_id, max_length=40, primary_key=True, serialize=False
                ),
            ),
            (
                "status",
                models.CharField(
                    choices=[
                        ("pending", "Pending"),
                        ("delivered", "Delivered"),
                        ("parked", "Parked"),
                    ],
                    default="pending",
                    max_length=10,
                ),
            ),
            ("attempts", models.PositiveIntegerField(default=0)),
            ("created_at", models.DateTimeField(db_default=Now())),
            ("due_at", models.DateTimeField(db_default=Now())),
            ("lease_until", models.DateTimeField(null=True)),
            ("delivered_at", models.DateTimeField(null=True)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="webhook_deliveries",
                    to="orders.merchant",
                ),
            ),
            (
                "endpoint",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="deliveries",
                    to="orders.webhookendpoint",
                ),
            ),
            (
                "event",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="deliveries",
                    to="orders.merchantevent",
                ),
            ),
            ("early_attempts", models.SmallIntegerField(db_default=0, default=0)),
            ("body", models.TextField(blank=True, db_default="", default="")),
            ("order_id", models.CharField(blank=True, db_default="", default="", max_length=24)),
            ("rendered_at", models.DateTimeField(null=True)),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("event", "endpoint"), name="one_delivery_per_event_and_endpoint"
                ),
                models.CheckConstraint(
                    condition=Q(delivered_at__isnull=False, status="delivered")
                    | Q(delivered_at__isnull=True, status__in=["pending", "parked"]),
                    name="delivered_webhooks_say_when",
                ),
                models.CheckConstraint(
                    condition=Q(lease_until__isnull=True) | Q(attempts__gt=0, status="pending"),
                    name="only_pending_webhooks_are_leased",
                ),
            ],
            "indexes": [
                models.Index(fields=["merchant", "id"], name="webhooks_of_a_merchant"),
                models.Index(
                    condition=Q(lease_until__isnull=False),
                    fields=["endpoint"],
                    name="webhooks_in_hand",
                ),
                models.Index(
                    condition=~Q(status="delivered"),
                    fields=["endpoint", "status", "event"],
                    name="undelivered_webhooks",
                ),
                models.Index(
                    condition=~Q(order_id=""),
                    fields=["order_id"],
                    name="platform_webhooks_by_order",
                ),
            ],
            "verbose_name": "webhook delivery",
            "verbose_name_plural": "webhook deliveries",
        },
    ),
    migrations.CreateModel(
        name="WebhookAttempt",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("attempted_at", models.DateTimeField()),
            ("duration_ms", models.PositiveIntegerField()),
            ("response_status", models.PositiveSmallIntegerField(null=True)),
            ("response_body", models.TextField(blank=True, default="")),
            ("error", models.CharField(blank=True, default="", max_length=200)),
            (
                "delivery",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="log",
                    to="orders.webhookdelivery",
                ),
            ),
            ("request_headers", models.JSONField(db_default={}, default=dict)),
        ],
        options={
            "constraints": [
                models.CheckConstraint(
                    condition=Q(response_status__isnull=False) | ~Q(error=""),
                    name="webhook_attempts_have_an_outcome",
                )
            ],
            "indexes": [models.Index(fields=["delivery", "id"], name="attempts_of_a_webhook")],
            "ordering": ["id"],
            "verbose_name": "webhook attempt",
        },
    ),
    migrations.CreateModel(
        name="Mail",
        fields=[
            ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
            (
                "kind",
                models.CharField(
                    choices=[
                        ("receipt", "Receipt"),
                        ("refund_requested", "Refund Requested"),
                        ("refund_decided", "Refund Decided"),
                        ("webhook_disabled", "Webhook Disabled"),
                        ("dispute", "Dispute"),
                        ("refund_failed", "Refund Failed"),
                        ("security", "Security"),
                        ("invitation", "Invitation"),
                        ("password_reset", "Password Reset"),
                        ("approval_requested", "Approval Requested"),
                        ("card_frozen", "Card Frozen"),
                        ("sign_in_code", "Sign In Code"),
                        ("budget_granted", "Budget Granted"),
                        ("budget_purchase", "Budget Purchase"),
                        ("order_placed", "Order Placed"),
                        ("shipment", "Shipment"),
                        ("refund", "Refund"),
                        ("new_order", "New Order"),
                        ("order_request", "Order Request"),
                        ("request_decided", "Request Decided"),
                        ("held_payment", "Held Payment"),
                        ("missing_credentials", "Missing Credentials"),
                    ],
                    max_length=20,
                ),
            ),
            (
                "status",
                models.CharField(
                    choices=[
                        ("queued", "Queued"),
                        ("sending", "Sending"),
                        ("sent", "Sent"),
                        ("refused", "Refused"),
                        ("unknown", "Unknown"),
                    ],
                    default="queued",
                    max_length=10,
                ),
            ),
            ("recipient", models.CharField(max_length=254)),
            ("subject", models.CharField(max_length=200)),
            ("text", models.TextField()),
            ("html", models.TextField()),
            ("requested_by", models.CharField(max_length=255)),
            ("created_at", models.DateTimeField(db_default=Now())),
            ("ended_at", models.DateTimeField(null=True)),
            ("error", models.CharField(blank=True, default="", max_length=500)),
            (
                "checkout",
                models.ForeignKey(
                    db_index=False,
                    null=True,
                    on_delete=models.PROTECT,
                    related_name="mails",
                    to="orders.checkoutsession",
                ),
            ),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    null=True,
                    on_delete=models.PROTECT,
                    related_name="mails",
                    to="orders.merchant",
                ),
            ),
            ("is_encrypted", models.BooleanField(db_default=False, default=False)),
        ],
        options={
            "constraints": [
                models.CheckConstraint(
                    condition=Q(ended_at__isnull=True, status__in=["queued", "sending"])
                    | Q(ended_at__isnull=False, status__in=["sent", "refused", "unknown"]),
                    name="ended_mails_say_when",
                )
            ],
            "indexes": [
                models.Index(
                    condition=Q(checkout__isnull=False),
                    fields=["checkout", "created_at"],
                    name="mails_of_a_purchase",
                ),
                models.Index(fields=["created_at"], name="mails_by_time"),
            ],
            "permissions": [("send_receipt", "Can send receipts to buyers")],
        },
    ),
]
