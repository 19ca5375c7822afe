"""A process that serves somebody's refund dies, and they press the same button again."""

from __future__ import annotations

import time

import pytest
import requests

from orders.sandbox.client import SandboxControl
from tests.crashes.stack import CrashStack
from tests.crashes.steps import let_time_pass
from tests.people import Form, member_of
from tests.shop import Shop, open_shop

POINTS = [
    "web: accept not committed",
    "web: accepted, not sent",
    "web: answered, not settled",
    "web: settle not committed",
    "web: settled, not answered",
]

AGAIN = ["it is being checked.", "still being worked on", "Press the button again."]


@pytest.fixture
def shop(stack: CrashStack, stripe: SandboxControl) -> Shop:
    """Open a shop at the stack's own provider."""
    return open_shop("acme").at(stack.url)


@pytest.mark.parametrize("point", POINTS)
class TestAButtonWhoseProcessDied:
    def test_can_be_pressed_again_and_sends_the_money_back_once(
        self, stack: CrashStack, shop: Shop, point: str
    ) -> None:
        order_id = shop.bought()
        person = member_of(shop, "manager").at(stack.url)
        form = person.opens(f"/orders/{order_id}/refund", amount="10.00")
        stack.arm(point, shop.id)
        with pytest.raises(requests.RequestException):
            form.send()
        assert not stack.is_armed
        let_time_pass(stack, shop)
        stack.wait_until_up()

        answer = pressed_until_it_is_known(form)

        assert "10.00 USD refunded." in answer
        assert shop.order(order_id)["amount_refunded"] == 1000
        assert stack.stripe.summary(shop.account).refunds == 1


def pressed_until_it_is_known(form: Form) -> str:
    """Press the button for as long as we are told to, and return what is said then."""
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        page_text = form.send().text
        if not any(words in page_text for words in AGAIN):
            return page_text
    raise AssertionError("the outcome did not become known")
