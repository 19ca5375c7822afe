"""The back office's capture, void, confirm and ship forms."""

from __future__ import annotations

import pytest
from django.test import Client

from orders.sandbox.client import SandboxControl
from tests.orders.admin.conftest import order_of, page
from tests.support.shops.shop import Shop, open_shop
from tests.support.shops.users import SignedInUser


class TestOrderAction:
    @pytest.mark.sample("void-manual-automatic-cancelled-voided")
    @pytest.mark.parametrize(
        ("action", "capture", "confirm", "status", "payment"),
        [
            ("capture", "manual", "automatic", "confirmed", "captured"),
            ("void", "manual", "automatic", "cancelled", "voided"),
            ("confirm", "automatic", "manual", "confirmed", "captured"),
            ("ship", "automatic", "automatic", "shipped", "captured"),
        ],
    )
    def test_runs_once_and_is_audited(
        self,
        stripe: SandboxControl,
        finance: SignedInUser,
        action: str,
        capture: str,
        confirm: str,
        status: str,
        payment: str,
    ) -> None:
        shop = open_shop("acme", confirm=confirm)
        order_id = order_of(shop, capture=capture)
        form = finance.form(page(order_id, action))

        for _ in range(2):
            assert finance.send(page(order_id, action), form).status_code == 200

        [order] = shop.orders()
        assert (order["status"], order["payment"]["status"]) == (status, payment)
        entries = shop.mutations(order_id=order_id)
        [entry] = [
            row
            for row in entries
            if row["actor"] == finance.actor and row["mutation_type"] == action
        ]
        assert entry["local_status"] == "succeeded"

    @pytest.mark.fast
    def test_ship_stores_the_carrier_and_tracking_number(
        self, acme: Shop, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)

        finance.do(page(order_id, "ship"), carrier="PostNord", tracking_number="37350")

        assert acme.orders()[0]["shipping"] == {"carrier": "PostNord", "tracking_number": "37350"}

    @pytest.mark.extended
    def test_is_hidden_and_rejected_in_the_wrong_status(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)

        assert page(order_id, "void") not in finance.see(page(order_id))
        page_text = finance.see(page(order_id, "void"))
        assert "status must be created to capture or void it" in page_text
        assert '<form method="post" class="card' not in page_text
        response = finance.send(page(order_id, "void"), {"intent": "0" * 32})
        assert response.status_code == 409
        assert stripe.summary(acme.account).canceled == 0

    @pytest.mark.extended
    def test_safe_methods_change_nothing(self, acme, stripe, finance):
        order_id = order_of(acme)
        before = (acme.orders(), acme.mutations(), acme.operations())

        for action in ["refund", "ship"]:
            for method in ["get", "head", "options"]:
                getattr(finance.client, method)(page(order_id, action))

        assert (acme.orders(), acme.mutations(), acme.operations()) == before
        assert stripe.summary(acme.account).refunds == 0

    def test_requires_a_csrf_token(self, acme: Shop, finance: SignedInUser) -> None:
        order_id = order_of(acme)
        csrf_client = Client(enforce_csrf_checks=True)
        csrf_client.cookies = finance.client.cookies

        response = csrf_client.post(page(order_id, "ship"), {"intent": "0" * 32})

        assert response.status_code == 403
        assert acme.orders()[0]["status"] == "confirmed"

    @pytest.mark.extended
    def test_requires_a_valid_intent(self, acme, finance):
        order_id = order_of(acme)

        for intent in ["", "0" * 31, "G" * 32, "0" * 33, "../" * 11]:
            response = finance.send(page(order_id, "ship"), {"intent": intent})

            assert response.status_code == 422
            assert acme.orders()[0]["status"] == "confirmed"


class TestADisputedOrder:
    @pytest.mark.extended
    def test_ships_only_with_an_override(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)
        stripe.dispute(acme.order(order_id)["payment"]["reference"], account=acme.account)
        acme.post_events(stripe, "charge.dispute.created")

        for html in (
            finance.see(page(order_id)),
            finance.see(f"/admin/purchases/?merchant={acme.id}"),
        ):
            assert "Disputed: do not ship" in html
        form = finance.opens(page(order_id, "ship"))
        assert "Do not ship" in form.send().text
        assert acme.order(order_id)["status"] == "confirmed"
        form.fields["despite_dispute"] = "on"
        assert "The order is shipped." in form.send().text
