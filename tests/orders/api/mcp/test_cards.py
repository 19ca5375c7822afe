"""The cards' resource, and the prices and locale in tools' results."""

import re
from secrets import token_hex

import pytest
from django.test import Client
from django.utils import timezone

from orders.accounting.price_rows import _LABELS
from orders.api.mcp import prices
from orders.api.mcp.cards.labels import BUYER_ERROR_MESSAGES, LABELS
from orders.api.mcp.cards.picture_hosts import origins_of
from orders.api.mcp.cards.resource import SCRIPT, URI
from orders.api.protocols import caches
from orders.models import MerchantHost, Product
from orders.stores.connect import set_store
from tests.protocols.guests import Chat
from tests.protocols.models import Model
from tests.support.shops.clothes_shop import DELIVERY, add_tees, stock_clothes
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.stores import items

pytestmark = pytest.mark.slow

SHIRT = items(**{"SHIRT-Navy-M": 1})


@pytest.fixture
def guest(acme):
    stock_clothes(acme)
    return Chat(acme)


def declared_origins(chat, uri=URI):
    [content] = chat.rpc("resources/read", uri=uri).json()["result"]["contents"]
    assert (content["uri"], content["mimeType"]) == (uri, "text/html;profile=mcp-app")
    return content["_meta"]["ui"]["csp"]["resourceDomains"]


def test_the_cards_have_every_word_that_they_show():
    assert set(re.findall(r'\bt\("([^"]+)"', SCRIPT)) | _LABELS | {
        *BUYER_ERROR_MESSAGES.values(),
        "Buyer's address",
    } == set(LABELS)


def test_a_picture_url_adds_only_its_origin_to_the_policy():
    usable = ["HTTPS://u:p@Cdn.example:8443/a;b", "https://bücher.example?id=1"]
    others = ["", "https://*/a", "https://a;script-src/", "https://[/", "data:image/png,a"]

    assert origins_of(usable + others) == [
        "https://cdn.example:8443",
        "https://xn--bcher-kva.example",
    ]


def test_a_guest_reads_the_cards_with_the_picture_hosts(acme, guest):
    assert declared_origins(guest, "ui://sarvex/cards-00000000.html") == ["https://cdn.example.com"]
    assert guest.rpc("resources/read", uri="ui://other").json()["error"]["code"] == -32002

    Product.objects.filter(merchant=acme.id, sku="MUG").update(image_url="https://new.example/a")
    guest.call("find_products", sku="MUG")

    assert "https://new.example" in declared_origins(guest)


def test_chatgpt_gets_the_shops_origin_and_that_of_its_links(acme, guest, settings):
    def meta():
        return guest.rpc("resources/read", uri=URI).json()["result"]["contents"][0]["_meta"]

    settings.SARVEX_URL = "https://pay.example"
    assert meta()["openai/widgetDomain"] == "https://pay.example"
    MerchantHost.objects.create(merchant_id=acme.id, host=f"{acme.id}.example")
    caches.clear_all()

    assert meta()["openai/widgetDomain"] == f"https://{acme.id}.example"
    assert "domain" not in meta()["ui"]
    assert meta()["openai/widgetCSP"] == {
        "connect_domains": [],
        "resource_domains": ["https://cdn.example.com"],
        "redirect_domains": ["https://pay.example"],
    }


@pytest.mark.extended
def test_the_cards_links_are_declared_and_accept_chatgpts_parameter(acme, guest, settings):
    settings.SARVEX_URL = "http://testserver"
    MerchantHost.objects.create(merchant_id=acme.id, host=f"{acme.id}.example")
    caches.clear_all()
    model = Model(acme)
    order = model.complete(model.create(SHIRT, **DELIVERY), "a")
    challenge = model.complete(model.create(**DELIVERY), "b", "pm_card_threeDSecure2Required")
    cart = guest.call("create_checkout", line_items=SHIRT)
    links = [cart["buyer_url"], order["order_url"], challenge["action_url"]]

    [content] = guest.rpc("resources/read", uri=URI).json()["result"]["contents"]

    assert content["_meta"]["openai/widgetCSP"]["redirect_domains"] == origins_of(links)
    for link in links:
        plain, marked = (Client().get(link, query) for query in ({}, {"redirectUrl": "x"}))
        assert marked.status_code == plain.status_code < 400


def titles(result):
    return {product["sku"]: product.get("group_title") for product in result["data"]}


@pytest.mark.fast
def test_a_variant_has_its_groups_title_even_alone_on_a_page(acme, guest):
    add_tees(acme)

    assert titles(guest.call("find_products", sku="TEE-L")) == {"TEE-L": "Black tee"}
    assert titles(guest.call("find_products", sku="MUG")) == {"MUG": None}
    listed = acme.call("GET", f"/merchants/{acme.id}/products?sku=SHIRT-Navy-M").json()
    assert titles(listed) == {"SHIRT-Navy-M": "Pocket shirt"}


def test_a_card_gets_a_groups_variants_whatever_their_names(acme, guest):
    add_tees(acme)
    Product.objects.filter(merchant=acme.id, sku="TEE-S").update(name="Mini")
    Product.objects.filter(merchant=acme.id, sku="TEE-M").update(is_hidden=True)

    found = guest.call("find_products", group="tee", q="Black tee", from_card=True)

    assert (list(titles(found)), found["next_cursor"]) == (["TEE-L", "TEE-S"], None)


def test_woocommerce_gives_the_parents_name(acme, guest, woo):
    tee = woo.add_product("TEE", "", name="Tee - Red Label")
    for size in "SM":
        woo.add_product(f"TEE-{size}", "20.00", parent=tee, attributes={"Size": size})
    credentials, now = woo.credentials(), timezone.now()
    set_store(merchant_id=acme.id, kind="woocommerce", options=credentials, actor="test", now=now)

    assert titles(guest.call("find_products", sku="TEE-S")) == {"TEE-S": "Tee - Red Label"}
    variants = guest.call("find_products", group="TEE", from_card=True)
    assert titles(variants) == dict.fromkeys(["TEE-S", "TEE-M"], "Tee - Red Label")


@pytest.mark.parametrize(("sent", "title"), [("Basic tee", "Basic tee"), (7, "Black tee")])
def test_an_http_store_may_send_the_title(acme, guest, http_store, sent, title):  # noqa: F811
    http_store.connect(acme)
    shared = {"currency": "usd", "unit_amount": 1, "stock": 1, "group": "g", "group_title": sent}
    products = [
        shared | {"sku": size[0], "name": f"Black tee, {size}", "options": {"Size": size[0]}}
        for size in ("Large", "Small")
    ]
    http_store.reply("products.list", 200, {"products": products})

    found = guest.call("find_products", group="g", q="tee", from_card=True)

    assert titles(found) == {"L": title, "S": title}


def test_a_carts_card_knows_whether_its_page_takes_payment(acme, guest):
    def meta(**cart):
        return guest.send("create_checkout", **cart).json()["result"]["_meta"]["sarvex/cart"]

    assert meta(line_items=SHIRT) == {"address": [], "has_page": True}
    assert not meta(line_items=items(MUG=3))["has_page"]


def test_cards_can_call_no_tool_that_pays_or_changes_an_order(acme):
    tools = Chat(acme, acme.keys["agent"]).tools()

    visible = {name for name, tool in tools.items() if "app" in tool["_meta"]["ui"]["visibility"]}

    carts = {f"{verb}_checkout" for verb in ("create", "update", "get", "cancel")}
    assert visible == {"find_products", "get_order", *carts}


def test_only_a_cards_key_finds_a_guests_cart_again(guest):
    first, second = (f"sarvex_card_secret_{token_hex(24)}" for _ in range(2))

    ids = [guest.create(idempotency_key=key) for key in (first, first, second, "1", "1")]

    assert ids[0] == ids[1]
    assert len(set(ids)) == 4


def test_the_locale_argument_precedes_the_chats_hint(guest):
    def locale(hint, **arguments):
        call = {"arguments": {"line_items": SHIRT, **arguments}, "_meta": {"openai/locale": hint}}
        response = guest.rpc("tools/call", name="create_checkout", **call)
        return response.json()["result"]["_meta"]["sarvex/full"].get("locale")

    assert [locale("de-AT"), locale("de", locale="fr"), locale([])] == ["de-AT", "fr", None]


@pytest.mark.extended
def test_carts_and_orders_have_the_prices_as_paid(acme, guest):
    model = Model(acme)
    cart = model.call("create_checkout", line_items=SHIRT, **DELIVERY)
    carts = [model.call(f"{verb}_checkout", checkout_id=cart["id"]) for verb in ("get", "update")]
    paid = model.complete(cart["id"], "a", buyer=(ada := {"email": "ada@example.com"}))
    order = model.call("get_order", order_id=paid["order_id"])
    listed = model.call("list_orders", **ada)

    assert (cart["line_items"][0]["unit_amount"], cart["shipping_amount"]) == (1261, 336)
    assert [option["price"] for option in cart["shipping_options"]] == [400, 900]
    for result in (cart, *carts, paid, order, listed | listed["data"][0]):
        [line], [postage] = result["prices"]["lines"], result["prices"]["adjustments"]
        assert (line["unit_amount"], postage["amount"]) == (1500, 400)


def test_a_payments_prices_need_no_query(acme, guest, monkeypatch, django_assert_num_queries):
    def counted(*arguments):
        with django_assert_num_queries(0):
            return prices.with_paid_prices(*arguments)

    monkeypatch.setattr("orders.api.mcp.completion.with_paid_prices", counted)
    model = Model(acme)

    assert model.complete(model.create(SHIRT, **DELIVERY), "a")["prices"]["total"] == 1900


def test_a_connected_store_gives_its_picture_hosts_and_sales(acme, guest, woo):
    woo.add_product("TEA", "12.00", sale_price="9.00", image="https://i0.example/tea.jpg")
    credentials, now = woo.credentials(), timezone.now()
    set_store(merchant_id=acme.id, kind="woocommerce", options=credentials, actor="test", now=now)

    assert declared_origins(guest) == ["https://i0.example"]
    assert guest.call("find_products", sku="TEA")["data"][0]["regular_amount"] == 1200


def test_an_orders_card_is_translated_but_the_models_text_is_not(acme, guest):
    model = Model(acme)
    order_id = model.complete(model.create(locale="de-AT", **DELIVERY), "a")["order_id"]

    result = model.send("get_order", order_id=order_id).json()["result"]

    assert result["_meta"]["sarvex/order"]["texts"]["de"]["title"] == "Bestellung bestätigt"
    assert "Bestellung" not in result["content"][0]["text"]
