"""A platform without credentials uses the catalogue and carts of a shop that allows guests."""

import json
from dataclasses import replace

import pytest
from django.conf import settings

from orders.api.protocols import caches, guest_limits
from orders.api.ucp.capabilities import PREVIOUS
from orders.core.rate_counters import Limit
from orders.models import CheckoutSession, MerchantHost, PlatformProfile, Store
from tests.orders.api.ucp.test_tools import UcpTools, error_of
from tests.orders.platforms.commands import run
from tests.orders.platforms.test_profiles import host  # noqa: F401 (a fixture)
from tests.protocols.guests import Chat, open_to_guests, tab_of
from tests.protocols.mcp import result_of
from tests.protocols.signing import Signer, p256
from tests.protocols.ucp import Ucp, cart, payment, profile, stock_shop
from tests.support.buyers.budgets import Assistant
from tests.support.buyers.buyer import add_public_keys
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.stores import stop_calling

pytestmark = pytest.mark.slow

UNAUTHENTICATED = (401, "unauthenticated")


@pytest.fixture
def profile_host(host):  # noqa: F811
    host.body = json.dumps(profile()).encode()
    return host


@pytest.fixture
def guest(acme, profile_host, monkeypatch):
    monkeypatch.setattr(settings, "SARVEX_DEFAULT_MERCHANT", acme.id)
    stock_shop(acme, ships=False)
    add_public_keys(acme)
    open_to_guests(acme)
    return Ucp(acme, profile_host.url)


def outcome(response):
    return response.status, response.json().get("code")


def codes(response):
    return [message["code"] for message in response.json()["messages"]]


def search(platform):
    return platform.call("POST", "/catalog/search", {"query": "mug"})


def pay(shop, created):
    tab = tab_of(shop, {"id": created["id"], "buyer_url": created["continue_url"]})
    assert not tab.pay(tab.card())["error"]


@pytest.mark.fast
def test_a_guest_fills_a_cart_that_the_buyer_pays(acme, guest):
    [product] = search(guest).json()["products"]
    assert guest.catalogue("product", id=product["id"])["product"]["title"] == "The mug"
    assert guest.catalogue("lookup", ids=["MUG"])["products"][0]["id"] == "MUG"
    created = guest.create_cart(cart(MUG=1))
    cart_id = created.json()["id"]

    changed = guest.update_cart(cart_id, cart(MUG=3), key="k")
    assert (created.status, changed.json()["id"], codes(changed)) == (201, cart_id, [])
    assert guest.update_cart(cart_id, cart(MUG=3), key="k").content == changed.content
    pay(acme, changed.json())

    assert [order["amount_captured"] for order in acme.orders()] == [4500]
    assert codes(guest.get_cart(cart_id)) == ["checkout_already_completed"]
    assert guest.cancel_cart(cart_id).status == 409


def test_a_guest_has_the_same_tools(acme, guest):
    tools, chat = UcpTools(guest), Chat(acme, path="/ucp/mcp")

    def send(tool, key=None, **arguments):
        return chat.send(tool, **tools.arguments(key, **arguments))

    for tool, query in (
        ("search_catalog", {"query": "mug"}),
        ("lookup_catalog", {"ids": ["MUG"]}),
        ("get_product", {"id": "MUG"}),
    ):
        assert result_of(send(tool, catalog=query))["ucp"]["status"] == "success"
    unwanted, cart_id = (result_of(send("create_cart", cart=cart()))["id"] for _ in range(2))
    assert result_of(send("cancel_cart", "k", id=unwanted))["id"] == unwanted
    send("update_cart", id=cart_id, cart=cart(MUG=1))
    for tool in ("create_checkout", "complete_checkout", "get_checkout", "get_order"):
        assert error_of(send(tool, "k", id=cart_id, checkout=cart() | payment()))[0] == 401
    pay(acme, result_of(send("get_cart", id=cart_id)))

    assert [order["amount_captured"] for order in acme.orders()] == [1500]


def test_a_guest_cannot_pay_with_a_token(acme, guest):
    cart_id = guest.create_cart().json()["id"]

    for id_ in (cart_id, cart_id.partition("_secret_")[0]):
        for response in (
            guest.complete(id_),
            guest.create({"cart_id": id_}),
            guest.get(id_),
            guest.update(id_, cart()),
            guest.cancel(id_),
            guest.order(id_),
        ):
            assert outcome(response) == UNAUTHENTICATED
            assert "`continue_url`" in response.json()["content"]
    assert acme.operations() == []


def test_only_a_carts_own_secret_opens_it(acme, guest):
    first, second = (guest.create_cart(key="same").json()["id"] for _ in range(2))
    platforms = Ucp.of(acme).create_cart().json()
    plain_id, other_secret = first.partition("_secret_")[0], second.partition("_secret_")[2]

    for id_ in (
        plain_id,
        f"{plain_id}_secret_{other_secret}",
        f"{plain_id}_secret_%00",
        platforms["id"],
        platforms["continue_url"].rpartition("/")[2],
    ):
        responses = guest.get_cart(id_), guest.update_cart(id_, cart()), guest.cancel_cart(id_)
        assert [codes(response) for response in responses] == [["not_found"]] * 3
    assert codes(Ucp.of(acme).get_cart(plain_id)) == ["not_found"]
    rows = CheckoutSession.objects.filter(merchant=acme.id)
    assert list(rows.values_list("status", "version")) == [("open", 1)] * 3


def test_a_cart_that_has_joined_an_account_reveals_and_changes_nothing(acme, guest):
    assistant, earlier, later = Assistant.of(acme), *(guest.create_cart().json() for _ in range(2))
    assistant.call("get_checkout", checkout_id=earlier["id"])
    pay(acme, earlier)
    assert "repeat_of" in assistant.call("get_checkout", checkout_id=later["id"])

    read = guest.get_cart(later["id"])

    assert (read.json()["id"], codes(read)) == (later["id"], [])
    assert outcome(guest.update_cart(later["id"], cart(MUG=9))) == (403, "forbidden")
    assert codes(guest.cancel_cart(later["id"])) == []


def test_a_wrong_credential_makes_no_guest(acme, guest, profile_host):
    signer = Signer(key=p256())
    profile_host.body = json.dumps(profile(keys=[signer.jwk])).encode()

    assert outcome(search(replace(guest, api_key="wrong"))) == UNAUTHENTICATED
    assert outcome(search(replace(guest, headers={"X-API-Key": "wrong"}))) == UNAUTHENTICATED
    assert profile_host.requests == []
    assert outcome(search(replace(guest, signer=Signer(key=p256())))) == (401, "signature_invalid")
    assert search(replace(guest, signer=signer)).status == 200
    assert outcome(replace(guest, signer=signer).create()) == (403, "profile_not_trusted")


def test_a_registered_platform_is_never_a_guest(acme, guest):
    assert outcome(search(Ucp.of(acme).register("keyed", "api_key"))) == UNAUTHENTICATED
    assert search(Ucp.of(acme).register("banned", "none", is_enabled=False)).status == 403


@pytest.mark.extended
def test_the_host_must_select_a_shop_that_allows_guests(acme, rival, guest, profile_host, settings):
    settings.ALLOWED_HOSTS = ["testserver", f"{rival.id}.example"]
    MerchantHost.objects.create(merchant_id=rival.id, host=f"{rival.id}.example")
    elsewhere = replace(guest, headers={"Host": f"{rival.id}.example"})
    assert outcome(search(elsewhere)) == outcome(elsewhere.create_cart()) == UNAUTHENTICATED
    assert profile_host.requests == []

    cart_id = guest.create_cart().json()["id"]
    open_to_guests(rival)
    run("set_agent_settings", acme.id, "--guests=off")
    caches.clear_all()

    assert codes(elsewhere.get_cart(cart_id)) == ["not_found"]
    assert outcome(guest.get_cart(cart_id)) == UNAUTHENTICATED


def test_guests_profiles_are_fetched_within_a_limit_and_not_stored(
    acme, guest, profile_host, monkeypatch
):
    monkeypatch.setattr(guest_limits, "PROFILE_FETCHES", Limit(2, 60))
    profile_host.body = json.dumps(profile(PREVIOUS)).encode()
    second, third = (replace(guest, profile_url=f"{profile_host.url}?{n}") for n in (2, 3))

    assert [search(guest).json()["ucp"]["version"] for _ in range(3)] == [PREVIOUS] * 3
    profile_host.status = 404
    assert outcome(search(second)) == (424, "profile_unreachable")
    assert outcome(search(third)) == (429, "rate_limited")
    assert search(guest).status == 200

    assert len(profile_host.requests) == 2
    assert not PlatformProfile.objects.filter(merchant=acme.id).exists()
    assert search(replace(Ucp.of(acme), api_key="")).status == 200  # entered by an operator


def test_a_guests_limits_span_both_protocols(acme, guest, http_store, monkeypatch):  # noqa: F811
    http_store.connect(acme)
    stop_calling(Store.objects.filter(merchant=acme.id))
    monkeypatch.setattr(settings, "SARVEX_GUEST_STORE_LIMIT", 2)
    monkeypatch.setattr(settings, "SARVEX_GUEST_RATE_LIMIT", 5)

    cart_id = guest.create_cart().json()["id"]
    assert Chat(acme).call("find_products")["data"]
    assert outcome(search(guest)) == outcome(guest.create_cart()) == (429, "rate_limited")
    assert guest.get_cart(cart_id).status == 200
    limited = guest.get_cart(cart_id)

    assert (limited.status, "Retry-After" in limited.headers) == (429, True)
    assert search(Ucp.of(acme)).status == 200
