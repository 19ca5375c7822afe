"""A double click whose second press arrives while the first is still at the provider."""

from __future__ import annotations

from functools import partial

from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import new_key


def double_click_refund(visitor, button, stripe, shop):
    """Press a refund button twice, and return the URLs of the forms that the browser sent."""
    gate, urls = new_key("gate"), []

    def note(request):
        if request.method == "POST" and request.is_navigation_request():
            urls.append(request.url)

    visitor.page.on("request", note)
    visitor.page.get_by_role("button", name=button, exact=True).wait_for()
    stripe.gate(gate, account=shop.account, method="POST", path="/v1/refunds")
    try:
        with visitor.page.expect_request(lambda _: len(urls) == 2, timeout=TEST_TIMEOUT * 1000):
            visitor.press_twice(button, between=partial(stripe.waiting_at, gate, at_least=1))
    finally:
        stripe.open_gate(gate)
    return urls
