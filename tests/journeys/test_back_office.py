"""Back office tasks of each staff group, in a browser."""

from __future__ import annotations

from pathlib import Path

import pytest

from orders.models import Merchant
from orders.sandbox.client import SandboxControl
from tests.journeys.browser import Visitor
from tests.journeys.conftest import Visit
from tests.journeys.double_click import double_click_refund
from tests.journeys.goods import SampleOrder
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import SignedInUser, staff_of

ORDERS = "/admin/purchases"
PURCHASES = "/admin/purchases"
OPERATIONS = "/admin/orders/operation"


def find(visitor: Visitor, text: str) -> None:
    """Search from the home page."""
    visitor.go("/admin/")
    visitor.page.get_by_role("searchbox").fill(text)
    visitor.press("Search")


def post_directly(visitor: Visitor, path: str) -> int:
    """POST with the browser's session, bypassing the page, and return the status."""
    cookies = {cookie["name"]: cookie["value"] for cookie in visitor.page.context.cookies()}
    response = visitor.page.request.post(
        visitor.url + path,
        form={"csrfmiddlewaretoken": cookies["csrftoken"], "intent": "0" * 32, "reason": "mine"},
        headers={"Referer": visitor.url + path},
    )
    return response.status


@pytest.fixture
def finance() -> SignedInUser:
    return staff_of("finance")


class TestFinance:
    @pytest.mark.extended
    def test_finds_an_order_by_each_of_its_ids(
        self, order: SampleOrder, visitor: Visitor, finance: SignedInUser
    ) -> None:
        visitor.act_as(finance)

        find(visitor, order.id)

        visitor.page.wait_for_url(f"**{PURCHASES}/{order.id}/")
        visitor.see("Timeline")
        for name in (order.key, order.payment, order.checkout):
            response = finance.client.get(f"{PURCHASES}/search/", {"q": name})
            assert response.url == f"{PURCHASES}/{order.id}/"

    def test_double_click_refunds_once(
        self,
        acme: Shop,
        order: SampleOrder,
        stripe: SandboxControl,
        visitor: Visitor,
        finance: SignedInUser,
    ) -> None:
        visitor.act_as(finance)
        visitor.go(f"{ORDERS}/{order.id}/")
        visitor.follow("Refund")
        visitor.fill("Extra amount in USD", "10.00")
        visitor.fill("Reason", "Zip broken")

        sent = double_click_refund(visitor, "Refund 10.00 USD", stripe, acme)
        visitor.see("Timeline")

        assert len(sent) == 2
        assert stripe.summary(acme.account).amount_refunded == 1000
        assert stripe.summary(acme.account).refunds == 1
        visitor.page.go_back()
        visitor.see("This form was already submitted.")
        assert visitor.page.locator("main button").count() == 0
        visitor.follow("See the result")
        visitor.see("No. 35.00 USD was charged once, and 10.00 USD of it was refunded.")

    @pytest.mark.extended
    def test_resolves_an_unknown_outcome_manually(
        self, acme: Shop, stripe: SandboxControl, visitor: Visitor, finance: SignedInUser
    ) -> None:
        key = new_key()
        acme.complete(acme.checkout(), key, "pm_sandbox_drop_before")
        operation = acme.operations(idempotency_key=key)[0]["id"]
        acme.let_time_pass(63)
        visitor.act_as(finance)
        visitor.go(f"{OPERATIONS}/{operation}/")
        visitor.follow("Resolve manually")
        visitor.see("Current status at Stripe")
        visitor.choose("Outcome", "Failed")
        visitor.fill("Evidence", "Nothing at the provider's dashboard on this day.")

        visitor.press("Resolve")
        visitor.see("was marked as failed.")

        assert acme.operations(idempotency_key=key)[0]["status"] == "failed"
        entry = acme.mutations(idempotency_key=key)[-1]
        assert entry["handler_response"]["settled_by"] == f"staff:{finance.username}"

    @pytest.mark.extended
    def test_approves_a_refund_request_and_signs_out(
        self,
        acme: Shop,
        order: SampleOrder,
        stripe: SandboxControl,
        visit: Visit,
        finance: SignedInUser,
    ) -> None:
        Merchant.objects.filter(id=acme.id).update(support_refund_limits={"usd": 1000})
        requester, approver = visit(), visit()
        requester.act_as(staff_of("support"))
        requester.go(f"{PURCHASES}/{order.id}/refund/")
        requester.fill("Extra amount in USD", "35.00")
        requester.fill("Reason", "Never arrived")
        requester.press("Ask finance to refund 35.00 USD")
        requester.see("is awaiting approval")
        assert stripe.summary(acme.account).refunds == 0

        approver.act_as(finance)
        approver.go(f"{ORDERS}/{order.id}/")
        approver.follow("Approve refund")
        approver.press("Approve and refund 35.00 USD")
        approver.see("Approved: 35.00 USD refunded.")

        assert stripe.summary(acme.account).amount_refunded == 3500
        approver.press("Sign out")
        approver.see("Sign in to the back office")
        approver.go(f"{ORDERS}/{order.id}/")
        approver.see("Sign in to the back office")


class TestSupport:
    def test_forbidden_actions_are_hidden_and_rejected(
        self, acme: Shop, stripe: SandboxControl, visitor: Visitor
    ) -> None:
        authorised = acme.bought(capture="manual")
        key = new_key()
        acme.complete(acme.checkout(), key, "pm_sandbox_drop_before")
        operation = acme.operations(idempotency_key=key)[0]["id"]
        visitor.act_as(staff_of("support"))

        visitor.go(f"{ORDERS}/{authorised}/")
        actions = visitor.page.locator(".actions a").all_inner_texts()

        assert "Void" not in actions
        assert post_directly(visitor, f"{PURCHASES}/{authorised}/void/") == 403
        assert post_directly(visitor, f"{OPERATIONS}/{operation}/settle/") == 403
        assert acme.order(authorised)["status"] == "created"
        assert acme.operations(idempotency_key=key)[0]["status"] == "indeterminate"


class TestAuditor:
    @pytest.mark.extended
    def test_can_export_but_cannot_act(
        self, acme: Shop, order: SampleOrder, stripe: SandboxControl, visitor: Visitor
    ) -> None:
        visitor.act_as(staff_of("auditor"))
        visitor.go(f"{ORDERS}/{order.id}/")

        assert visitor.page.locator(".actions a").all_text_contents() == [
            "Print packing slip",
            "Print receipt",
        ]
        assert post_directly(visitor, f"{PURCHASES}/{order.id}/refund/") == 403
        assert stripe.summary(acme.account).refunds == 0

        visitor.go(f"{ORDERS}/?merchant={acme.id}")
        with visitor.page.expect_download() as download:
            visitor.press("Export")
        content = Path(download.value.path()).read_bytes()
        assert content.startswith(b"\xef\xbb\xbf")
        assert order.id.encode() in content
        assert "35.00" in content.decode("utf-8-sig")
        [entry] = acme.mutations(mutation_type="export_list")
        assert entry["actor"].startswith("staff:auditor-")
