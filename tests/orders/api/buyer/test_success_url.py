"""A buyer who pays on the page continues to the merchant's `success_url`."""

import pytest

from tests.orders.erasure.scans import erase, everything, places
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab, add_public_keys
from tests.support.shops.shop import BASKET, new_key
from tests.support.shops.stores import add_product, change_cart, create_cart, open_cart

pytestmark = pytest.mark.slow

THANKS = "https://shop.example/thanks?checkout={CHECKOUT_SESSION_ID}&from=café"


@pytest.fixture
def shop(acme, stripe):
    add_product(acme)
    add_public_keys(acme)
    return acme


def thanks(checkout):
    return f"https://shop.example/thanks?checkout={checkout}&from=caf%C3%A9"


def destination(tab, url):
    """Return where the page redirects, or None."""
    return tab.send("GET", url).headers.get("Location")


@pytest.mark.fast
def test_follows_the_payment_and_leaves_the_order_page_reachable(shop):
    checkout = shop.checkout(success_url=THANKS)
    tab = Tab(shop, checkout, "merchant:default")

    assert tab.pay(tab.card("decline"))["url"] == ""
    response = tab.send("GET", tab.pay(tab.card())["url"])

    assert (response.status, response.headers["Location"]) == (303, thanks(checkout))
    assert response.headers["Referrer-Policy"] == "no-referrer"
    assert "Order confirmed" in tab.go(tab.link)
    assert f'href="{thanks(checkout)}"' in tab.text
    assert "Receipt" in tab.go(f"{tab.link}/receipt")


@pytest.mark.extended
def test_follows_the_authorisation_of_a_cart_that_an_agent_changed(shop):
    cart = open_cart(shop, role="merchant", success_url=THANKS, capture="manual")
    change_cart(shop, cart, shipping_address=ADDRESS)
    tab = Tab(shop, cart)

    assert destination(tab, tab.pay(tab.card())["url"]) == thanks(cart)


def test_a_page_that_waits_continues_once_the_payment_is_known(shop):
    checkout, key = shop.checkout(success_url=THANKS), new_key()
    assert shop.complete(checkout, key, "pm_sandbox_drop_after").status == 202
    tab = Tab(shop, checkout)
    assert "Payment being confirmed" in tab.text

    assert shop.complete(checkout, key, "pm_sandbox_drop_after").status == 200

    assert destination(tab, tab.url) == thanks(checkout)


@pytest.mark.sample("another actor's")
@pytest.mark.parametrize("state", ["open", "canceled", "voided", "refunded", "another actor's"])
def test_is_not_reached_without_a_payment_of_ones_own(shop, state):
    checkout = shop.checkout(success_url=THANKS, capture="manual")
    if state == "canceled":
        shop.call("POST", f"/checkout/{checkout}/cancel")
    elif state != "open":
        role = "merchant" if state == "another actor's" else "agent"
        order = shop.complete(checkout, new_key(), role=role).json()["order_id"]
        for action in {"voided": ["void"], "refunded": ["capture", "refund"]}.get(state, ()):
            assert shop.order_action(order, action).status == 200

    tab = Tab(shop, checkout, query="?continue")

    assert tab.response.status == 200
    assert "shop.example" not in tab.text


def test_an_agent_cannot_set_change_or_read_it(shop):
    cart = open_cart(shop, role="merchant", success_url=THANKS)

    assert create_cart(shop, success_url=THANKS).status == 403
    assert change_cart(shop, cart, success_url="https://rival.example/").status == 400
    assert "success_url" not in change_cart(shop, cart, shipping_address=ADDRESS).json()
    assert "success_url" not in shop.get(f"/checkout/{cart}", role="agent").json()
    assert shop.get(f"/checkout/{cart}").json()["success_url"] == THANKS


def test_must_be_an_absolute_web_url(shop):
    for url in (
        "javascript:alert(1)",
        "/thanks",
        "//shop.example",
        "https://shop.example/\r\nA: b",
    ):
        response = shop.call("POST", "/checkout", BASKET | {"success_url": url}, role="merchant")

        assert list(response.json()["errors"]) == ["success_url"]


@pytest.mark.extended
def test_an_erasure_shortens_one_that_names_the_buyer(shop):
    body = BASKET | {"buyer": {"email": EMAIL}, "success_url": f"https://shop.example/to?{EMAIL}"}
    checkout = shop.call("POST", "/checkout", body, role="merchant", key=new_key()).json()["id"]
    shop.complete(checkout, new_key())

    erase(shop.id, "--email", EMAIL, "--yes")

    assert shop.get(f"/checkout/{checkout}").json()["success_url"] == "https://shop.example/"
    assert not places(everything(), ["shop.example/to"])
