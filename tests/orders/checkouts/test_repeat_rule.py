"""The refusal, the warning and the shipping hold agree on which purchases repeat another."""

import re
from functools import partial

import pytest
from django.db import connection
from django.utils import timezone

from orders.anomalies import matching_orders
from orders.anomalies.anomalies import anomalies
from orders.anomalies.current_holds import current_holds, holds_of
from orders.api.protocols import caches
from orders.models import AgentSettings, CheckoutSession, Order, ShippingOption
from tests.orders.checkouts.test_repeats import (
    BUYER,
    REPEAT,
    age_orders,
    charges,
    guest_tab,
    outcome,
)
from tests.orders.checkouts.test_repeats import assistant as assistant
from tests.orders.order_requests.test_withdrawals import withdraw
from tests.orders.platforms.commands import run
from tests.orders.purchases.test_likely_duplicates import double_charge_check
from tests.protocols import ucp
from tests.protocols.entry_points import ENTRY_POINTS
from tests.protocols.guests import Chat, open_to_guests, tab_of
from tests.support.buyers.budgets import PAY_ON_PAGE, _come_back, stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab
from tests.support.buyers.buyer_accounts import a_buyer
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.stores import add_product, create_cart, items

pytestmark = pytest.mark.slow

OFFICE = ADDRESS | {"line1": "77 Harbour Road"}


@pytest.fixture
def cart(acme, assistant):
    """Return a function that opens the assistant's cart, by default for one coffee."""
    add_product(acme, "COFFEE", price=2000, stock=None)
    add_product(acme, "SUGAR", price=300, stock=None)

    def create(address=ADDRESS, **quantities):
        lines = items(**quantities or {"COFFEE": 1})
        return assistant.call("create_checkout", line_items=lines, shipping_address=address)

    return create


def held(shop):
    """Count the orders that are held as duplicates, and check that every view agrees."""
    orders = list(Order.objects.filter(merchant=shop.id))
    holds = current_holds(orders)
    assert holds == {order.id: holds_of(order) for order in orders}
    ids = {key for key in holds if any(hold.code == "likely_duplicate" for hold in holds[key])}
    doubted = {o.id for o in orders if double_charge_check(o).sentence.startswith("Possibly")}
    listed = {key for row in anomalies(shop.id, now=timezone.now()) for key in row.order_ids}
    assert ids <= doubted == listed
    assert bool(ids) == bool(listed)
    return len(ids)


def asks(tab):
    return 'name="repeat_of"' in tab.text


def second_link(tab):
    """Open another guest's cart for the same items in the tab's browser."""
    other = guest_tab(tab.shop)
    other.client.cookies = tab.client.cookies
    other.go(other.url)
    return other


def shared_item_links(shop, count):
    """Open guests' carts in one browser. Each has a mug, and a product of its own."""
    open_to_guests(stocked(shop))
    tabs = []
    for index in range(count):
        lines = items(MUG=1, **{add_product(shop, f"TEA-{index}", stock=None).sku: 1})
        cart = Chat(shop).call("create_checkout", line_items=lines, shipping_address=ADDRESS)
        tabs.append(tab := tab_of(shop, cart))
        tab.client.cookies = tabs[0].client.cookies
        tab.go(tab.url)
    return tabs


class TestABudget:
    @pytest.mark.fast
    def test_repeats_an_item_once_whatever_the_model_copies(self, acme, assistant, cart):
        results = []
        for _ in range(5):
            last = cart()
            results.append(assistant.pay_saved(last["id"], repeat_of=last.get("repeat_of", "")))

        assert [*map(outcome, results)] == ["completed"] * 2 + ["buyer_required"] * 3
        assert "only once a day" in assistant.connection.consents.get().wording
        for result in (last, results[-1]):
            assert "`buyer_url`" in result["next_step"]
            assert "repeat_of" not in result["next_step"]
        assert not assistant.tab(last["id"], saved=True).pay()["error"]
        assert (charges(acme, 2000), held(acme)) == (3, 0)

    @pytest.mark.extended
    def test_counts_a_repeat_for_a_day_even_if_the_first_order_is_older(
        self, acme, assistant, cart
    ):
        assistant.pay_saved(cart()["id"])
        age_orders(acme, hours=23)
        assistant.pay_again(cart(COFFEE=1, SUGAR=1)["id"])
        age_orders(acme, hours=2)

        results = [assistant.pay_again(each["id"]) for each in (cart(), cart(SUGAR=1))]

        assert [*map(outcome, results)] == ["buyer_required", "completed"]

    @pytest.mark.extended
    def test_that_an_earlier_release_recorded_has_the_same_limit(self, acme, assistant, cart):
        with connection.cursor() as cursor:
            statement = "UPDATE orders_consent SET limits_repeats = false WHERE connection_id = %s"
            cursor.execute(statement, [assistant.connection.id])

        for last in (cart() for _ in range(3)):
            assistant.pay_saved(last["id"], repeat_of=last.get("repeat_of", ""))

        assert (charges(acme, 2000), held(acme)) == (2, 0)

    def test_dates_each_item_and_offers_to_buy_only_the_rest(self, acme, assistant, cart):
        assistant.pay_saved(cart()["id"])
        age_orders(acme, hours=2)
        assistant.pay_saved(cart(SUGAR=1)["id"])
        mixed = cart(COFFEE=1, SUGAR=1, MUG=1)

        for text in (mixed["next_step"], assistant.pay_saved(mixed["id"])["error"]["message"]):
            assert len(set(re.findall(r"(\d\d:\d\d) UTC: The (?:coffee|sugar)\.", text))) == 2
            assert "remove them" in text

    @pytest.mark.sample("added")
    @pytest.mark.fast("added")
    @pytest.mark.parametrize(
        ("first", "second"),
        [
            ({"COFFEE": 1}, {"COFFEE": 1, "SUGAR": 1}),
            ({"COFFEE": 1, "SUGAR": 1}, {"COFFEE": 1}),
            ({"COFFEE": 1}, {"COFFEE": 2}),
        ],
        ids=["added", "split", "quantity"],
    )
    def test_names_any_shared_item(self, assistant, cart, first, second):
        placed_at = assistant.pay_saved(cart(**first)["id"])["order"]["created_at"]
        again = cart(**second)

        refused = assistant.pay_saved(again["id"])

        assert outcome(refused) == REPEAT
        for text in (again["next_step"], refused["error"]["message"]):
            assert "The coffee" in text
            assert placed_at[11:16] in text
            assert not re.search("sugar|in advance", text)
        assert asks(assistant.tab(again["id"], saved=True))

    def test_charges_once_for_concurrent_baskets_that_overlap(self, assistant, cart):
        carts = [cart(COFFEE=1, SUGAR=count)["id"] for count in range(1, 7)]

        results = at_once(*(partial(assistant.pay_saved, each) for each in carts))

        assert sorted(map(outcome, results)) == ["completed"] + [REPEAT] * 5

    @pytest.mark.fast
    def test_counts_the_address_that_the_buyer_replaced_on_the_page(self, acme, assistant, cart):
        tab = assistant.tab(cart()["id"])
        for address in (OFFICE | {"line1": "7 Harbour Road"}, OFFICE):
            tab.submit(email=EMAIL, **address)
        tab.pay(tab.card())

        assert outcome(assistant.pay_saved(cart()["id"])) == REPEAT

        run("erase_buyer", acme.id, "--email", EMAIL, "--force", "--yes")
        assert "Main" not in str([*CheckoutSession.objects.filter(merchant=acme.id).values()])

    def test_pays_for_an_abbreviated_address_in_its_approved_spelling(self, assistant, cart):
        short = ADDRESS | {"line1": "1 main St.", "state": "MA", "name": "Bo Buyer"}
        moved = cart(OFFICE, SUGAR=1)
        assistant.call("update_checkout", checkout_id=moved["id"], shipping_address=short)

        for checkout in (cart(short), moved):
            order = assistant.pay_saved(checkout["id"])["order"]
            assert order["shipping_address"] == ADDRESS | {"name": "Bo Buyer"}


class TestAnEarlierOrder:
    @pytest.mark.fast
    def test_stops_counting_for_carts_made_after_its_delivery(self, acme, assistant, cart):
        twin, order_id = cart(), assistant.pay_saved(cart()["id"])["order_id"]
        acme.order_action(order_id, "ship")
        acme.order_action(order_id, "shipping", {"delivered_at": timezone.now().isoformat()})
        assert "repeat_of" in cart()  # as for a download that is delivered at once
        age_orders(acme, hours=23, minutes=55)

        assert outcome(assistant.pay_saved(twin["id"])) == REPEAT
        assert outcome(assistant.pay_saved(cart()["id"])) == "completed"
        assert held(acme) == 0

    def test_stops_counting_once_it_is_collected(self, acme, assistant):
        pickup = ShippingOption.objects.create(
            merchant_id=acme.id, name="Counter", amount=0, pickup=True
        )
        for _ in range(2):
            result = assistant.pay_saved(assistant.cart(shipping_option=pickup.id))
            assert outcome(result) == "completed"
            acme.order_action(result["order_id"], "ship")
            age_orders(acme, hours=23)

    def test_does_not_count_for_withdrawn_items(self, acme, assistant, cart):
        AgentSettings.objects.filter(merchant=acme.id).update(sells_to_eu=True)
        caches.clear_all()
        order_id = assistant.pay_saved(cart(COFFEE=1, SUGAR=1)["id"])["order_id"]

        withdraw(acme, order_id, 1, 0)
        assert ["repeat_of" in each for each in (cart(), cart(SUGAR=1))] == [False, True]
        withdraw(acme, order_id, 0, 1)

        again = assistant.pay_saved(cart(COFFEE=1, SUGAR=1)["id"])
        assert outcome(again) == "completed"
        assert held(acme) == 0

    def test_does_not_count_for_refunded_items(self, acme, assistant, cart):
        order_id = assistant.pay_saved(cart(COFFEE=1, SUGAR=1)["id"])["order_id"]

        acme.order_action(order_id, "refund", {"line_items": [{"index": 0, "quantity": 1}]})

        assert ["repeat_of" in each for each in (cart(), cart(SUGAR=1))] == [False, True]


class TestAGuest:
    @pytest.mark.fast
    def test_is_asked_on_a_second_link_in_the_same_browser(self, acme):
        first = guest_tab(stocked(acme))
        second = second_link(first)
        first.pay(first.card())

        second.go(second.pay(second.card())["url"])

        assert (asks(second), charges(acme)) == (True, 1)
        second.pay(second.card())
        assert (charges(acme), held(acme)) == (2, 0)

    def test_pays_once_from_two_tabs_at_once(self, acme):
        first = guest_tab(stocked(acme))
        tabs = [first, *(second_link(first) for _ in range(3))]

        at_once(*(partial(tab.pay, tab.card()) for tab in tabs))

        assert charges(acme) == 1

    @pytest.mark.extended
    def test_is_asked_about_one_shared_item(self, acme):
        first, second = shared_item_links(acme, 2)
        first.pay(first.card())

        second.go(second.pay(second.card())["url"])

        assert (asks(second), len(acme.orders())) == (True, 1)
        assert re.search(r"Already ordered on .*: The mug\.", second.text)
        second.pay(second.card())
        assert (len(acme.orders()), held(acme)) == (2, 0)

    def test_pays_for_a_shared_item_once_from_several_tabs_at_once(self, acme):
        tabs = shared_item_links(acme, 6)

        at_once(*(partial(tab.pay, tab.card()) for tab in tabs))

        assert len(acme.orders()) == 1

    @pytest.mark.extended
    def test_is_asked_after_signing_in_anywhere(self, acme):
        first = guest_tab(stocked(acme))
        first.pay(first.card())

        assert asks(guest_tab(acme, a_buyer(acme)))

    def test_is_held_after_paying_twice_in_two_browsers(self, acme):
        for tab in (guest_tab(stocked(acme)), guest_tab(acme)):
            tab.pay(tab.card())

        assert held(acme) == 2
        acme.order_action(acme.orders()[0]["order_id"], "shipping", {"shipping_address": OFFICE})
        assert held(acme) == 2

    @pytest.mark.extended
    def test_keeps_the_answer_when_paypal_returns_in_another_browser(self, stripe):
        shop = stocked(open_shop("acme", handlers=("paypal",)))
        first = guest_tab(shop)
        PAY_ON_PAGE["paypal"](first, "succeed")
        second = second_link(first)
        url = second.pay()["url"]
        second.client.cookies.clear()

        _come_back(second, url, choice="complete")

        assert (len(shop.orders()), held(shop)) == (2, 0)


class TestWhereRepeatsAreAllowed:
    @pytest.mark.fast("rest")
    @pytest.mark.parametrize("protocol", ENTRY_POINTS)
    def test_the_cart_warns_and_still_pays(self, acme, protocol):
        agent = ENTRY_POINTS[protocol](stocked(acme))
        first = agent.open()
        assert b"already ordered" not in agent.read(first).response.content
        agent.complete(first)
        second = agent.open()

        text = agent.read(second).response.content.decode()

        assert ("already ordered" in text, first in text) == (True, False)  # an id opens it
        assert agent.complete(second).code == "paid"

        assert "another buyer" in text  # these carts have no email

    @pytest.mark.sample("mcp")
    @pytest.mark.parametrize("protocol", ["rest", "mcp"])
    def test_a_typed_email_reveals_nothing(self, acme, protocol):
        agent = ENTRY_POINTS[protocol](stocked(acme))
        agent.complete(agent.open(), buyer=BUYER)
        strangers = agent.open()

        Tab(acme, strangers).submit(email=EMAIL, **ADDRESS)

        assert b"already ordered" not in agent.read(strangers).response.content

    def test_a_gift_without_an_outcome_casts_no_doubt_on_another_order(self, acme):
        order = Order.objects.get(id=acme.bought(buyer=BUYER, shipping_address=ADDRESS))
        gift = acme.checkout(buyer=BUYER, shipping_address=OFFICE)

        assert acme.complete(gift, new_key(), "pm_sandbox_drop_after").status == 202
        assert double_charge_check(order).sentence.startswith("No.")

    def test_only_the_latest_repeat_of_lifts_the_hold(self, acme):
        run("set_merchant", acme.id, "--repeats=warn")
        create = partial(create_cart, stocked(acme), buyer=BUYER, shipping_address=ADDRESS)
        acme.complete(create().json()["id"], new_key())
        for _ in range(2):
            again = create().json()
            assert [message["code"] for message in again["messages"]] == [REPEAT]
            acme.complete(again["id"], new_key(), repeat_of=again["repeat_of"])
        assert held(acme) == 0

        stale = acme.complete(create().json()["id"], new_key(), repeat_of=again["repeat_of"])

        order = Order.objects.get(id=stale.json()["order_id"])
        assert [hold.code for hold in holds_of(order)] == ["likely_duplicate"]

    @pytest.mark.extended
    def test_gifts_are_held_only_if_their_address_repeats(self, acme, monkeypatch):
        monkeypatch.setattr(matching_orders, "MAX_NEIGHBOURS", 1)

        def send(number):
            acme.bought(buyer=BUYER, shipping_address=ADDRESS | {"line1": f"{number} Elm Road"})

        for number in range(1, 5):
            send(number)
        assert held(acme) == 0
        send(1)
        assert held(acme) == 2

    def test_a_ucp_cart_warns_too(self, acme):
        agent = ENTRY_POINTS["ucp"](stocked(acme))
        agent.complete(agent.open())

        created = agent.client.create_cart(ucp.cart(MUG=1))

        for response in (created, agent.client.get_cart(created.json()["id"])):
            assert [message["code"] for message in response.json()["messages"]] == [REPEAT]
