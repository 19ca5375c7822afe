"""The billing address, and providers' scripts that are blocked, slow or changed."""

import base64
import hashlib
import json
from functools import partial

import pytest
import requests

from tests.journeys.test_paying import CHALLENGED, GOOD, charges, new_shop, pay
from tests.journeys.test_paying import buyer as buyer
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab
from tests.support.runner.timeouts import TEST_TIMEOUT, eventually
from tests.support.shops.stores import create_cart

DUBAI = {"name": "Amal Said", "line1": "Marina Gate", "state": "Dubai", "country": "AE"}
NOT_SENT = "this payment was not sent"


def open_page(buyer, handler, address=ADDRESS):
    shop = new_shop(buyer.url, handler)
    cart = create_cart(shop, shipping_address=address, buyer={"email": EMAIL})
    buyer.page.clock.install()
    buyer.page.goto(cart.json()["buyer_url"], wait_until="commit")
    return shop


def hold(buyer, pattern):
    """Hold the next matching request. Return a function that waits for it and returns its route."""
    routes = []
    buyer.page.route(pattern, lambda route: routes.insert(0, route), times=1)

    def held():
        eventually(lambda: buyer.page.wait_for_timeout(1) or routes)
        return routes[0]

    return held


def sent_to_3ds(buyer):
    with buyer.page.expect_request("**/client_api/verify") as request:
        pay(buyer, "braintree", GOOD)
    buyer.see("Order confirmed")
    return json.loads(request.value.post_data)


class TestBillingAddress:
    def test_braintree_authenticates_with_the_name_address_and_ip(self, buyer):
        open_page(buyer, "braintree", ADDRESS | {"name": "Zoë Ann Groß", "line2": "二階"})

        sent = sent_to_3ds(buyer)

        assert sent["additionalInformation"] == {"ipAddress": "127.0.0.1"}
        assert sent["billingAddress"] == {
            "givenName": "Zoe Ann", "surname": "Gross", "streetAddress": "1 Main Street",
            "locality": "Boston", "region": "MA", "postalCode": "02134", "countryCodeAlpha2": "US",
        }  # fmt: skip

    @pytest.mark.extended
    def test_a_gift_to_dubai_is_billed_to_canada(self, buyer):
        open_page(buyer, "braintree", DUBAI)
        buyer.page.get_by_role("textbox", name="Name on card").fill("Ada Buyer")
        buyer.page.get_by_label("Same as the delivery address").uncheck()
        billing = buyer.page.locator("#billing-fields")
        field = partial(billing.get_by_label, exact=True)
        assert field("Country").input_value() == "AE"
        assert field("Postal code").is_hidden()

        field("Country").select_option(label="Canada")
        field("State or province").select_option(label="Ontario")
        field("Address").fill("2 King Street")
        field("City").fill("Toronto")
        assert billing.locator("input:invalid").count() == 1
        field("Postal code").fill("M5H 1A1")
        buyer.examine()

        assert sent_to_3ds(buyer)["billingAddress"] == {
            "givenName": "Ada", "surname": "Buyer", "streetAddress": "2 King Street",
            "locality": "Toronto", "region": "ON", "postalCode": "M5H 1A1",
            "countryCodeAlpha2": "CA",
        }  # fmt: skip

    @pytest.mark.extended
    def test_adyen_gets_dubai_without_a_postal_code(self, buyer):
        shop = open_page(buyer, "adyen", DUBAI)

        pay(buyer, "adyen", GOOD)
        buyer.see("Order confirmed")

        body = json.loads(shop.provider().requests(kind="charge")[-1]["body"])
        assert body["billingAddress"] == {
            "street": "Marina Gate", "houseNumberOrName": "N/A", "city": "Dubai",
            "postalCode": "N/A", "country": "AE",
        }  # fmt: skip
        assert body["deliveryAddress"].items() >= body["billingAddress"].items()

    @pytest.mark.extended
    def test_is_entered_if_nothing_is_delivered(self, buyer):
        shop = new_shop(buyer.url, "adyen")
        buyer.go(Tab(shop, shop.checkout()).link)
        buyer.see("Card number")
        assert buyer.page.get_by_label("Country").input_value() == ""

        buyer.fill("Email", EMAIL)
        buyer.choose("Country", "Singapore")
        buyer.fill("Address", "1 Raffles Place")
        buyer.fill("Postal code", "048616")
        pay(buyer, "adyen", GOOD)
        buyer.see("Order confirmed")

        body = json.loads(shop.provider().requests(kind="charge")[-1]["body"])
        assert body["billingAddress"]["postalCode"] == "048616"


class TestWaiting:
    @pytest.mark.extended
    def test_a_blocked_cardinal_script_is_reported_and_a_reload_pays(self, buyer):
        buyer.page.route("**/songbird*", lambda route: route.fulfill(status=403), times=1)
        shop = open_page(buyer, "braintree")

        pay(buyer, "braintree", CHALLENGED)
        buyer.see(NOT_SENT)
        assert "Processing" not in buyer.text
        buyer.follow("Reload the page")
        pay(buyer, "braintree", CHALLENGED)
        buyer.see("Simulated 3-D Secure")
        buyer.page.clock.fast_forward("20:00")  # a challenge has no time limit
        buyer.see("Still waiting")
        buyer.press("Complete authentication")

        buyer.see("Order confirmed")
        assert charges(shop) == [3000]

    @pytest.mark.sample("stripe-**/confirmation_tokens")
    @pytest.mark.parametrize(
        ("handler", "url"), [("stripe", "**/confirmation_tokens"), ("braintree", "**/tokenize")]
    )
    def test_a_token_that_comes_too_late_is_not_charged(self, buyer, handler, url):
        held, shop = hold(buyer, url), open_page(buyer, handler)
        pay(buyer, handler, GOOD)
        route = held()

        buyer.page.clock.fast_forward("01:00")
        buyer.see(NOT_SENT)
        with buyer.page.expect_request_finished():
            route.continue_()
        buyer.examine()

        assert "Processing" not in buyer.text
        assert shop.operations() == []

    def test_slow_fields_still_pay_and_a_timed_out_payment_is_unknown(self, buyer):
        script, attempt = hold(buyer, "**/adyen.js"), hold(buyer, "**/attempts")
        shop = open_page(buyer, "adyen")
        script()
        buyer.page.clock.fast_forward("01:00")
        buyer.see("The card fields did not load")
        script().continue_()

        pay(buyer, "adyen", GOOD)
        attempt().fetch()
        buyer.page.clock.fast_forward("02:00")

        buyer.see("It may have gone through")
        attempt().fulfill(status=504)
        buyer.follow("Check your payment")
        buyer.see("Order confirmed")
        assert charges(shop) == [3000]


def test_a_pinned_script_runs_only_if_it_is_unchanged(buyer, stripe, settings):
    shop = new_shop("", "braintree")
    url = f"{stripe.api_base('braintree')}/web/3.144.0/js/client.min.js"
    script = requests.get(url, timeout=TEST_TIMEOUT)
    digest = base64.b64encode(hashlib.sha384(script.content).digest()).decode()
    settings.SARVEX_SCRIPT_INTEGRITY = {url: f"sha384-{digest}"}
    tab = Tab(shop, shop.checkout())  # rendered in this process, which has the setting
    buyer.page.route(
        buyer.url + tab.url,
        lambda route: route.fulfill(body=tab.response.content, headers=dict(tab.response.headers)),
    )
    buyer.page.context.grant_permissions(["local-network-access"])
    buyer.go(tab.url)
    buyer.see("Card number")

    buyer.page.route(
        url, lambda route: route.fulfill(response=route.fetch(), body=script.text + ";")
    )
    buyer.page.reload()

    buyer.see("The card fields did not load")
    buyer.errors.remove(next(line for line in buyer.errors if "integrity" in line))
