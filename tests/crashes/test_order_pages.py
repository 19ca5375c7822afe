"""A process dies during a refund from the order page, and the user resubmits the form."""

from __future__ import annotations

import time

import pytest
import requests

from orders.sandbox.client import SandboxControl
from tests.crashes.stack import CrashStack
from tests.crashes.steps import let_time_pass
from tests.support.shops.shop import Shop, open_shop
from tests.support.shops.users import Form, member_of

POINTS = [
    "web: accept not committed",
    "web: accepted, not sent",
    "web: outcome received, not settled",
    "web: settle not committed",
    "web: settled, response not sent",
]

RETRY_MESSAGES = ["it is being checked.", "still being worked on", "Press the button again."]


@pytest.fixture
def shop(stack: CrashStack, stripe: SandboxControl) -> Shop:
    """Open a shop at the stack's own provider."""
    return open_shop("acme").at(stack.url)


@pytest.mark.parametrize("point", POINTS)
class TestCrashedRefundForm:
    @pytest.mark.sample("web: outcome received, not settled")
    def test_refunds_once_when_resubmitted(self, stack: CrashStack, shop: Shop, point: str) -> None:
        order_id = shop.bought()
        user = member_of(shop, "manager").at(stack.url)
        form = user.opens(f"/orders/{order_id}/refund", amount="10.00")
        stack.arm(point, shop.id)
        with pytest.raises(requests.RequestException):
            form.send()
        assert not stack.is_armed
        let_time_pass(stack, shop)
        stack.wait_until_up()

        page_text = submit_until_final(form)

        assert "10.00 USD refunded." in page_text
        assert shop.order(order_id)["amount_refunded"] == 1000
        assert stack.stripe.summary(shop.account).refunds == 1


def submit_until_final(form: Form) -> str:
    """Resubmit the form until the outcome is final, and return the last page's text."""
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        page_text = form.send().text
        if not any(message in page_text for message in RETRY_MESSAGES):
            return page_text
    raise AssertionError("the outcome did not become known")
