"""Orders in every state, against UCP's and ACP's published schemas."""

import json
import os
from pathlib import Path

import pytest
from jsonschema import Draft202012Validator
from referencing import Registry, Resource

from orders.api.acp import orders as acp
from orders.api.ucp import orders as ucp
from orders.api.ucp.capabilities import VERSIONS
from orders.models import Order
from tests.protocols.order_states import order_states, parcel_states
from tests.protocols.ucp import ADDRESS, Ucp, cart, stock_shop

FOLDER = Path(os.environ.get("SARVEX_SCHEMAS", "")) / "protocols"
BASE_URL = "https://sarvex.example"


@pytest.fixture(scope="module")
def validators():
    path = FOLDER / "acp" / "2026-04-17" / "json-schema" / "schema.agentic_checkout.json"
    if not path.is_file():
        pytest.exit(
            f"{path} is missing: see docs/contributors/contributing.md#conformance", returncode=2
        )
    schemas = {"acp": {"$defs": json.loads(path.read_text())["$defs"], "$ref": "#/$defs/Order"}}
    for version in VERSIONS:
        schemas[version] = {"$ref": f"https://ucp.dev/{version}/schemas/shopping/order.json"}
    files = [json.loads(path.read_text()) for path in FOLDER.glob("ucp/*/schemas/**/*.json")]
    registry = Registry().with_resources((row["$id"], Resource.from_contents(row)) for row in files)
    formats = Draft202012Validator.FORMAT_CHECKER
    return {
        name: Draft202012Validator(schema, registry=registry, format_checker=formats)
        for name, schema in schemas.items()
    }


def test_every_state_is_valid(acme, stripe, validators):
    def validate(order):
        validators["acp"].validate(acp.render_order(order, base_url=BASE_URL))
        for version in VERSIONS:
            validators[version].validate(
                ucp.render_order(order, version=version, base_url=BASE_URL)
            )

    for _, order in order_states(acme, stripe):
        validate(order)

    options, platform = stock_shop(acme), Ucp.of(acme)
    body = cart(address=ADDRESS, option=options["Standard"], codes=["WELCOME10"])
    orders = Order.objects.filter(id=platform.complete(platform.open(body)).json()["order"]["id"])
    orders.update(provider_differs="capture failed")
    validate(orders.get())
    nameless = [{"quantity": 1, "unit_amount": 0}]
    validate(
        Order.objects.get(
            id=acme.bought(line_items=nameless, metadata={"merchant_order_id": "1001"})
        )
    )


def test_an_order_in_several_parcels_is_valid(acme, validators):
    for order in parcel_states(acme):
        validators["acp"].validate(acp.render_order(order, base_url=BASE_URL))
        for version in VERSIONS:
            validators[version].validate(
                ucp.render_order(order, version=version, base_url=BASE_URL)
            )
