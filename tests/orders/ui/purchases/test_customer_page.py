"""The customer page, with a buyer's purchases and totals at one merchant."""

from __future__ import annotations

import re

import pytest

from orders.sandbox.client import SandboxControl
from tests.orders.ui.conftest import Reader, in_both_uis
from tests.support.shops.shop import Shop, new_key

BUYER = {"email": "zoe@example.com", "name": "Zoe O'Hara"}


class TestCustomerPage:
    @pytest.mark.extended
    @in_both_uis
    def test_lists_purchases_declines_and_refunds(
        self, acme: Shop, rival: Shop, reader: Reader
    ) -> None:
        first = acme.bought(buyer=BUYER, metadata={"merchant_order_id": "W-1"})
        acme.order_action(first, "refund", {"amount": 500})
        acme.bought(buyer=BUYER, currency="eur", metadata={"merchant_order_id": "W-2"})
        declined = acme.checkout(buyer=BUYER, metadata={"merchant_order_id": "W-3"})
        acme.complete(declined, new_key(), "pm_card_chargeDeclined")
        acme.bought(buyer={"email": "bo@example.com"}, metadata={"merchant_order_id": "W-4"})
        rival.bought(buyer=BUYER, metadata={"merchant_order_id": "W-5"})

        page = reader.see(declined, "/customer")

        assert re.findall(r">(W-\d)</a>", page) == ["W-3", "W-2", "W-1"]
        sums = re.findall(r"<dt>([^<]*)</dt><dd>([^<]*)</dd>", page)
        assert sums[:3] == [
            ("Captured", "35.00 EUR"),
            ("Captured", "35.00 USD"),
            ("Refunded", "5.00 USD"),
        ]
        assert "1 payment declined." in page

    def test_reports_no_charge_only_when_all_outcomes_are_known(
        self, acme: Shop, reader: Reader
    ) -> None:
        declined, unknown = acme.checkout(buyer=BUYER), acme.checkout(buyer=BUYER)
        acme.complete(declined, new_key(), "pm_card_chargeDeclined")
        assert "<p>No money was taken.</p>" in reader.see(declined, "/customer")

        assert acme.complete(unknown, new_key(), "pm_sandbox_drop_after").status == 202

        page = reader.see(declined, "/customer")
        assert "<p>No money was taken.</p>" not in page
        assert "Being checked: 35.00 USD may have been taken" in page

    @pytest.mark.extended
    def test_separates_unknown_and_pending_refunds(
        self, acme: Shop, stripe: SandboxControl, reader: Reader
    ) -> None:
        pending = acme.bought("pm_card_pendingRefund", buyer=BUYER)
        assert acme.order_action(pending, "refund", {"amount": 700}).status == 202
        unknown = acme.bought(buyer=BUYER)
        stripe.fault("drop_before", account=acme.account, path="/v1/refunds", method="POST")
        assert acme.order_action(unknown, "refund", {"amount": 500}).status == 202

        page = reader.see(unknown, "/customer")

        assert "<dt>Refund pending</dt><dd>7.00 USD</dd>" in page
        assert "<dt>Refund being checked</dt><dd>5.00 USD</dd>" in page
