"""Index purchases' identifiers and disputed orders, while writes continue."""

from __future__ import annotations

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations
from django.db.models import F, Index, Q
from django.db.models.lookups import IsNull

from orders.models.buyers import RequestedBuyerEmail
from orders.models.checkouts import MerchantOrderId

INDEXES = [
    (
        "order",
        Index(
            fields=["merchant", "-created_at", "-id"],
            condition=Q(amount_disputed__gt=0),
            name="disputed_orders",
        ),
    ),
    (
        "checkoutsession",
        Index(
            F("merchant"),
            MerchantOrderId("metadata"),
            condition=Q(IsNull(MerchantOrderId("metadata"), False)),
            name="checkouts_by_merchants_own_id",
        ),
    ),
    (
        "operation",
        Index(
            F("merchant"),
            RequestedBuyerEmail("handler_request"),
            condition=Q(IsNull(RequestedBuyerEmail("handler_request"), False)),
            name="operations_by_buyers_email",
        ),
    ),
]


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0021_one_payment_per_merchant_order")]
    operations = [
        *(AddIndexConcurrently(model_name=model, index=index) for model, index in INDEXES),
    ]
