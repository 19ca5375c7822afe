"""The buyer pays on the page. Two mugs cost 30.00 USD."""

from datetime import timedelta
from functools import partial

import pytest
import requests
from django.conf import settings
from django.utils import timezone

from orders.api.buyer.payment import payment_views, tickets
from orders.api.protocols import caches
from orders.core.buyers.buyer_links import read_link
from orders.core.rate_counters import Limit
from orders.handlers.adyen.tokens import TEST_CARD
from orders.models import ApiKey, DiscountCode, Merchant, Order, Platform, Product, ShippingOption
from tests.protocols.acp import Acp
from tests.protocols.entry_points import ENTRY_POINTS
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab, add_public_keys
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.stores import add_pickup, add_product, change_cart, items, open_cart
from tests.support.spending.mandates import new_mandate, spent_and_held

pytestmark = pytest.mark.slow


def stocked(shop):
    add_product(shop, stock=None)
    add_public_keys(shop)
    return shop


@pytest.fixture
def shop(acme):
    return stocked(acme)


@pytest.fixture
def cart(shop):
    return addressed_cart(shop)


def addressed_cart(shop):
    return open_cart(shop, shipping_address=ADDRESS)


def charges(shop):
    return [payment.captured for payment in shop.provider().payments() if payment.captured]


def add_delivery(shop):
    create = partial(ShippingOption.objects.create, merchant_id=shop.id, countries=["US"])
    return create(name="Standard", amount=500), create(name="Express", amount=1200)


@pytest.mark.extended
@pytest.mark.parametrize("protocol", ENTRY_POINTS)
def test_the_agent_sees_the_order_that_the_buyer_paid_after_a_decline(shop, protocol):
    agent = ENTRY_POINTS[protocol](shop)
    checkout = agent.open()
    tab = Tab(shop, checkout)

    assert "declined" in tab.pay(tab.card("decline"))["error"]
    assert "Order confirmed" in tab.go(tab.pay(tab.card())["url"])

    [order] = shop.orders()
    assert order["order_id"].encode() in agent.read(checkout).response.content
    assert order["buyer"]["email"]
    assert charges(shop) == [1500]


def test_a_merchant_priced_checkout_asks_only_for_the_email(shop):
    tab = Tab(shop, shop.checkout(buyer={"name": "Ada"}), "merchant:default")

    assert "valid email" in tab.pay(tab.card(), email="ada")["error"]
    tab.pay(tab.card())

    assert shop.orders()[0]["buyer"] == {"name": "Ada", "email": EMAIL}
    assert charges(shop) == [3500]


def test_the_buyer_corrects_the_email_of_a_cart_without_delivery(shop):
    Product.objects.filter(merchant=shop.id).update(requires_shipping=False)
    tab = Tab(shop, open_cart(shop, buyer={"email": "wrong@example.com"}))

    tab.pay(tab.card())

    assert shop.orders()[0]["buyer"] == {"email": EMAIL}


@pytest.mark.extended
def test_a_free_checkout_needs_no_card(shop):
    DiscountCode.objects.create(merchant_id=shop.id, code="FREE", percent_off=100)
    tab = Tab(shop, open_cart(shop, discount_codes=["FREE"]))

    assert "Order confirmed" in tab.go(tab.pay()["url"])
    assert shop.provider().payments() == []


class TestDelivery:
    @pytest.mark.sample("wrong0-your state")
    @pytest.mark.parametrize(
        ("wrong", "message"),
        [
            ({"state": "MZ"}, "your state"),
            ({"postal_code": ""}, "your postal code"),
            ({"country": "QA", "state": "", "postal_code": ""}, "not ship"),
        ],
    )
    def test_a_wrong_address_is_explained_and_kept(self, shop, wrong, message):
        add_delivery(shop)
        tab = Tab(shop, open_cart(shop))

        assert message in tab.submit(email=EMAIL, **ADDRESS | wrong | {"name": "<b>Ada"})

        assert b'value="&lt;b&gt;Ada"' in tab.response.content
        assert not tab.can_pay

    @pytest.mark.extended
    def test_the_agent_cannot_pay_a_total_that_only_the_buyer_saw(self, shop):
        _, express = add_delivery(shop)
        cart = open_cart(shop)
        tab = Tab(shop, cart)
        tab.submit(email=EMAIL, **ADDRESS)
        assert "Pay 42.00 USD" in tab.submit(shipping_option=express.id)
        tab.pay(tab.card("decline"))

        assert shop.complete(cart, new_key()).json()["code"] == "amount_changed"

    @pytest.mark.sample("agent")
    @pytest.mark.fast("agent")
    @pytest.mark.parametrize("role", ["agent", "merchant"])
    def test_caller_must_read_a_changed_address_before_paying(self, shop, role):
        cart = open_cart(shop, role=role)
        Tab(shop, cart, f"{role}:default").submit(email=EMAIL, **ADDRESS)
        complete = partial(shop.complete, cart, new_key(), role=role, expected_amount_total=3000)

        assert complete().json()["code"] == "amount_changed"
        shop.get(f"/checkout/{cart}", role=role)
        assert complete().status == 200

    @pytest.mark.extended
    def test_the_platform_keeps_its_data_and_sees_the_new_address(self, shop):
        agent = Acp(shop)
        cart = agent.open(metadata={"chat": "7"})

        Tab(shop, cart).submit(email=EMAIL, **ADDRESS)

        session = agent.get(cart).json()
        assert session["metadata"] == {"chat": "7"}
        assert session["fulfillment_details"]["address"]["city"] == "Boston"

    def test_a_pickup_is_not_paid_without_a_name(self, shop):
        tab = Tab(shop, open_cart(shop, shipping_option=add_pickup(shop)))

        assert tab.pay(tab.card())["error"] == "The shop needs your name."
        tab.submit(name="Ada Buyer")
        assert "Order confirmed" in tab.go(tab.pay(tab.card())["url"])

    def test_a_withdrawn_option_is_replaced_on_the_page(self, shop):
        _, express = add_delivery(shop)
        tab = Tab(shop, open_cart(shop, shipping_address=ADDRESS, shipping_option=express.id))
        express.delete()

        assert "Choose another delivery option" in tab.go(tab.pay(tab.card())["url"])

    @pytest.mark.fast
    def test_a_link_shows_no_address_once_the_cart_is_another_agents(self, shop):
        add_delivery(shop)
        shop.another_key("agent", "other")
        cart = open_cart(shop, role="merchant")
        Tab(shop, cart, "agent:other").submit(email=EMAIL, **ADDRESS)

        tab = Tab(shop, cart)

        assert not tab.can_pay
        assert "Main Street" not in tab.text
        assert shop.get(f"/checkout/{cart}", role="agent").status == 404


class TestDisplayedTotal:
    @pytest.mark.extended
    def test_another_item_at_the_same_price_is_shown_first(self, shop, cart):
        add_product(shop, "CUP")
        tab = Tab(shop, cart)
        change_cart(shop, cart, line_items=items(CUP=2))

        assert "has changed" in tab.go(tab.pay(tab.card())["url"])
        assert charges(shop) == []

    @pytest.mark.fast
    def test_a_new_store_price_is_shown_first(self, shop, cart):
        tab, old_tab = Tab(shop, cart), Tab(shop, cart)
        Product.objects.filter(merchant_id=shop.id).update(unit_amount=2000)

        assert "Pay 40.00 USD" in tab.go(tab.pay(tab.card())["url"])
        old_tab.pay(old_tab.card())
        assert charges(shop) == []
        tab.pay(tab.card())
        assert charges(shop) == [4000]


@pytest.mark.fast
class TestOneCharge:
    def test_a_double_click_and_a_second_tab(self, shop, cart):
        tab, other = Tab(shop, cart), Tab(shop, cart)
        click = partial(tab.pay, tab.card(), key="click")

        results = at_once(click, click, partial(other.pay, other.card()))

        assert [*results, tab.pay(tab.card())] == [{"url": tab.link, "error": ""}] * 4
        assert charges(shop) == [3000]

    def test_an_unknown_outcome_is_not_a_decline(self, shop, cart):
        tab = Tab(shop, cart)
        first, second = tab.card(), tab.card()
        shop.provider().fault("error_before", kind="charge", status=500)

        assert tab.pay(first) == tab.pay(second) == {"url": tab.link, "error": ""}
        assert "Do not pay again" in tab.go(tab.link)
        assert len(shop.operations()) == 1


class TestApprovalAtPayPal:
    @pytest.fixture
    def shop(self, stripe):
        return stocked(open_shop("acme", handlers=("paypal",)))

    def approve(self, tab, token=None):
        """Return the URL to which PayPal sends the buyer back."""
        url, choice = tab.pay(token)["url"], {"choice": "complete"}
        return requests.post(url, choice, allow_redirects=False, timeout=10).headers["Location"]

    def test_only_the_stored_order_is_charged_and_only_once(self, shop, cart):
        tab, agents_token = Tab(shop, cart), shop.token(amount=3000)
        url = self.approve(tab, agents_token) + f"&token={agents_token}"

        assert all("Order confirmed" in tab.go(url) for _ in range(2))

        [payment] = shop.provider().payments()
        assert payment.reference != agents_token

    @pytest.mark.extended
    def test_the_approval_lapses_if_the_agent_paid_meanwhile(self, shop, cart):
        tab = Tab(shop, cart)
        url = self.approve(tab)
        shop.complete(cart, new_key(), shop.token(amount=3000))

        assert "Order confirmed" in tab.go(url)
        assert charges(shop) == [3000]

    def test_the_approval_does_not_pay_for_a_changed_cart(self, shop, cart):
        tab = Tab(shop, cart)
        url = self.approve(tab)
        change_cart(shop, cart, shipping_address=ADDRESS | {"line2": "Flat 2"})

        assert "has changed" in tab.go(url)
        assert charges(shop) == []


class TestMandates:
    @pytest.mark.extended
    def test_the_buyers_own_card_does_not_use_the_agents_mandate(self, shop, cart):
        mandate = new_mandate(shop, max_total=100, enforce=True)
        tab = Tab(shop, cart)

        assert tab.pay(tab.card())["error"] == ""

        assert len(shop.provider().payments()) == 1
        assert spent_and_held(shop, mandate) == (0, 0)

    @pytest.mark.extended
    def test_the_agents_own_tokens_do_not_pay(self, shop, cart):
        new_mandate(shop, max_total=100, enforce=True)
        from_another_visit = Tab(shop, open_cart(shop)).card()
        tab = Tab(shop, cart)

        for token in ("pm_card_visa", "tok_visa", shop.token(amount=3000), from_another_visit):
            assert tab.pay(token)["error"]
        assert shop.operations() == []

    @pytest.mark.extended
    def test_the_mandate_applies_where_the_provider_cannot_tell_who_entered_the_card(self, stripe):
        shop = stocked(open_shop("acme", handlers=("adyen",)))
        mandate = new_mandate(shop, max_total=2000, enforce=True)

        assert "spending rules" in Tab(shop, open_cart(shop)).pay(TEST_CARD)["error"]
        Tab(shop, open_cart(shop, items(MUG=1))).pay(TEST_CARD)

        assert sum(spent_and_held(shop, mandate)) == 1500

    @pytest.mark.fast
    def test_a_method_that_the_mandate_can_stop_is_not_the_default(self, stripe):
        shop = stocked(open_shop("acme", handlers=("adyen", "paypal")))
        new_mandate(shop, max_total=2000, enforce=True)
        assert "Continue to PayPal" in Tab(shop, addressed_cart(shop)).text

        new_mandate(shop, max_total=2000)  # Sarvex never chooses between two
        assert "Continue to PayPal" in Tab(shop, addressed_cart(shop), query="?method=adyen").text


class TestCardTesting:
    def test_declines_stop_a_link_and_then_an_ip_address(self, shop, monkeypatch):
        monkeypatch.setattr(settings, "SARVEX_CHECKOUT_DECLINE_LIMIT", 1)
        for _ in range(4):
            tab = Tab(shop, open_cart(shop))
            tab.pay(tab.card("decline"))
            assert "too many attempts" in tab.pay(tab.card())["error"]

        assert len(shop.provider().payments()) == 3

    def test_requests_are_limited(self, shop, cart, monkeypatch):
        monkeypatch.setattr(payment_views, "REQUEST_LIMIT", Limit(1, 60))

        assert [Tab(shop, cart).response.status for _ in range(2)] == [200, 429]

    @pytest.mark.extended
    def test_a_card_number_is_not_stored(self, shop, cart):
        assert Tab(shop, cart).pay("4242424242424242")["error"]
        assert shop.operations() == []


class TestWhoCanPay:
    @pytest.mark.extended
    @pytest.mark.parametrize(
        "end",
        [
            lambda id_: ApiKey.objects.filter(merchant=id_).update(revoked_at=timezone.now()),
            lambda id_: Platform.objects.create(merchant_id=id_, name="default", is_enabled=False),
            lambda id_: Merchant.objects.filter(id=id_).update(restored_since=timezone.now()),
        ],
        ids=["revoked key", "disabled platform", "restored database"],
    )
    def test_an_open_page_stops_paying(self, shop, cart, end):
        tab = Tab(shop, cart)
        end(shop.id)

        tab.go(tab.pay(tab.card())["url"])

        assert not tab.can_pay
        assert shop.provider().payments() == []

    def test_a_merchants_link_takes_no_test_card_once_the_merchant_is_live(self, shop):
        tab = Tab(shop, shop.checkout(), "merchant:default")
        Merchant.objects.filter(id=shop.id).update(is_live=True)
        caches.clear_all()

        tab.pay(tab.card())

        assert not Order.objects.filter(merchant_id=shop.id).exists()

    def test_the_providers_script_sees_only_a_url_that_expires(self, shop, cart):
        tab = Tab(shop, cart)
        assert tab.link[-32:] not in tab.url + tab.text
        assert tab.response.headers["Referrer-Policy"] == "strict-origin"
        assert "expired" in tab.go(tab.url.replace(cart, open_cart(shop)))
        link = read_link(tab.link.rpartition("/")[2])
        old = tickets.new_ticket(link, now=timezone.now() - timedelta(minutes=61)).path

        assert "was not sent" in tab.go(f"{old}/return")
        assert tab.can_pay  # renewed by the browser's cookie
        tab.client.cookies.clear()
        assert "expired" in tab.go(old)


def test_a_challenges_frame_ends_on_an_empty_page_that_only_sarvex_can_frame(shop, cart):
    tab = Tab(shop, cart)

    for path in (tab.link, "/pay/unknown"):
        response = tab.client.get(path, headers={"Sec-Fetch-Dest": "iframe"})

        assert (response.content, response["X-Frame-Options"]) == (b"", "SAMEORIGIN")
        assert "frame-ancestors 'self';" in response["Content-Security-Policy"]
