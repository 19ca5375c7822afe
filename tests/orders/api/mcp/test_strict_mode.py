"""Models that send every property, with null or blank text for the unused ones."""

import json

import pytest

from orders.api.mcp.server import SERVER
from tests.protocols.models import BlankModel, Model, StrictModel
from tests.protocols.ucp import stock_shop
from tests.support.shops.stores import add_product, items

pytestmark = pytest.mark.slow

ADDRESS = {
    "line1": "12 Mill Lane",
    "city": "Portland",
    "state": "OR",
    "postal_code": "97204",
    "country": "US",
}
EMAIL = {"email": "ada@example.com"}


def objects_in(schema):
    if "object" in schema["type"]:
        yield schema
    for child in (*schema.get("properties", {}).values(), *filter(None, [schema.get("items")])):
        yield from objects_in(child)


@pytest.fixture
def cart(acme):
    """Return the id of a checkout that has a value for everything that can be removed."""
    express = stock_shop(acme)["Express"]
    return Model(acme).create(
        buyer=EMAIL, shipping_address=ADDRESS, shipping_option=express, discount_codes=["FIVE"]
    )


def test_tools_take_under_12000_characters_of_a_models_context():
    parts = ("name", "description", "inputSchema")
    tools = [{part: tool.describe()[part] for part in parts} for tool in SERVER.tools]

    assert len(json.dumps(tools)) < 12_000


def test_schemas_suit_both_strict_mode_and_gemini():
    for tool in SERVER.tools:
        assert tool.input_schema["type"] == "object"
        for schema in objects_in(tool.input_schema):
            assert "additionalProperties" not in schema, tool.name
            assert schema["properties"], tool.name
            for name, field in schema["properties"].items():
                if name not in schema.get("required", ()):
                    assert "null" in field["type"], (tool.name, name)
                    assert "enum" not in field, (tool.name, name)


@pytest.mark.parametrize("kind", [StrictModel, BlankModel])
def test_buys_without_a_mandate(acme, kind):
    stock_shop(acme)
    model = kind(acme)

    assert model.call("find_products")["data"]
    paid = model.complete(model.create(buyer=EMAIL, shipping_address=ADDRESS), None)

    assert (paid["order"]["buyer"], paid["order"]["shipping_address"]) == (EMAIL, ADDRESS)
    assert model.call("get_mandate")["data"] == []


@pytest.mark.extended
def test_retries_that_differ_only_in_blanks_are_one_request(acme, stripe):
    add_product(acme)
    models = [Model(acme), StrictModel(acme), BlankModel(acme)]

    [checkout] = {model.create(idempotency_key="k", buyer=EMAIL) for model in models}
    declines = [model.complete(checkout, None, "pm_card_chargeDeclined") for model in models]

    assert {decline["error"]["code"] for decline in declines} == {"payment_declined"}
    assert len(stripe.requests(account=acme.account, method="POST")) == 1


@pytest.mark.parametrize(
    "kind", [pytest.param(Model, marks=pytest.mark.fast), StrictModel, BlankModel]
)
def test_an_update_keeps_omitted_fields(acme, cart, kind):
    before = Model(acme).call("get_checkout", checkout_id=cart)

    after = kind(acme).call(
        "update_checkout", checkout_id=cart, line_items=items(MUG=3), buyer={"name": "Ada"}
    )

    for name in ("shipping_address", "shipping_option", "discount_codes"):
        assert after[name] == before[name]
    assert (after["buyer"], after["line_items"][0]["quantity"]) == (EMAIL | {"name": "Ada"}, 3)


def test_an_update_removes_the_listed_fields(acme, cart):
    update = {"checkout_id": cart, "remove": ["shipping_address", "discount_codes", "buyer"]}
    model = StrictModel(acme)

    both = model.call("update_checkout", **update, shipping_address=ADDRESS)
    after = model.call("update_checkout", **update)

    assert list(both["error"]["errors"]) == ["remove"]
    assert (after["shipping_address"], after["discount_codes"], after["buyer"]) == (None, [], {})
    unknown = Model(acme).call("update_checkout", checkout_id=cart, remove=["line_items"])
    assert list(unknown["error"]["errors"]) == ["remove"]


def test_calls_written_for_earlier_releases_keep_their_meaning(acme, cart):
    model = Model(acme)
    metadata = {"task": "7", "note": ""}

    cleared = model.call("update_checkout", checkout_id=cart, shipping_address=None, buyer={})
    created = model.call("create_checkout", line_items=items(MUG=1), metadata=metadata)

    assert (cleared["shipping_address"], cleared["buyer"]) == (None, {})
    assert "removed `shipping_address`" in cleared["next_step"]
    assert created["metadata"] == metadata
