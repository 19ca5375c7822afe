"""Index refunds by amount and bank reference, and orders by currency."""

from __future__ import annotations

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models
from django.db.models import Q

INDEXES = {
    "operation": [
        models.Index(
            fields=["amount", "merchant"],
            condition=Q(type__in=["capture", "refund"]),
            name="captures_and_refunds_by_amount",
        ),
        models.Index(
            fields=["trace_reference"],
            condition=~Q(trace_reference=""),
            name="refunds_by_bank_reference",
        ),
    ],
    "externalmovement": [
        models.Index(fields=["amount", "merchant"], name="movements_by_amount"),
        models.Index(
            fields=["trace_reference"],
            condition=~Q(trace_reference=""),
            name="movements_by_bank_reference",
        ),
        models.Index(
            fields=["request_digits"], condition=~Q(request_digits=""), name="movements_by_request"
        ),
    ],
    "order": [
        models.Index(fields=["currency"], name="orders_by_currency"),
    ],
}


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0113_refund_outcomes_and_receipts")]
    operations = [
        AddIndexConcurrently(model, index)
        for model, indexes in INDEXES.items()
        for index in indexes
    ]
