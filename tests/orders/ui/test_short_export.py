"""The shorter orders file."""

from __future__ import annotations

import pytest
from django.utils import timezone

from tests.orders.ui.test_exports import csv_rows
from tests.support.shops.users import member_of, staff_of

HEADER = (
    "order_id,merchant_id,created_at,status,payment_status,currency,amount_total,amount_captured,"
    "amount_refunded,buyer_email,buyer_name,checkout_session_id,idempotency_key,merchant_order_id,"
    "payment_handler,payment_reference,carrier,tracking_number"
)


def merchant_export(shop, query=""):
    return member_of(shop, "viewer").client.get(f"/orders/export?{query}")


def staff_export(shop, query=""):
    return staff_of("finance").client.post(f"/admin/export/orders/?merchant={shop.id}&{query}")


@pytest.mark.parametrize("export", [merchant_export, staff_export])
class TestShortOrderExport:
    def test_has_its_columns_escapes_formulas_and_is_audited(self, acme, rival, export):
        order_id = acme.bought(buyer={"name": "=1+1"})
        rival.bought()

        [row] = csv_rows(export(acme))

        assert ",".join(row) == HEADER
        assert (row["order_id"], row["buyer_name"]) == (order_id, "'=1+1")
        assert acme.mutations()[-1]["mutation_type"] == "export_list"

    def test_filters_by_stored_status_even_if_disputed(self, acme, stripe, export):
        disputed = acme.bought("pm_card_createDispute")
        acme.post_events(stripe)
        acme.bought(capture="manual")

        for query in ("status=confirmed", "payment=captured&payment_status=captured"):
            assert [row["order_id"] for row in csv_rows(export(acme, query))] == [disputed]

    def test_includes_the_first_day(self, acme, export):
        day = timezone.now().date()
        acme.bought()

        assert len(csv_rows(export(acme, f"since={day}&created_after={day}"))) == 1
        assert csv_rows(export(acme, "since=2999-01-01&created_after=2999-01-01")) == []

    def test_sends_no_file_for_an_invalid_filter(self, acme, export):
        assert export(acme, "status=lost").status_code == (302 if export is staff_export else 400)
