"""Add webhook endpoints, deliveries and attempts."""

from __future__ import annotations

from django.contrib.postgres.fields import ArrayField
from django.db import migrations, models
from django.db.models import PROTECT, Q
from django.db.models.functions import Now

import orders.models.webhooks


def belongs_to(model: str, related_name: str) -> models.ForeignKey[models.Model, models.Model]:
    """Return a foreign key without its own index, because it leads a composite index."""
    return models.ForeignKey(f"orders.{model}", PROTECT, related_name=related_name, db_index=False)


ENDPOINT = migrations.CreateModel(
    name="WebhookEndpoint",
    fields=[
        (
            "id",
            models.CharField(
                default=orders.models.webhooks.new_endpoint_id,
                max_length=40,
                primary_key=True,
                serialize=False,
            ),
        ),
        ("url", models.CharField(max_length=2000)),
        ("event_types", ArrayField(models.CharField(max_length=64), default=list)),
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
                choices=[("gone", "Gone"), ("failing", "Failing")],
                default="",
                max_length=10,
            ),
        ),
        ("deleted_at", models.DateTimeField(null=True)),
        ("merchant", belongs_to("merchant", "webhook_endpoints")),
    ],
    options={
        "verbose_name": "webhook endpoint",
        "indexes": [models.Index(fields=["merchant", "id"], name="endpoints_of_a_merchant")],
        "constraints": [
            models.CheckConstraint(
                condition=Q(disabled_at__isnull=True, disabled_reason="")
                | Q(disabled_at__isnull=False, disabled_reason__in=["gone", "failing"]),
                name="disabled_endpoints_say_why",
            ),
            models.CheckConstraint(
                condition=Q(previous_secret_sealed="", previous_secret_until__isnull=True)
                | (~Q(previous_secret_sealed="") & Q(previous_secret_until__isnull=False)),
                name="previous_webhook_secrets_end",
            ),
            models.CheckConstraint(
                condition=Q(rests_until__isnull=True) | Q(failing_since__isnull=False),
                name="only_failing_endpoints_rest",
            ),
        ],
    },
)
DELIVERY = migrations.CreateModel(
    name="WebhookDelivery",
    fields=[
        (
            "id",
            models.CharField(
                default=orders.models.webhooks.new_delivery_id,
                max_length=40,
                primary_key=True,
                serialize=False,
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
        ("merchant", belongs_to("merchant", "webhook_deliveries")),
        ("endpoint", belongs_to("webhookendpoint", "deliveries")),
        ("event", belongs_to("merchantevent", "deliveries")),
    ],
    options={
        "verbose_name": "webhook delivery",
        "verbose_name_plural": "webhook deliveries",
        "indexes": [
            models.Index(fields=["merchant", "id"], name="webhooks_of_a_merchant"),
            models.Index(
                fields=["endpoint", "event"],
                condition=~Q(status="delivered"),
                name="webhooks_to_send",
            ),
            models.Index(
                fields=["endpoint"], condition=Q(lease_until__isnull=False), name="webhooks_in_hand"
            ),
        ],
        "constraints": [
            models.UniqueConstraint(
                fields=["event", "endpoint"], name="one_delivery_per_event_and_endpoint"
            ),
            models.CheckConstraint(
                condition=Q(status="delivered", delivered_at__isnull=False)
                | Q(status__in=["pending", "parked"], delivered_at__isnull=True),
                name="delivered_webhooks_say_when",
            ),
            models.CheckConstraint(
                condition=Q(lease_until__isnull=True) | Q(status="pending", attempts__gt=0),
                name="only_pending_webhooks_are_leased",
            ),
        ],
    },
)
ATTEMPT = migrations.CreateModel(
    name="WebhookAttempt",
    fields=[
        ("id", models.BigAutoField(primary_key=True, serialize=False)),
        ("attempted_at", models.DateTimeField()),
        ("duration_ms", models.PositiveIntegerField()),
        ("response_status", models.PositiveSmallIntegerField(null=True)),
        ("response_body", models.TextField(blank=True, default="")),
        ("error", models.CharField(blank=True, default="", max_length=200)),
        ("delivery", belongs_to("webhookdelivery", "log")),
    ],
    options={
        "verbose_name": "webhook attempt",
        "ordering": ["id"],
        "indexes": [models.Index(fields=["delivery", "id"], name="attempts_of_a_webhook")],
        "constraints": [
            models.CheckConstraint(
                condition=Q(response_status__isnull=False) | ~Q(error=""),
                name="webhook_attempts_have_an_outcome",
            ),
        ],
    },
)


class Migration(migrations.Migration):
    """Three tables."""

    dependencies = [("orders", "0035_merchant_events")]
    operations = [ENDPOINT, DELIVERY, ATTEMPT]
