"""The Python client's declarations agree with the OpenAPI document."""

from __future__ import annotations

from collections import defaultdict
from contextlib import suppress
from unittest.mock import create_autospec

import httpx
import pytest

from orders.api.path_ids import SPENDING_IDS
from sarvex_sdk import InvalidRequestError, objects, params
from sarvex_sdk.client import Orders
from tests.clients.wires import connect


@pytest.fixture
def fields(acme):
    schemas = acme.get("/openapi.json").json()["components"]["schemas"]
    return lambda *names: {field for name in names for field in schemas[name]["properties"]}


def routes(shop, method):
    """Return the description of each route that takes an API key, by an example of its path."""
    ids = defaultdict(lambda: "x1", merchant_id=shop.id, order_id="0" * 24)
    ids |= {f"{name}_id": f"{prefix}_{'0' * 32}" for name, prefix in SPENDING_IDS.items()}
    return {
        path.format_map(ids): methods[method]
        for path, methods in shop.get("/openapi.json").json()["paths"].items()
        if method in methods and not path.startswith("/handlers/")
    }


def parameters(route):
    return {parameter["name"]: parameter for parameter in route.get("parameters", ())}


def test_a_reference_is_optional_where_the_key_is(acme):
    wire = httpx.MockTransport(lambda _: httpx.Response(200, json={"object": "any"}))
    client, posts, sent = connect(acme, wire=wire), routes(acme, "post"), []

    for path in posts:
        with suppress(ValueError):
            client.request("POST", path)
            sent.append(path)

    keys = {path: parameters(route)["Idempotency-Key"] for path, route in posts.items()}
    assert sent == [path for path, key in keys.items() if not key.get("required")]


def test_every_list_names_its_misspelt_filters(acme):
    client = connect(acme)
    lists = [path for path, route in routes(acme, "get").items() if "cursor" in parameters(route)]

    assert len(lists) > 10
    for path in lists:
        with pytest.raises(InvalidRequestError, match=r"stauts: Unknown.* emial: Unknown"):
            list(client.list(path, stauts="a", emial="b"))
    with pytest.raises(InvalidRequestError, match=r"stauts: Unknown.* status\b"):
        list(client.orders.list(stauts="confirmed"))


def test_every_parameter_is_declared(fields):
    for declared, names in {
        params.CreateCheckout: ("CheckoutInput", "StoreCheckoutInput"),
        params.UpdateCheckout: ("CheckoutUpdateInput",),
        params.Pay: ("CompleteInput",),
        params.Capture: ("CaptureInput",),
        params.Refund: ("RefundInput",),
        params.Ship: ("ShipInput",),
        params.UpdateShipping: ("ShippingInput",),
    }.items():
        assert declared.__optional_keys__ == fields(*names)


def test_every_declared_field_exists(fields):
    for declared, name in {
        objects.Checkout: "CheckoutSession",
        objects.Order: "Order",
        objects.Operation: "OperationWithOrder",
        objects.Event: "Event",
    }.items():
        assert declared.__annotations__.keys() <= fields(name)


def test_a_mock_takes_the_arguments_of_the_method():
    orders = create_autospec(Orders, instance=True)

    orders.refund("o1", reference="return-1", amount=500)
    with pytest.raises(TypeError, match="reference"):
        orders.refund("o1", amount=500)
