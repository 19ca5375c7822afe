"""One customer, one page: what both web faces say of all their money at a merchant."""

from __future__ import annotations

import re

from orders.sandbox.client import SandboxControl
from tests.orders.ui.conftest import Reader, in_both_uis
from tests.shop import Shop, new_key

BUYER = {"email": "zoe@example.com", "name": "Zoe O'Hara"}


class TestACustomer:
    @in_both_uis
    def test_has_all_purchases_refusals_and_refunds_on_one_page(
        self, acme: Shop, rival: Shop, reader: Reader
    ) -> None:
        first = acme.bought(buyer=BUYER, metadata={"merchant_order_id": "W-1"})
        acme.ask(first, "refund", {"amount": 500})
        acme.bought(buyer=BUYER, currency="eur", metadata={"merchant_order_id": "W-2"})
        refused = acme.checkout(buyer=BUYER, metadata={"merchant_order_id": "W-3"})
        acme.complete(refused, new_key(), "pm_card_chargeDeclined")
        acme.bought(buyer={"email": "bo@example.com"}, metadata={"merchant_order_id": "W-4"})
        rival.bought(buyer=BUYER, metadata={"merchant_order_id": "W-5"})

        page = reader.see(refused, "/customer")

        assert re.findall(r">(W-\d)</a>", page) == ["W-3", "W-2", "W-1"]
        sums = re.findall(r"<dt>([^<]*)</dt><dd>([^<]*)</dd>", page)
        assert sums[:3] == [
            ("Captured", "35.00 EUR"),
            ("Captured", "35.00 USD"),
            ("Refunded", "5.00 USD"),
        ]
        assert "1 payment declined." in page

    def test_is_told_that_no_money_was_taken_only_where_that_is_known(
        self, acme: Shop, reader: Reader
    ) -> None:
        refused, unknown = acme.checkout(buyer=BUYER), acme.checkout(buyer=BUYER)
        acme.complete(refused, new_key(), "pm_card_chargeDeclined")
        assert "<p>No money was taken.</p>" in reader.see(refused, "/customer")

        assert acme.complete(unknown, new_key(), "pm_sandbox_drop_after").status == 202

        page = reader.see(refused, "/customer")
        assert "<p>No money was taken.</p>" not in page
        assert "Being checked: 35.00 USD may have been taken" in page

    def test_has_unknown_refunds_apart_from_those_on_their_way(
        self, acme: Shop, stripe: SandboxControl, reader: Reader
    ) -> None:
        pending = acme.bought("pm_card_pendingRefund", buyer=BUYER)
        assert acme.ask(pending, "refund", {"amount": 700}).status == 202
        unknown = acme.bought(buyer=BUYER)
        stripe.fault("drop_before", account=acme.account, path="/v1/refunds", method="POST")
        assert acme.ask(unknown, "refund", {"amount": 500}).status == 202

        page = reader.see(unknown, "/customer")

        assert "<dt>Refund pending</dt><dd>7.00 USD</dd>" in page
        assert "<dt>Refund being checked</dt><dd>5.00 USD</dd>" in page
