"""Index orders by buyer name and phone, and index and backfill payments made in error."""

from __future__ import annotations

import re
from decimal import Decimal
from typing import Any

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models
from django.db.models import F, Q
from django.db.models.lookups import IsNull

from orders.currencies import get_currency
from orders.models.buyers import name_key, phone_key

MISMATCH = re.compile(r"The payment provider has ([\d,.]+) ([A-Z]{3}) \(([\d,.]+) ")


def backfill(apps: Any, schema_editor: Any) -> None:
    """Read the amounts of charges resolved manually from the audit log.

    If the provider reported a success, staff could resolve it only after a full refund or void.
    """
    entries = apps.get_model("audit", "MutationAttempt").objects
    charges = apps.get_model("orders", "Operation").objects.filter(
        type="charge", status="failed", error_code="settled_by_hand", mismatch_amount=None
    )
    for charge in charges.exclude(reference=""):
        own = entries.filter(order_id=charge.planned_order_id, operation_id=charge.id)
        own = own.exclude(order_id="")  # the index is partial
        reports = [MISMATCH.match(text) for text in own.values_list("error_message", flat=True)]
        report = next(filter(None, reports), None)
        if report is None:
            continue
        currency = report[2].lower()
        amount, captured = (
            int(Decimal(text.replace(",", "")).scaleb(get_currency(currency).exponent))
            for text in (report[1], report[3])
        )
        is_returned = own.filter(handler_response__provider__result="succeeded").exists()
        uncaptured = "voided" if is_returned else "authorized"
        charges.filter(id=charge.id).update(
            mismatch_amount=captured or amount,
            mismatch_currency=currency,
            mismatch_status="captured" if captured else uncaptured,
            mismatch_refunded=captured if is_returned else 0,
        )


class Migration(migrations.Migration):
    """Built concurrently, so writes continue."""

    atomic = False
    dependencies = [("audit", "0001_initial"), ("orders", "0108_charged_in_error")]
    operations = [
        AddIndexConcurrently(
            model_name="operation",
            index=models.Index(
                fields=["mismatch_amount", "merchant"],
                condition=Q(mismatch_amount__isnull=False),
                name="operations_by_mismatch_amount",
            ),
        ),
        *(
            AddIndexConcurrently(
                model_name="order",
                index=models.Index(
                    F("merchant"), key, F("created_at"), condition=Q(IsNull(key, False)), name=name
                ),
            )
            for name, key in (
                ("orders_by_buyer_name", name_key("buyer", "shipping_address")),
                ("orders_by_buyer_phone", phone_key("buyer", "shipping_address")),
            )
        ),
        migrations.RunPython(backfill, migrations.RunPython.noop),
    ]
