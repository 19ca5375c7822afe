"""Add search indexes concurrently, so that writes continue."""

from __future__ import annotations

from django.contrib.postgres.indexes import GinIndex
from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models
from django.db.models import F, Q

from orders.migrations._buyer_words import BuyerWords
from orders.models.buyers import BuyerEmail

INDEXES = [
    ("order", models.Index(fields=["-created_at", "-id"], name="orders_by_time_everywhere")),
    (
        "order",
        models.Index(fields=["merchant", "amount_total", "-created_at"], name="orders_by_amount"),
    ),
    (
        "order",
        models.Index(
            fields=["merchant", "payment_status", "-created_at", "-id"],
            condition=~Q(payment_status="captured"),
            name="orders_by_payment_status",
        ),
    ),
    (
        "order",
        models.Index(
            F("merchant"), BuyerEmail("buyer"), F("created_at").desc(), name="orders_by_email"
        ),
    ),
    ("order", GinIndex(BuyerWords("buyer"), name="orders_by_buyers_words")),
    (
        "order",
        models.Index(
            fields=["merchant", "merchant_order_id"],
            condition=Q(merchant_order_id__isnull=False),
            name="orders_by_merchants_own_id",
        ),
    ),
    (
        "order",
        models.Index(
            fields=["merchant", "idempotency_key"],
            condition=Q(generation__gt=0),
            name="orders_of_recycled_keys",
        ),
    ),
    (
        "checkoutsession",
        models.Index(
            F("merchant"), BuyerEmail("buyer"), F("created_at").desc(), name="checkouts_by_email"
        ),
    ),
    (
        "operation",
        models.Index(
            fields=["merchant"],
            condition=Q(type="charge", status="succeeded", order__isnull=True),
            name="charges_without_an_order",
        ),
    ),
]


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0007_released_charges")]
    operations = [
        *(AddIndexConcurrently(model_name=model, index=index) for model, index in INDEXES),
    ]
