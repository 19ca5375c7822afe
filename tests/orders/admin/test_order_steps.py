"""Every other step of an order in the back office: a page that asks, a form, one effect."""

from __future__ import annotations

import pytest
from django.test import Client

from orders.sandbox.client import SandboxControl
from tests.orders.admin.conftest import order_of, page
from tests.people import Person
from tests.shop import Shop, open_shop


class TestEveryOtherVerb:
    """Capture, void, confirm and ship."""

    @pytest.mark.parametrize(
        ("verb", "capture", "confirm", "status", "payment"),
        [
            ("capture", "manual", "automatic", "confirmed", "captured"),
            ("void", "manual", "automatic", "cancelled", "voided"),
            ("confirm", "automatic", "manual", "confirmed", "captured"),
            ("ship", "automatic", "automatic", "shipped", "captured"),
        ],
    )
    def test_is_done_once_and_stands_in_the_trail(
        self,
        stripe: SandboxControl,
        finance: Person,
        verb: str,
        capture: str,
        confirm: str,
        status: str,
        payment: str,
    ) -> None:
        shop = open_shop("acme", confirm=confirm)
        order_id = order_of(shop, capture=capture)
        form = finance.form(page(order_id, verb))

        for _ in range(2):
            assert finance.send(page(order_id, verb), form).status_code == 200

        [order] = shop.orders()
        assert (order["status"], order["payment"]["status"]) == (status, payment)
        lines = shop.mutations(order_id=order_id)
        [line] = [
            one for one in lines if one["actor"] == finance.actor and one["mutation_type"] == verb
        ]
        assert line["local_status"] == "succeeded"

    @pytest.mark.fast
    def test_keeps_with_whom_an_order_is_on_its_way(self, acme: Shop, finance: Person) -> None:
        order_id = order_of(acme)

        finance.do(page(order_id, "ship"), carrier="PostNord", tracking_number="37350")

        assert acme.orders()[0]["shipping"] == {"carrier": "PostNord", "tracking_number": "37350"}

    def test_that_the_order_does_not_allow_is_not_offered_and_says_why(
        self, acme: Shop, stripe: SandboxControl, finance: Person
    ) -> None:
        order_id = order_of(acme)

        assert page(order_id, "void") not in finance.see(page(order_id))
        page_text = finance.see(page(order_id, "void"))
        assert "status must be created to capture or void it" in page_text
        assert '<form method="post" class="card' not in page_text
        sent = finance.send(page(order_id, "void"), {"intent": "0" * 32})
        assert sent.status_code == 409
        assert stripe.summary(acme.account).canceled == 0

    def test_changes_nothing_by_looking(self, acme, stripe, finance):
        order_id = order_of(acme)
        before = (acme.orders(), acme.mutations(), acme.operations())

        for verb in ["refund", "ship"]:
            for method in ["get", "head", "options"]:
                getattr(finance.client, method)(page(order_id, verb))

        assert (acme.orders(), acme.mutations(), acme.operations()) == before
        assert stripe.summary(acme.account).refunds == 0

    def test_needs_a_form_of_ours(self, acme: Shop, finance: Person) -> None:
        order_id = order_of(acme)
        elsewhere = Client(enforce_csrf_checks=True)
        elsewhere.cookies = finance.client.cookies

        response = elsewhere.post(page(order_id, "ship"), {"intent": "0" * 32})

        assert response.status_code == 403
        assert acme.orders()[0]["status"] == "confirmed"

    def test_needs_an_intent_of_ours(self, acme, finance):
        order_id = order_of(acme)

        for intent in ["", "0" * 31, "G" * 32, "0" * 33, "../" * 11]:
            response = finance.send(page(order_id, "ship"), {"intent": intent})

            assert response.status_code == 422
            assert acme.orders()[0]["status"] == "confirmed"


class TestADisputedOrder:
    def test_is_shipped_only_by_who_says_so(
        self, acme: Shop, stripe: SandboxControl, finance: Person
    ) -> None:
        order_id = order_of(acme)
        stripe.dispute(acme.order(order_id)["payment"]["reference"], account=acme.account)
        acme.hear_all(stripe, "charge.dispute.created")

        for seen in (
            finance.see(page(order_id)),
            finance.see(f"/admin/purchases/?merchant={acme.id}"),
        ):
            assert "Disputed: do not ship" in seen
        form = finance.opens(page(order_id, "ship"))
        assert "Do not ship" in form.send().text
        assert acme.order(order_id)["status"] == "confirmed"
        form.fields["despite_dispute"] = "on"
        assert "The order is shipped." in form.send().text
