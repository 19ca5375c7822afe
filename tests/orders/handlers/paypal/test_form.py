"""Approving an order from the buyer's page."""

from __future__ import annotations

import pytest
import requests

from orders.handlers.payment_forms import FormUnavailable, OrderDetails, TokenRejected
from tests.orders.handlers.paypal.calls import ADDRESS, handler_of, order_at, start, visit
from tests.support.buyers.buyer import Tab
from tests.support.shops.shop import new_key, open_shop

pytestmark = pytest.mark.slow


def press(redirect, **button):
    response = requests.post(redirect.url, button, allow_redirects=False, timeout=10)
    return response.headers["Location"].partition("?")[0]


def check(shop, token):
    handler_of(shop).payment_form({}).check_token(token, visit())


@pytest.mark.sample("button0-automatic-200-payments0")
@pytest.mark.parametrize(
    ("button", "capture", "status", "payments"),
    [
        ({"choice": "complete"}, "automatic", 200, ["captured"]),
        ({"choice": "decline"}, "automatic", 402, ["declined"]),
        ({"result": "complete"}, "manual", 200, ["authorized"]),
        ({"result": "fail"}, "automatic", 402, []),
    ],
)
def test_only_the_completion_moves_money(shop, button, capture, status, payments):
    paypal = shop.provider()
    paypal.configure(intent_changes=False)
    redirect = start(shop, capture=capture == "automatic")
    assert press(redirect, **button) == "http://127.0.0.1/return"
    check(shop, redirect.token)
    assert paypal.payments() == []

    response = shop.complete(shop.checkout(capture=capture), new_key(), redirect.token)

    assert (response.status, [item.status for item in paypal.payments()]) == (status, payments)
    check(shop, redirect.token)  # a reload must reach the stored response


def test_tells_the_buyer_to_correct_a_rejected_address(shop, paypal):
    tab = Tab(shop, shop.checkout(shipping_address=ADDRESS | {"postal_code": "95000"}))
    url = tab.pay()["url"]
    approval = requests.post(url, {"choice": "complete"}, allow_redirects=False, timeout=10)

    assert "Correct the address" in tab.go(approval.headers["Location"])
    assert tab.can_pay
    assert paypal.payments() == []


def test_rejects_an_order_without_approval(shop):
    redirect = start(shop)
    assert press(redirect, choice="cancel") == "http://127.0.0.1/cancel"

    with pytest.raises(TokenRejected, match="not approved"):
        check(shop, redirect.token)
    with pytest.raises(TokenRejected, match="expired"):
        check(shop, "MISSING1234567890")


@pytest.mark.fast
def test_creates_the_order_without_rejected_details(shop):
    bad_address = {"shipping": {"line1": "1 Main St", "country": "US"}}
    bad_buyer = {"order": OrderDetails(reference="1042", buyer={"email": "åda@example.com"})}

    def details(**changes):
        [unit] = order_at(shop, start(shop, **changes).token)["purchase_units"]
        return unit.keys() & {"items", "shipping"}

    assert details() == {"items", "shipping"}
    assert details(**bad_address) == {"items"}
    assert details(**bad_buyer) == {"shipping"}
    assert details(**bad_address, **bad_buyer) == set()


def test_is_unavailable_while_paypal_fails(shop, paypal):
    paypal.fault("error_before", kind="other", path="/v2/checkout/orders", status=503)
    paypal.fault("error_before", kind="read", status=503)

    with pytest.raises(FormUnavailable):
        start(shop)
    with pytest.raises(FormUnavailable):
        check(shop, shop.token())


def test_needs_credentials(stripe):
    assert handler_of(open_shop("acme")).payment_form({}) is None
