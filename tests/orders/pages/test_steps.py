"""Action forms of the merchant UI. `tests/orders/ui` covers behaviour shared by both UIs."""

from __future__ import annotations

import re

import pytest
from django.test import Client

from orders.sandbox.client import SandboxControl
from tests.support.shops.shop import Shop
from tests.support.shops.users import member_of


class TestARefund:
    @pytest.mark.extended
    def test_rejects_decimals_in_a_zero_decimal_currency(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        item = {"name": "Tenugui", "quantity": 1, "unit_amount": 1200}
        order_id = acme.bought(currency="jpy", line_items=[item], shipping_amount=0)
        form = member_of(acme, "manager").opens(f"/orders/{order_id}/refund", amount="12.00")

        assert form.send().status_code == 422
        form.fields["amount"] = "1200"
        assert "1,200 JPY refunded." in form.send().text
        assert acme.order(order_id)["amount_refunded"] == 1200

    @pytest.mark.fast
    def test_needs_no_reason(self, acme: Shop, stripe: SandboxControl) -> None:
        path = f"/orders/{acme.bought()}/refund-all"

        assert "35.00 USD refunded." in member_of(acme, "manager").do(path)

    def test_is_for_managers(self, acme: Shop, stripe: SandboxControl) -> None:
        viewer, path = member_of(acme, "viewer"), f"/orders/{acme.bought()}/refund"

        assert "Only managers can do this" in viewer.see(path, status=403)
        assert viewer.send(path, {"intent": "0" * 32, "amount": "5"}).status_code == 403
        assert stripe.summary(acme.account).refunds == 0

    def test_returns_404_for_another_merchants_order(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        path = f"/orders/{acme.bought()}/refund"

        assert member_of(rival, "manager").client.get(path).status_code == 404


class TestADisputedOrder:
    @pytest.mark.extended
    def test_offers_evidence_instead_of_shipping(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought()
        stripe.dispute(acme.order(order_id)["payment"]["reference"], account=acme.account)
        acme.post_events(stripe, "charge.dispute.created")

        page = manager.get(f"/orders/{order_id}").content.decode()

        assert "Disputed: do not ship" in page
        assert "To ship" not in page
        assert re.findall(r'class="button primary"[^>]*>([^<]*)', page) == ["Download evidence PDF"]

    def test_is_listed_only_as_disputed(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        disputed, undisputed = acme.bought(), acme.bought()
        stripe.dispute(acme.order(disputed)["payment"]["reference"], account=acme.account)
        acme.post_events(stripe, "charge.dispute.created")

        for query, expected in {
            "status=confirmed": undisputed,
            "payment=captured": undisputed,
            "status=disputed": disputed,
            "payment=disputed": disputed,
        }.items():
            page = manager.get(f"/orders/?{query}").content.decode()
            assert re.findall(r'href="/orders/([0-9a-f]{24})"', page) == [expected], query
