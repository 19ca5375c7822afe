"""A purchase is charged once, however many carts are created for it."""

import json
import re
from datetime import timedelta
from functools import partial

import pytest
from django.db.models import F
from django.utils import timezone

from orders.buyers.connections import disconnect
from orders.models import DiscountCode, Merchant, Order, ShippingOption
from tests.orders.checkouts.test_store_checkouts import pay_late
from tests.orders.mandates.test_reservations import late_charge
from tests.orders.platforms.commands import run
from tests.protocols import ucp
from tests.protocols.entry_points import ENTRY_POINTS
from tests.protocols.guests import Chat, open_to_guests, tab_of
from tests.support.buyers.budgets import PAY_ON_PAGE, Assistant, stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab
from tests.support.buyers.buyer_accounts import a_buyer, sign_in
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.stores import add_product, create_cart, items, open_cart
from tests.support.shops.users import member_of
from tests.support.spending.mandates import new_mandate

pytestmark = pytest.mark.slow

REPEAT = "repeated_purchase"
BUYER = {"email": EMAIL}
MUGS = [{"sku": "MUG", "name": "Mug", "unit_amount": 1500, "quantity": 2}]


@pytest.fixture
def assistant(acme):
    assistant = Assistant.of(stocked(acme))
    assistant.grant("500.00")
    return assistant


def outcome(result):
    return result["error"]["code"] if "error" in result else result["status"]


def charges(shop, amount=3000):
    return sum(payment.captured == amount for payment in shop.provider().payments())


def guest_tab(shop, buyer=None):
    open_to_guests(shop)
    cart = {"line_items": items(MUG=2), "shipping_address": ADDRESS, "buyer": BUYER}
    tab = tab_of(shop, Chat(shop).call("create_checkout", **cart))
    if buyer:
        sign_in(tab.client, buyer)
        tab.go(tab.url)
    return tab


def buyers_cart(agent, protocol):
    if protocol == "ucp":  # its completion has no buyer
        return agent.client.open(ucp.cart(MUG=1) | {"buyer": BUYER})
    return agent.open()


def age_orders(shop, **age):
    Order.objects.filter(merchant=shop.id).update(created_at=F("created_at") - timedelta(**age))


class TestAnAssistant:
    @pytest.mark.sample("False")
    @pytest.mark.parametrize("signed_in", [True, pytest.param(False, marks=pytest.mark.fast)])
    def test_does_not_repeat_a_purchase_paid_by_link(self, acme, assistant, signed_in):
        first = assistant.cart()
        assistant.buyer_pays(first, signed_in=signed_in)
        second = assistant.cart()

        assert outcome(assistant.pay_saved(second)) == REPEAT
        assert outcome(assistant.complete(second, new_key())) == REPEAT
        assert charges(acme) == 1
        for checkout_id in (second, second, assistant.cart()):
            assistant.pay_saved(checkout_id, repeat_of=first)
        assert charges(acme) == 2

    @pytest.mark.extended
    def test_is_blocked_while_the_buyer_authenticates(self, acme, assistant):
        tab = assistant.tab(assistant.cart())
        tab.pay(tab.card("challenge"))

        assert outcome(assistant.pay_saved(assistant.cart())) == REPEAT

    @pytest.mark.fast
    def test_does_not_repeat_a_guests_cart_that_its_buyer_paid(self, acme, assistant):
        tab = guest_tab(acme, assistant.connection.buyer)
        tab.pay(tab.card())

        assert (outcome(assistant.pay_saved(assistant.cart())), charges(acme)) == (REPEAT, 1)

    def test_gets_no_details_of_another_assistants_duplicate_purchase(self, acme, assistant):
        first = assistant.pay_saved(assistant.cart())
        disconnect(assistant.connection.id, actor="system:test", now=timezone.now())
        other = Assistant.of(acme, host="other.example")
        cart = other.call("get_checkout", checkout_id=other.cart())

        rejected, listed = other.complete(cart["id"], new_key()), other.call("list_orders")

        assert outcome(rejected) == REPEAT
        assert "You have no orders" not in listed["next_step"]
        for secret in (first["checkout_id"][3:], first["order_id"], assistant.connection.id):
            assert secret not in json.dumps([cart, rejected, listed])
        intended = other.complete(cart["id"], new_key(), repeat_of=cart["repeat_of"])
        assert (outcome(intended), charges(acme)) == ("completed", 2)

    def test_concurrent_assistants_and_page_charge_once(self, acme, assistant):
        other = Assistant.of(acme, host="other.example")
        for mugs in range(2, 7):
            tab = other.tab(other.cart(mugs))

            at_once(
                partial(tab.pay, tab.card()),
                *(partial(assistant.pay_saved, assistant.cart(mugs)) for _ in range(2)),
                *(partial(other.complete, other.cart(mugs), new_key()) for _ in range(4)),
            )

            assert charges(acme, 1500 * mugs) == 1

    def test_does_not_resend_an_unsent_payment_after_another_cart_paid(self, assistant, stripe):
        first, key = assistant.cart(), new_key()
        stripe.fault("rate_limited", account=assistant.shop.account, method="POST")
        assert outcome(assistant.pay_saved(first, key)) == "payment_handler_unavailable"
        assert outcome(assistant.pay_saved(assistant.cart())) == "completed"

        assert outcome(assistant.pay_saved(first, key)) == REPEAT


class TestThePage:
    @pytest.mark.extended
    @pytest.mark.parametrize("handler", PAY_ON_PAGE)
    def test_needs_buy_again_after_the_budget_paid(self, handler, stripe):
        shop = stocked(open_shop("acme", handlers=(handler,)))
        assistant = Assistant.of(shop)
        assistant.grant()
        tab = assistant.tab(assistant.cart())
        assistant.pay_saved(assistant.cart())
        before = len(shop.operations())

        stale = tab.pay("any")

        assert "Buy again" in tab.go(stale["url"])
        assert len(shop.operations()) == before
        assert not PAY_ON_PAGE[handler](tab, "succeed")["error"]
        assert len(shop.operations()) == before + 1

    @pytest.mark.extended
    def test_names_the_order_only_to_the_signed_in_buyer(self, acme, assistant):
        paid = assistant.pay_saved(assistant.cart())["checkout_id"]
        other = Assistant.of(acme, host="other.example")
        anonymous = other.tab(other.cart(), signed_in=False)

        assert ("Buy again" in anonymous.text, paid in anonymous.text) == (True, False)
        assert paid in guest_tab(acme, assistant.connection.buyer).text

    @pytest.mark.fast
    def test_ignores_a_typed_email(self, acme, assistant):
        tab = guest_tab(acme)
        tab.pay(tab.card())

        assert outcome(assistant.pay_saved(assistant.cart())) == "completed"
        for buyer in (None, a_buyer(acme, "eve@example.com")):
            tab = guest_tab(acme, buyer)
            assert (tab.can_pay, "Buy again" in tab.text) == (True, False)


class TestAnEarlierPurchase:
    def test_counts_whatever_the_line_order_code_or_delivery_option(self, acme, assistant):
        add_product(acme, "TEA")
        option = partial(ShippingOption.objects.create, merchant_id=acme.id, countries=["US"])
        option(name="Standard", amount=0)
        express = option(name="Express", amount=900).id
        DiscountCode.objects.create(merchant_id=acme.id, code="FREE", percent_off=100)
        cart = partial(assistant.create, shipping_address=ADDRESS)
        assert outcome(assistant.pay_saved(cart(items(MUG=2, TEA=1)))) == "completed"

        for change in ({}, {"shipping_option": express}, {"discount_codes": ["FREE"]}):
            assert outcome(assistant.pay_saved(cart(items(TEA=1, MUG=2), **change))) == REPEAT
        for other in (items(MUG=2), items(MUG=1, TEA=2)):
            assert outcome(assistant.complete(cart(other), new_key())) == "completed"

    @pytest.mark.extended
    def test_counts_for_a_day_unless_it_is_fully_refunded(self, acme, assistant):
        def buy():
            return assistant.pay_saved(assistant.cart())

        order_id = buy()["order_id"]
        acme.order_action(order_id, "ship"), acme.order_action(order_id, "refund", {"amount": 2999})
        assert outcome(buy()) == REPEAT
        acme.order_action(order_id, "refund")
        assert outcome(buy()) == "completed"
        age_orders(acme, hours=23, minutes=50)
        assert outcome(buy()) == REPEAT
        age_orders(acme, minutes=11)
        assert outcome(buy()) == "completed"

    def test_counts_at_its_mistyped_and_its_corrected_address(self, acme, assistant):
        def buy(line1):
            cart = assistant.cart(shipping_address=ADDRESS | {"line1": line1})
            return assistant.complete(cart, new_key())

        corrected = {"shipping_address": ADDRESS | {"line1": "12 Elm Street"}}
        assert (
            acme.order_action(buy("21 Elm Street")["order_id"], "shipping", corrected).status == 200
        )

        results = [outcome(buy(f"{number} Elm St.")) for number in (12, 21, 3)]
        assert results == [REPEAT, REPEAT, "completed"]


def test_a_manager_chooses_whether_api_keys_are_refused(acme):
    def buy_after(role, choice):
        member_of(acme, role).send("/orders/settings/repeats", {"repeats": choice})
        return acme.complete(open_cart(acme, buyer=BUYER), new_key()).status

    stocked(acme)
    assert [buy_after("viewer", "warn") for _ in range(2)] == [200, 409]
    assert [buy_after("manager", choice) for choice in ("warn", "?", "refuse")] == [200, 200, 409]


@pytest.mark.parametrize("protocol", ["ucp", "acp"])
def test_a_platform_can_reorder_at_a_shop_without_a_payment_page(acme, protocol):
    add_product(acme, stock=None)
    agent = ENTRY_POINTS[protocol](acme)
    first, second, third = (buyers_cart(agent, protocol) for _ in range(3))
    pay = partial(agent.complete, buyer=BUYER)
    pay(first)

    rejected = pay(second, key="key").response.content.decode()
    earlier = re.search(r"Sarvex-Repeat-Of: (\w+)", rejected)[1]

    assert [pay(second, key="key", repeats=earlier).code for _ in range(2)] == ["paid", "paid"]
    assert (pay(third, repeats=earlier).code, charges(acme, 1500)) == (REPEAT, 2)


@pytest.mark.sample("ucp")
@pytest.mark.parametrize("protocol", ["ucp", "acp"])
def test_a_platform_confirms_the_items_of_a_moved_cart(acme, protocol):
    open_to_guests(stocked(acme))
    agent = ENTRY_POINTS[protocol](acme)
    first, second = (buyers_cart(agent, protocol) for _ in range(2))
    if protocol == "acp":
        assert agent.client.update(first, buyer=BUYER).status == 200
    tab = Tab(acme, first)
    tab.go(f"{tab.url}/own-cart", "POST", "token=abc")

    rejected = agent.complete(second, buyer=BUYER)

    assert (rejected.code, acme.orders()) == (REPEAT, [])
    earlier = re.search(r"Sarvex-Repeat-Of: (\w+)", rejected.response.content.decode())[1]
    assert agent.complete(second, buyer=BUYER, repeats=earlier).code == "paid"


class TestApiKeys:
    @pytest.fixture(autouse=True)
    def catalogue(self, acme):
        stocked(acme)

    def buy(self, shop, *, buyer=BUYER, checkout=None, **fields):
        caller = {name: fields[name] for name in ("role", "token") if name in fields}
        body = {"line_items": items(MUG=2), "buyer": buyer, **(checkout or {})}
        cart = shop.call("POST", "/checkout", body, **caller).json()["id"]
        return shop.complete(cart, new_key(), **fields)

    @pytest.mark.fast
    def test_name_the_earlier_purchase_under_the_same_key(self, acme):
        first = self.buy(acme).json()
        second = open_cart(acme, buyer={"email": EMAIL.upper()})

        rejected = acme.complete(second, "key")
        intended = [acme.complete(second, "key", repeat_of=first["order_id"]) for _ in range(2)]

        assert (rejected.status, rejected.json()["code"]) == (409, REPEAT)
        assert rejected.json()["repeat_of"] == first["checkout_session_id"]
        assert [(response.status, response.replayed) for response in intended] == [
            (200, False),
            (200, True),
        ]

    @pytest.mark.fast
    def test_are_compared_only_for_one_agent_and_one_buyer(self, acme):
        others = [{"buyer": {"email": "eve@example.com"}}, {"buyer": {}}, {"buyer": {}}]
        for fields in ({}, {"token": acme.another_key("agent", "other")}, *others):
            assert self.buy(acme, **fields).status == 200
        run("set_merchant", acme.id, "--repeats=warn")
        assert self.buy(acme).status == 200

    def test_are_not_stopped_by_a_declined_voided_or_test_payment(self, acme):
        assert self.buy(acme, pm="pm_card_chargeDeclined").status == 402
        authorised = acme.bought(buyer=BUYER, line_items=MUGS, capture="manual")
        assert self.buy(acme).status == 409
        acme.order_action(authorised, "void")
        assert self.buy(acme).status == 200
        assert "repeat_of" in create_cart(acme, buyer=BUYER).json()
        Merchant.objects.filter(id=acme.id).update(is_live=True)
        assert "repeat_of" not in create_cart(acme, buyer=BUYER).json()

    @pytest.mark.extended
    def test_merchant_keys_distinguish_orders_by_number(self, acme):
        def warns(**fields):
            cart = acme.checkout(buyer=BUYER, **fields)
            shown = acme.get(f"/checkout/{cart}").json()
            assert acme.complete(cart, new_key(), role="merchant").status == 200
            return "repeat_of" in shown

        numbered = {"merchant_order_id": "1001"}
        assert [warns(), warns(metadata=numbered), warns()] == [False, False, True]

    def test_compare_split_lines_and_lines_without_a_sku(self, acme):
        def warns(*quantities):
            lines = [{"name": "Tea", "unit_amount": 500, "quantity": n} for n in quantities]
            cart = acme.checkout(buyer=BUYER, line_items=lines)
            shown = acme.get(f"/checkout/{cart}", role="agent").json()
            assert acme.complete(cart, new_key()).status == 200
            return "repeat_of" in shown

        assert [warns(1, 2), warns(3), warns(2), warns(1, 1)] == [False, True, False, True]

    def test_a_late_charge_gets_its_order_although_it_is_a_repeat(self, acme, stripe):
        pay_late(acme, stripe, open_cart(acme, buyer=BUYER), new_key(), partial(self.buy, acme))

        assert (charges(acme), len(acme.orders())) == (2, 2)

    def test_wait_for_a_late_charge_that_has_no_order_yet(self, acme, stripe):
        late_charge(acme, stripe, new_mandate(acme), lambda: None, buyer=BUYER, line_items=MUGS)

        assert (acme.orders(), self.buy(acme).json()["code"]) == ([], REPEAT)

    def test_concurrent_duplicates_charge_once(self, acme):
        responses = at_once(*[partial(self.buy, acme)] * 8)

        assert sorted(response.status for response in responses) == [200] + [409] * 7

    @pytest.mark.extended
    @pytest.mark.parametrize("protocol", ENTRY_POINTS)
    def test_get_a_link_on_which_the_buyer_can_buy_again(self, acme, protocol):
        agent = ENTRY_POINTS[protocol](acme)
        first, second = buyers_cart(agent, protocol), buyers_cart(agent, protocol)
        assert agent.complete(first, buyer=BUYER).code == "paid"

        rejected = agent.complete(second, buyer=BUYER)

        assert rejected.code == REPEAT
        tab = Tab(acme, second)
        tab.go(re.search(r"/buyer/\w+", rejected.response.content.decode())[0])
        assert "Buy again" in tab.submit(email=EMAIL, **ADDRESS)
        tab.pay(tab.card())
        assert charges(acme, 1500) == 2

    @pytest.mark.extended
    def test_ignore_an_email_that_was_typed_on_the_page(self, acme):
        def pay_as_stranger():
            tab = Tab(acme, open_cart(acme, items(MUG=2), buyer={"email": "eve@example.com"}))
            assert "Buy again" not in tab.submit(email=EMAIL, **ADDRESS)
            tab.pay(tab.card())

        pay_as_stranger()
        own = open_cart(acme, items(MUG=2), buyer=BUYER, shipping_address=ADDRESS)
        acme.complete(own, new_key())
        pay_as_stranger()

        assert charges(acme) == 3

    @pytest.mark.extended
    def test_vouch_for_a_typed_email_by_paying_for_its_cart(self, acme):
        def buy():
            Tab(acme, cart := open_cart(acme, items(MUG=2))).submit(email=EMAIL, **ADDRESS)
            acme.call("GET", f"/checkout/{cart}")
            return acme.complete(cart, new_key()).json().get("code")

        assert [buy(), buy()] == [None, REPEAT]
