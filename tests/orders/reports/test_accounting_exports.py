"""The columns and rows that an accountant needs: tax, provider-side operations, addresses."""

from __future__ import annotations

from datetime import datetime
from decimal import Decimal

import pytest

from orders.models import Operation
from orders.reports.exports import operation_rows
from tests.orders.api.payments import payment_of, stripe_client
from tests.orders.models.rows import an_operation
from tests.orders.ui.test_exports import csv_rows, download_export
from tests.support.shops.shop import open_shop
from tests.support.shops.users import staff_of

pytestmark = pytest.mark.slow

ALL_TIME = {"since": "2000-01-01", "until": "2999-01-01"}


@pytest.mark.parametrize(("currency", "half"), [("usd", "2.00"), ("jpy", "200")])
def test_tax_of_a_sale_refunded_in_halves_sums_to_zero(acme, stripe, currency, half):
    item = {"sku": "A", "name": "A", "quantity": 1, "unit_amount": 2000}
    order_id = acme.bought(line_items=[item], shipping_amount=0, tax_amount=400, currency=currency)
    acme.order_action(order_id, "refund", {"amount": 1200})
    acme.refund_in_dashboard(stripe, order_id, 1200)

    rows = csv_rows(download_export("viewer", acme, file="money-movements", **ALL_TIME))

    assert [row["sales_tax"] for row in rows[1:]] == [f"-{half}"] * 2
    assert sum(Decimal(row["sales_tax"]) for row in rows) == 0


def test_operations_include_bounced_refunds_and_those_made_at_the_provider(acme, stripe):
    paid, captured, expired, captured_by_sarvex = (
        acme.bought(),
        *(acme.bought(capture="manual") for _ in "123"),
    )
    acme.order_action(captured_by_sarvex, "capture")
    stripe.end_refund(
        acme.order_action(paid, "refund", {"amount": 700}).json()["reference"], "failed"
    )
    stripe.dashboard_refund(payment_of(acme, paid), 500, account=acme.account)
    stripe_client(acme, stripe).v1.payment_intents.capture(payment_of(acme, captured))
    stripe.expire(payment_of(acme, expired))
    acme.post_events(stripe)

    rows = csv_rows(download_export("viewer", acme, file="operations", **ALL_TIME))
    url = f"/admin/export/operations/?merchant={acme.id}&type=refund"
    listed = csv_rows(staff_of("finance").client.post(url))

    assert sorted(
        (row["type"], row["source"], row["status"], row["order_id"], bool(row["reversed_at"]))
        for row in rows
        if row["type"] != "charge"
    ) == [
        ("capture", "provider", "succeeded", captured, False),
        ("capture", "sarvex", "succeeded", captured_by_sarvex, False),
        ("refund", "provider", "succeeded", paid, False),
        ("refund", "sarvex", "failed", paid, True),
        ("void", "provider", "succeeded", expired, False),
    ]
    assert listed == [row for row in rows if row["type"] == "refund"]


def test_a_payment_made_in_error_is_in_its_own_currency():
    charge = an_operation(mismatch_amount=8900, mismatch_currency="jpy", mismatch_refunded=0)

    header, row = operation_rows(Operation.objects.filter(id=charge.id))

    first = header.index("mismatch_amount")
    assert row[first : first + 3] == ["8900", "JPY", "0"]


def test_orders_have_address_items_and_a_spreadsheet_date(stripe):
    shop = open_shop("tokyo", time_zone="Asia/Tokyo")
    address = {"line1": "=1+1", "postal_code": "02134", "country": "US", "phone": "+1 617 555 0100"}
    items = [
        {"sku": "007", "name": "Tee", "quantity": 2, "unit_amount": 1500},
        {"sku": "MUG", "name": "Mug", "quantity": 1, "unit_amount": 500},
    ]
    shop.bought(line_items=items, shipping_address=address)

    [row] = csv_rows(download_export("viewer", shop, **ALL_TIME))

    created_at = datetime.fromisoformat(row["created_at"])
    assert list(row.values())[26:40] == [
        *("", "'=1+1", "", "", "", "'02134", "US", "'+1 617 555 0100"),
        *("2 x Tee; 1 x Mug", "007; MUG", "3", f"{created_at:%Y-%m-%d %H:%M:%S}", "0.00"),
        "false",
    ]
    assert created_at.utcoffset().total_seconds() == 9 * 3600
