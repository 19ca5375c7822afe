"""The cards' resource, and the prices and locale in tools' results."""

import re
from secrets import token_hex

import pytest
from django.utils import timezone

from orders.accounting.price_rows import _LABELS
from orders.api.mcp import prices
from orders.api.mcp.cards.labels import BUYER_ERROR_MESSAGES, LABELS
from orders.api.mcp.cards.picture_hosts import origins_of
from orders.api.mcp.cards.resource import SCRIPT, URI
from orders.api.mcp.prices import AS_PAID
from orders.models import Product
from orders.stores.connect import set_store
from tests.protocols.guests import Chat
from tests.protocols.models import Model
from tests.support.shops.clothes_shop import DELIVERY, stock_clothes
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
        *BUYER_ERROR_MESSAGES.values()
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
        return response.json()["result"]["structuredContent"].get("locale")

    assert [locale("de-AT"), locale("de", locale="fr"), locale([])] == ["de-AT", "fr", None]


def test_carts_and_orders_have_the_prices_as_paid(acme, guest):
    model = Model(acme)
    cart = model.call("create_checkout", line_items=SHIRT, **DELIVERY)
    carts = [model.call(f"{verb}_checkout", checkout_id=cart["id"]) for verb in ("get", "update")]
    paid = model.complete(cart["id"], "a")
    order, listed = model.call("get_order", order_id=paid["order_id"]), model.call("list_orders")

    assert (cart["line_items"][0]["unit_amount"], cart["shipping_amount"]) == (1261, 336)
    assert [option["price"] for option in cart["shipping_options"]] == [400, 900]
    for result in (cart, *carts, paid, order, listed | listed["data"][0]):
        [line], [postage] = result["prices"]["lines"], result["prices"]["adjustments"]
        assert (line["unit_amount"], postage["amount"]) == (1500, 400)
        assert AS_PAID in result["next_step"]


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
