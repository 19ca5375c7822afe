"""The Python client's declarations agree with the OpenAPI document."""

from __future__ import annotations

from unittest.mock import create_autospec

import pytest

from sarvex_sdk import objects, params
from sarvex_sdk.client import Orders


@pytest.fixture
def fields(acme):
    schemas = acme.get("/openapi.json").json()["components"]["schemas"]
    return lambda *names: {field for name in names for field in schemas[name]["properties"]}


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
