"""Outgoing webhooks: endpoints, deliveries and delivery attempts."""

from __future__ import annotations

import re
import secrets
import uuid
from base64 import b64encode
from datetime import datetime

import uuid6
from django.contrib.postgres.fields import ArrayField
from django.db import models
from django.db.models import Q
from django.db.models.functions import Now

from orders.models.merchant_events import MerchantEvent
from orders.models.merchants import merchant_foreign_key
from orders.models.secrets import decrypt

# The only event type of a platform's endpoint. No event has this type, so a release that predates
# platforms queues nothing for that endpoint.
PLATFORM_ORDERS = "platform.orders"
# Merchants are warned when these endpoints are disabled, but not about those that platforms
# registered themselves.
SET_UP_BY_MERCHANT = Q(platform="") | ~Q(shared_secret_sealed="")


def new_endpoint_id() -> str:
    return f"we_{uuid6.uuid7().hex}"


def new_delivery_id() -> str:
    return f"wd_{uuid6.uuid7().hex}"


def is_success(status: int | None) -> bool:
    """Whether this HTTP status acknowledges a delivery."""
    return status is not None and 200 <= status < 300


def new_webhook_secret() -> str:
    """Generate a signing secret of 256 random bits in the Standard Webhooks format."""
    return f"whsec_{b64encode(secrets.token_bytes(32)).decode()}"


class WebhookEndpoint(models.Model):
    """A merchant's URL that receives events.

    `event_types` lists its subscriptions; empty means all. While `failing_since` is set, it gets
    one delivery at a time, and none until the backoff ends at `rests_until`. Deliveries to a
    disabled endpoint stay queued. A deleted endpoint is kept for its delivery log.

    If `platform` is set, the URL belongs to an agent. It receives, in its `format`, the orders that
    `actor` completed through that platform. Its `secret_sealed` is empty, so an earlier release's
    sender cannot sign for it and never sends it the merchant's event.
    """

    class DisabledReason(models.TextChoices):
        GONE = "gone"  # it responded with 410
        FAILING = "failing"  # a delivery ran out of retries, and all others failed too
        MERCHANT = "merchant"  # the merchant disabled it
        STAFF = "staff"  # back-office staff disabled it

    id = models.CharField(primary_key=True, max_length=40, default=new_endpoint_id)
    merchant = merchant_foreign_key("webhook_endpoints")
    url = models.CharField(max_length=2000)
    event_types = ArrayField(models.CharField(max_length=64), default=list)
    secret_sealed = models.TextField()
    # Previous secrets, separated by spaces, newest first. They sign alongside the current secret
    # until `previous_secret_until`.
    previous_secret_sealed = models.TextField(blank=True, default="")
    previous_secret_until = models.DateTimeField(null=True)
    created_at = models.DateTimeField(db_default=Now())
    failing_since = models.DateTimeField(null=True)
    rests_until = models.DateTimeField(null=True)
    disabled_at = models.DateTimeField(null=True)
    disabled_reason = models.CharField(
        max_length=10, choices=DisabledReason, blank=True, default=""
    )
    deleted_at = models.DateTimeField(null=True)
    actor = models.CharField(max_length=255, blank=True, default="", db_default="")
    platform = models.CharField(max_length=600, blank=True, default="", db_default="")
    format = models.CharField(max_length=40, blank=True, default="", db_default="")
    format_options = models.JSONField(default=dict, db_default={})
    shared_secret_sealed = models.TextField(blank=True, default="", db_default="")

    class Meta:
        verbose_name = "webhook endpoint"
        permissions = [("disable_webhookendpoint", "Can disable and enable webhook endpoints")]
        constraints = [
            models.CheckConstraint(
                condition=Q(disabled_at__isnull=True, disabled_reason="")
                | Q(
                    disabled_at__isnull=False,
                    disabled_reason__in=["gone", "failing", "merchant", "staff"],
                ),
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
            models.CheckConstraint(
                condition=Q(platform="") | Q(secret_sealed="", event_types=[PLATFORM_ORDERS]),
                name="platforms_get_no_merchant_events",
            ),
            models.UniqueConstraint(
                fields=["merchant", "actor", "platform"],
                condition=~Q(platform="") & Q(deleted_at__isnull=True),
                name="one_endpoint_per_agent_and_platform",
            ),
        ]
        indexes = [models.Index(fields=["merchant", "id"], name="endpoints_of_a_merchant")]

    def __str__(self) -> str:
        return f"{self.id} {self.url}"

    @classmethod
    def disabled_by_failures(cls) -> models.QuerySet[WebhookEndpoint]:
        """Return the endpoints that merchants set up and Sarvex disabled automatically."""
        reasons = [cls.DisabledReason.GONE, cls.DisabledReason.FAILING]
        return cls.objects.filter(SET_UP_BY_MERCHANT, disabled_reason__in=reasons, deleted_at=None)

    @property
    def is_open(self) -> bool:
        """Whether the endpoint receives deliveries."""
        return self.disabled_at is None and self.deleted_at is None

    @property
    def is_set_up_by_merchant(self) -> bool:
        return not self.platform or bool(self.shared_secret_sealed)

    def secrets_at(self, now: datetime) -> list[str]:
        """Return the active signing secrets, newest first. Raises `SecretUnreadable`."""
        valid = [decrypt(self.secret_sealed)]
        if self.previous_secret_until is not None and now < self.previous_secret_until:
            valid += decrypt(self.previous_secret_sealed).split()
        return valid


class WebhookDelivery(models.Model):
    """The delivery of one event to one endpoint.

    `attempts` is incremented in the transaction that takes the lease, and `lease_until` is the
    sender's fencing token. While the delivery is pending, `due_at` is the time of the next attempt.

    A delivery to a platform has an `order_id` and, from its first attempt, its own `body`.
    """

    class Status(models.TextChoices):
        PENDING = "pending"
        DELIVERED = "delivered"
        PARKED = "parked"  # dead-lettered: out of retries, resent only on request

    id = models.CharField(primary_key=True, max_length=40, default=new_delivery_id)
    merchant = merchant_foreign_key("webhook_deliveries")
    endpoint = models.ForeignKey(
        WebhookEndpoint, on_delete=models.PROTECT, related_name="deliveries", db_index=False
    )
    event = models.ForeignKey(
        MerchantEvent, on_delete=models.PROTECT, related_name="deliveries", db_index=False
    )
    status = models.CharField(max_length=10, choices=Status, default=Status.PENDING)
    attempts = models.PositiveIntegerField(default=0)
    # Attempts made ahead of the retry schedule, after the endpoint recovered.
    early_attempts = models.SmallIntegerField(default=0, db_default=0)
    created_at = models.DateTimeField(db_default=Now())
    due_at = models.DateTimeField(db_default=Now())
    lease_until = models.DateTimeField(null=True)
    delivered_at = models.DateTimeField(null=True)
    order_id = models.CharField(max_length=24, blank=True, default="", db_default="")
    body = models.TextField(blank=True, default="", db_default="")
    rendered_at = models.DateTimeField(null=True)

    class Meta:
        verbose_name = "webhook delivery"
        verbose_name_plural = "webhook deliveries"
        constraints = [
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
        ]
        indexes = [
            models.Index(fields=["merchant", "id"], name="webhooks_of_a_merchant"),
            models.Index(
                fields=["endpoint", "status", "event"],
                condition=~Q(status="delivered"),
                name="undelivered_webhooks",
            ),
            models.Index(
                fields=["endpoint"], condition=Q(lease_until__isnull=False), name="webhooks_in_hand"
            ),
            models.Index(
                fields=["order_id"], condition=~Q(order_id=""), name="platform_webhooks_by_order"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.id} ({self.status})"

    @property
    def request_body(self) -> str:
        """Empty for a platform's delivery that was never sent."""
        return self.body if self.order_id else self.event.body

    @property
    def masked_body(self) -> str:
        """`request_body` for display. A platform's link to the buyer's page can pay as it."""
        return re.sub(r"(/buyer/cs_[0-9a-f]+_secret_)\w+", r"\1[masked]", self.request_body)

    @property
    def message_id(self) -> str:
        """The id by which the receiver recognises a retry. It belongs to one body."""
        if not self.order_id:
            return self.event.event_id
        if self.rendered_at is None:
            return ""
        return str(uuid.uuid5(uuid.NAMESPACE_OID, f"{self.id}:{self.rendered_at.timestamp()}"))

    @property
    def was_skipped(self) -> bool:
        """Whether nothing was sent because the platform already had the order's state."""
        is_delivered = self.status == self.Status.DELIVERED
        return is_delivered and bool(self.order_id) and self.rendered_at is None


class WebhookAttempt(models.Model):
    """One delivery attempt, with the endpoint's response or the error that prevented one.

    `request_headers` maps the sent headers' names to their values; the body is the delivery's
    `request_body`. `response_body` is the start of the response, as text.
    """

    id = models.BigAutoField(primary_key=True)
    delivery = models.ForeignKey(
        WebhookDelivery, on_delete=models.PROTECT, related_name="log", db_index=False
    )
    attempted_at = models.DateTimeField()
    request_headers = models.JSONField(default=dict, db_default={})
    duration_ms = models.PositiveIntegerField()
    response_status = models.PositiveSmallIntegerField(null=True)
    response_body = models.TextField(blank=True, default="")
    error = models.CharField(max_length=200, blank=True, default="")

    class Meta:
        verbose_name = "webhook attempt"
        ordering = ["id"]
        constraints = [
            models.CheckConstraint(
                condition=Q(response_status__isnull=False) | ~Q(error=""),
                name="webhook_attempts_have_an_outcome",
            ),
        ]
        indexes = [models.Index(fields=["delivery", "id"], name="attempts_of_a_webhook")]

    def __str__(self) -> str:
        return f"{self.delivery_id}: {self.response_status or self.error}"

    @property
    def is_delivered(self) -> bool:
        """Whether the endpoint acknowledged the event."""
        return is_success(self.response_status)
