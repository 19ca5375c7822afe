"""A free order has no payment, and no page or file claims one."""

from io import BytesIO
from zipfile import ZipFile

import pytest

from orders.purchases.request_status import get_request_status
from tests.orders.mails.conftest import mails as mails
from tests.orders.mails.test_send import deliver
from tests.orders.ui.conftest import in_back_office
from tests.orders.ui.purchases.test_purchase_page import charge_verdict, headline
from tests.orders.ui.states import (
    findings,
    is_listed,
    purchase,
    receipt_text,
)
from tests.orders.ui.test_exports import csv_rows, download_export
from tests.support.shops.shop import open_shop
from tests.support.shops.users import member_of

FREE = {"discount_amount": 3500, "buyer": {"email": "zoe@example.com"}}
MESSAGE = "Free order: there is nothing to pay."


class TestAFreeOrder:
    @in_back_office
    def test_is_neither_charged_nor_a_duplicate(self, acme, reader):
        _, order_id = acme.bought(**FREE), acme.bought(**FREE)

        page = reader.see(order_id)

        assert headline(page) == (MESSAGE, "Ship the order.")
        assert charge_verdict(page)[:2] == ("good", f"No. {MESSAGE}")
        assert "Free order placed" in page
        for phrase in ("No payment attempts", "Paid", "Captured", ">Refund<"):
            assert phrase not in page
        assert "To ship" in reader.see(order_id, "/customer")
        assert findings(acme) == {}
        key = acme.order(order_id)["idempotency_key"]
        assert acme.get(f"{{m}}/idempotency-keys/{key}").json()["order_id"] == order_id
        assert MESSAGE in get_request_status(key, merchant_id=acme.id).sentences

    @pytest.mark.extended
    def test_passes_through_the_work_queues(self, stripe):
        shop = open_shop("manual", confirm="manual")
        order_id, manager = shop.bought(**FREE), member_of(shop, "manager")

        for action in ("confirm", "ship"):
            assert is_listed(shop, order_id, f"queue=to_{action}")
            manager.do(f"/orders/{order_id}/{action}")

        assert purchase(shop, order_id)["status_message"] == f"{MESSAGE} Shipped."

    def test_has_totals_an_export_and_evidence(self, acme):
        order_id, manager = acme.bought(**FREE), member_of(acme, "manager")

        assert "0.00" in manager.see("/orders/totals")
        [row] = csv_rows(download_export("viewer", acme))
        assert (row["amount_captured"], row["payment_reference"]) == ("0.00", "")
        archive = ZipFile(BytesIO(manager.client.get(f"/orders/{order_id}/evidence").getvalue()))
        assert b"none: the order was free" in archive.read("evidence.html")

    def test_has_a_receipt(self, acme, mails):
        order_id = acme.bought(**FREE)

        member_of(acme, "manager").do(f"/orders/{order_id}/receipt", recipient="ann@example.com")
        deliver()

        recipients = {mail["To"] for mail in mails.received}
        assert (len(mails.received), recipients) == (2, {"ann@example.com", "zoe@example.com"})
        assert MESSAGE in receipt_text(order_id)
