"""Add partial indexes for the work queues."""

from __future__ import annotations

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models
from django.db.models import F, Q


class Migration(migrations.Migration):
    """Built concurrently, so writes continue."""

    atomic = False
    dependencies = [("orders", "0066_refund_limits_are_checked")]
    operations = [
        AddIndexConcurrently(
            model_name="externalmovement",
            index=models.Index(
                fields=["merchant", "status"],
                condition=Q(status__in=["open", "inquiry", "failed", "pending"]),
                name="movements_to_act_on",
            ),
        ),
        AddIndexConcurrently(
            model_name="operation",
            index=models.Index(
                fields=["merchant", "-created_at", "-id"],
                condition=Q(type="charge", status="failed"),
                name="charges_that_failed",
            ),
        ),
        AddIndexConcurrently(
            model_name="operation",
            index=models.Index(
                fields=["-created_at", "-id"],
                condition=Q(type="charge", status="failed"),
                name="charges_that_failed_everywhere",
            ),
        ),
        AddIndexConcurrently(
            model_name="operation",
            index=models.Index(
                fields=["merchant"],
                condition=Q(type="refund") & (Q(reversed_at__isnull=False) | Q(status="failed")),
                name="refunds_that_failed",
            ),
        ),
        AddIndexConcurrently(
            model_name="order",
            index=models.Index(
                fields=["merchant"],
                condition=Q(
                    status="refunded",
                    amount_captured__gt=F("amount_refunded") + F("amount_refund_pending"),
                ),
                name="orders_with_refunds_back",
            ),
        ),
        AddIndexConcurrently(
            model_name="order",
            index=models.Index(
                fields=["merchant"],
                condition=Q(status="created", amount_captured__gt=0),
                name="orders_to_confirm",
            ),
        ),
        AddIndexConcurrently(
            model_name="order",
            index=models.Index(
                fields=["created_at", "id"], condition=Q(status="confirmed"), name="orders_to_ship"
            ),
        ),
        AddIndexConcurrently(
            model_name="order",
            index=models.Index(
                fields=["created_at", "id"],
                condition=Q(payment_status="authorized"),
                name="orders_to_capture",
            ),
        ),
    ]
