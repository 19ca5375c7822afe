"""A day in the back office: somebody of each group, at a real browser."""

from __future__ import annotations

from pathlib import Path

import pytest

from orders.models import Merchant
from orders.sandbox.client import SandboxControl
from tests.journeys.browser import Visitor
from tests.journeys.conftest import Visit
from tests.journeys.double_click import double_click_refund
from tests.journeys.goods import Bought
from tests.people import Person, staff_of
from tests.shop import Shop, new_key

ORDERS = "/admin/orders/order"
PURCHASES = "/admin/purchases"
OPERATIONS = "/admin/orders/operation"


def find(someone: Visitor, text: str) -> None:
    """Look for something from the front page."""
    someone.go("/admin/")
    someone.page.get_by_role("searchbox").fill(text)
    someone.press("Search")


def sent_by(someone: Visitor, path: str) -> int:
    """Send a form that no page offered, with the window's own session; return the status."""
    cookies = {one["name"]: one["value"] for one in someone.page.context.cookies()}
    answer = someone.page.request.post(
        someone.url + path,
        form={"csrfmiddlewaretoken": cookies["csrftoken"], "intent": "0" * 32, "reason": "mine"},
        headers={"Referer": someone.url + path},
    )
    return answer.status


@pytest.fixture
def finance() -> Person:
    """Make somebody of finance."""
    return staff_of("finance")


class TestSomebodyOfFinance:
    """Finds, refunds, settles, approves."""

    def test_finds_an_order_by_each_of_its_names(
        self, order: Bought, visitor: Visitor, finance: Person
    ) -> None:
        visitor.act_as(finance)

        find(visitor, order.id)

        visitor.page.wait_for_url(f"**{PURCHASES}/{order.id}/")
        visitor.see("Payments and refunds")
        for name in (order.key, order.payment, order.checkout):
            response = finance.client.get(f"{PURCHASES}/search/", {"q": name})
            assert response.url == f"{PURCHASES}/{order.id}/"

    def test_refunds_once_by_a_double_click_and_reads_the_verdict(
        self, acme: Shop, order: Bought, stripe: SandboxControl, visitor: Visitor, finance: Person
    ) -> None:
        visitor.act_as(finance)
        visitor.go(f"{ORDERS}/{order.id}/")
        visitor.follow("Refund")
        visitor.fill("Amount in USD", "10.00")
        visitor.fill("Reason", "Zip broken")

        sent = double_click_refund(visitor, "Refund 10.00 USD", stripe, acme)
        visitor.see("Payments and refunds")

        assert len(sent) == 2
        assert stripe.summary(acme.account).amount_refunded == 1000
        assert stripe.summary(acme.account).refunds == 1
        visitor.page.go_back()
        visitor.see("This form was already submitted.")
        assert visitor.page.locator("main button").count() == 0
        visitor.follow("See the result")
        visitor.see("No. 35.00 USD was charged once, and 10.00 USD of it was refunded.")

    def test_settles_by_hand_what_the_provider_cannot_tell(
        self, acme: Shop, stripe: SandboxControl, visitor: Visitor, finance: Person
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
        line = acme.mutations(idempotency_key=key)[-1]
        assert line["handler_response"]["settled_by"] == f"staff:{finance.username}"

    def test_approves_what_support_has_asked_for_and_signs_out(
        self, acme: Shop, order: Bought, stripe: SandboxControl, visit: Visit, finance: Person
    ) -> None:
        Merchant.objects.filter(id=acme.id).update(support_refund_limits={"usd": 1000})
        asker, decider = visit(), visit()
        asker.act_as(staff_of("support"))
        asker.go(f"{PURCHASES}/{order.id}/refund/")
        asker.fill("Amount in USD", "35.00")
        asker.fill("Reason", "Never arrived")
        asker.press("Ask finance to refund 35.00 USD")
        asker.see("is awaiting approval")
        assert stripe.summary(acme.account).refunds == 0

        decider.act_as(finance)
        decider.go(f"{ORDERS}/{order.id}/")
        decider.follow("Approve refund")
        decider.press("Approve and refund 35.00 USD")
        decider.see("Approved: 35.00 USD refunded.")

        assert stripe.summary(acme.account).amount_refunded == 3500
        decider.press("Sign out")
        decider.see("Sign in to the back office")
        decider.go(f"{ORDERS}/{order.id}/")
        decider.see("Sign in to the back office")


class TestSomebodyOfSupport:
    """Looks, and refunds within a limit; the rest is refused by the server, not only hidden."""

    def test_is_refused_what_the_group_may_not_do(
        self, acme: Shop, stripe: SandboxControl, visitor: Visitor
    ) -> None:
        reserved = acme.bought(capture="manual")
        key = new_key()
        acme.complete(acme.checkout(), key, "pm_sandbox_drop_before")
        operation = acme.operations(idempotency_key=key)[0]["id"]
        visitor.act_as(staff_of("support"))

        visitor.go(f"{ORDERS}/{reserved}/")
        offered = visitor.page.locator(".actions a").all_inner_texts()

        assert "Void" not in offered
        assert sent_by(visitor, f"{PURCHASES}/{reserved}/void/") == 403
        assert sent_by(visitor, f"{OPERATIONS}/{operation}/settle/") == 403
        assert acme.order(reserved)["status"] == "created"
        assert acme.operations(idempotency_key=key)[0]["status"] == "indeterminate"


class TestAnAuditor:
    """Reads everything, takes it away, and changes nothing."""

    def test_exports_and_is_offered_nothing_to_do(
        self, acme: Shop, order: Bought, stripe: SandboxControl, visitor: Visitor
    ) -> None:
        visitor.act_as(staff_of("auditor"))
        visitor.go(f"{ORDERS}/{order.id}/")

        assert visitor.page.locator(".actions a").count() == 0
        assert sent_by(visitor, f"{PURCHASES}/{order.id}/refund/") == 403
        assert stripe.summary(acme.account).refunds == 0

        visitor.go(f"{ORDERS}/?merchant={acme.id}")
        with visitor.page.expect_download() as taken:
            visitor.press("Export")
        content = Path(taken.value.path()).read_bytes()
        assert content.startswith(b"\xef\xbb\xbf")
        assert order.id.encode() in content
        assert "35.00" in content.decode("utf-8-sig")
        [line] = acme.mutations(mutation_type="export_list")
        assert line["actor"].startswith("staff:auditor-")
