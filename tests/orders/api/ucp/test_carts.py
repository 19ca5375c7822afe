"""A UCP cart has one checkout, and is charged at most once."""

from dataclasses import replace

import pytest

from orders.api.protocols import caches
from orders.api.ucp import operations
from orders.api.ucp.capabilities import CART, CHECKOUT, DISCOUNT, LATEST
from orders.api.ucp.profile import _capability
from orders.models import AgentSettings, CheckoutSession, StockHold
from tests.idempotency.rows import backdate_responses
from tests.protocols.ucp import ADDRESS, Ucp, cart, profile, stock_shop
from tests.support.buyers.buyer import Tab, add_public_keys
from tests.support.database.threads import at_once

pytestmark = pytest.mark.slow

BUYER = {"buyer": {"email": "ada@example.com"}}


@pytest.fixture
def ucp(acme):
    stock_shop(acme)
    return Ucp.of(acme)


def codes(response):
    return [message["code"] for message in response.json()["messages"]]


def total(response):
    return response.json()["totals"][-1]["amount"]


def convert(ucp, cart_id, key=""):
    return ucp.create(cart(address=ADDRESS, MUG=9) | {"cart_id": cart_id} | BUYER, key=key)


@pytest.mark.extended
def test_every_conversion_gives_the_same_checkout(acme, ucp):
    created = ucp.create_cart(cart(codes=["FIVE"]))
    cart_id = created.json()["id"]
    assert (created.status, total(created), codes(created)) == (201, 2500, [])

    first, second = convert(ucp, cart_id, "k"), ucp.create({"cart_id": cart_id})
    assert (first.status, first.json()["status"], total(first)) == (201, "ready_for_complete", 3200)
    assert (second.status, second.json()) == (200, first.json())
    assert ucp.create(key="k").json()["code"] == "idempotency_key_reused"
    assert total(ucp.update_cart(cart_id, cart(MUG=1))) == 1580  # with the delivery and code
    assert not StockHold.objects.filter(checkout=cart_id).exists()

    paid = ucp.complete(first.json()["id"]).json()

    assert convert(ucp, cart_id).json()["order"] == paid["order"]
    replay = convert(ucp, cart_id, "k")
    assert (replay.status, replay.content) == (201, first.content)
    assert codes(ucp.get_cart(cart_id)) == ["checkout_already_completed"]
    assert ucp.update_cart(cart_id, cart()).status == ucp.cancel_cart(cart_id).status == 409
    assert [order["amount_captured"] for order in acme.orders()] == [1580]


def test_concurrent_conversions_create_one_checkout(ucp):
    cart_id = ucp.create_cart().json()["id"]

    responses = at_once(*[lambda: convert(ucp, cart_id)] * 3)

    assert sorted(response.status for response in responses) == [200, 200, 201]
    assert {(r.json()["id"], total(r)) for r in responses} == {(cart_id, 3740)}


def test_a_request_that_a_conversion_overtakes_keeps_the_address(ucp, monkeypatch):
    cart_id = ucp.create_cart().json()["id"]
    outdated = CheckoutSession.objects.get(id=cart_id)
    converted = convert(ucp, cart_id).json()
    monkeypatch.setattr(operations, "find_cart", lambda *_: outdated)

    assert total(ucp.update_cart(cart_id, cart())) == 3740
    again = ucp.create({"cart_id": cart_id})
    assert (again.status, again.json()) == (200, converted)


def test_an_update_keeps_what_was_entered_at_checkout(acme, ucp):
    add_public_keys(acme)
    converted, opened = (ucp.create_cart().json()["id"] for _ in range(2))
    ucp.create(cart(codes=["FIVE"]) | {"cart_id": converted} | BUYER)
    Tab(acme, opened).enter_address()
    one_mug = cart(MUG=1) | {"context": {"address_country": "US"}}

    for cart_id, expected in ((converted, 1000), (opened, 2120)):
        updated = ucp.update_cart(cart_id, one_mug)
        assert total(updated) == expected
        assert updated.json()["buyer"]["email"]
    assert total(ucp.update_cart(converted, one_mug | {"discounts": {"codes": []}})) == 1500


def test_removing_the_last_item_ends_the_cart(ucp):
    cart_id = ucp.create_cart().json()["id"]

    emptied, retry = (ucp.update_cart(cart_id, {"line_items": []}, key="k") for _ in range(2))

    assert (emptied.status, retry.content) == (200, emptied.content)
    assert (emptied.json()["line_items"], total(emptied)) == ([], 0)
    assert codes(emptied) == ["cart_canceled"]
    assert codes(convert(ucp, cart_id)) == ["not_found"]


def test_the_discounts_parent_is_still_a_string():
    assert _capability(DISCOUNT, LATEST)["extends"] == CHECKOUT


@pytest.mark.extended
def test_a_cart_that_the_buyer_paid_at_its_link_is_not_charged_again(acme):
    stock_shop(acme, ships=False)
    add_public_keys(acme)
    ucp = Ucp.of(acme)
    created = ucp.create_cart(cart() | BUYER).json()

    tab = Tab(acme, created["id"])
    tab.go(created["continue_url"])
    tab.pay(tab.card())

    checkout = convert(ucp, created["id"]).json()
    ucp.complete(checkout["id"])
    assert [order["order_id"] for order in acme.orders()] == [checkout["order"]["id"]]


def test_a_cart_with_an_unknown_outcome_does_not_disappear(ucp):
    cart_id = ucp.create_cart().json()["id"]
    ucp.complete(convert(ucp, cart_id).json()["id"], "pm_sandbox_error_before")

    for response in (
        ucp.cancel_cart(cart_id),
        ucp.update_cart(cart_id, cart(MUG=1)),
        ucp.update_cart(cart_id, {"line_items": []}),
        ucp.get_cart(cart_id),
    ):
        assert set(codes(response)) == {"checkout_in_progress"}
        assert total(response) == 3740
    assert convert(ucp, cart_id).json()["status"] == "complete_in_progress"


def test_a_cart_is_not_found_by_others_or_once_it_is_canceled(acme, rival, ucp, settings):
    created = ucp.create_cart(key="k")
    cart_id = created.json()["id"]
    assert ucp.create_cart(key="k").content == created.content
    backdate_responses(3 * settings.SARVEX_REPLAY_WINDOW, merchant=acme.id)
    assert ucp.create_cart(key="k").json() == created.json()

    def results(caller):
        changes = caller.update_cart(cart_id, cart()), caller.cancel_cart(cart_id)
        return list(map(codes, (*changes, caller.get_cart(cart_id), convert(caller, cart_id))))

    other = replace(ucp, api_key=acme.another_key("agent", "other"))
    assert results(other) == results(Ucp.of(rival)) == [["not_found"]] * 4
    canceled = ucp.cancel_cart(cart_id, key="k")
    assert canceled.json()["line_items"] == created.json()["line_items"]
    assert ucp.cancel_cart(cart_id, key="k").content == canceled.content
    assert results(ucp) == [["not_found"]] * 4


def test_a_region_gives_an_estimate_but_is_not_the_checkouts_address(acme, ucp):
    AgentSettings.objects.filter(merchant=acme.id).update(links={"imprint": "https://acme.example"})
    caches.clear_all()
    only_carts = Ucp.of(acme, profile(LATEST, [CART, DISCOUNT]))

    created = only_carts.create_cart(cart() | {"context": {"address_country": "US"}})

    assert (total(created), codes(created)) == (3740, [])
    assert created.json()["ucp"]["capabilities"].keys() == {CART, DISCOUNT}
    assert [link["title"] for link in created.json()["links"]] == ["Imprint"]
    assert total(ucp.create({"cart_id": created.json()["id"]})) == 3000


def test_the_contexts_language_comes_before_the_header(ucp):
    def locale(response):
        return CheckoutSession.objects.get(id=response.json()["id"]).locale

    ucp.headers = {"Accept-Language": "ja, fr;q=0.8"}
    cart_id = ucp.create_cart(cart() | {"context": {"language": "de-at"}}).json()["id"]

    assert locale(convert(ucp, cart_id)) == locale(ucp.update(cart_id, cart())) == "de-AT"
    assert locale(ucp.update(cart_id, cart() | {"context": {"language": "nl"}})) == "nl"
    assert locale(ucp.create(cart() | {"context": "malformed"})) == "fr"
