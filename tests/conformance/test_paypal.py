"""The PayPal handler and simulator against PayPal's schemas, examples and SDK models."""

from __future__ import annotations

import json
import os
from collections import Counter
from datetime import timedelta
from pathlib import Path

import pytest
from django.utils import timezone
from openapi_core.exceptions import OpenAPIError
from paypalserversdk.models.order import Order

from orders.handlers.base import Result
from orders.handlers.paypal import batches, documents, errors, events, money, outcomes
from tests.conformance.paypal_schemas import FILES, PayPalSchemas
from tests.orders.handlers.paypal.calls import (
    ADDRESS,
    DETAILS,
    charge_request,
    handler_of,
    modification,
    start,
)
from tests.orders.handlers.paypal.payout_calls import (
    batch_in,
    batches_of,
    payout_request,
    payouts_of,
)
from tests.support.shops.shop import open_shop


@pytest.fixture(scope="module")
def schemas():
    folder = Path(os.environ.get("SARVEX_SCHEMAS", "")) / "providers" / "paypal"
    for name in FILES.values():
        if not (folder / name).is_file():
            pytest.exit(
                f"{folder / name} is missing: see docs/contributors/contributing.md#conformance",
                returncode=2,
            )
    return PayPalSchemas(folder)


@pytest.fixture
def shop(stripe):
    return open_shop("acme", handlers=("paypal",))


def exchanges(shop):
    """PayPal publishes no schema for its token endpoint."""
    return [entry for entry in shop.provider().requests() if entry["path"] != "/v1/oauth2/token"]


def charge(shop, behaviour="succeed", **changes):
    return handler_of(shop).charge(charge_request(shop.token(behaviour), **changes)).reference


def test_every_request_response_and_event_is_valid(schemas, shop):
    handler, paypal, now = handler_of(shop), shop.provider(), timezone.now()
    for behaviour in ("decline", "decline_in_response", "pending"):
        charge(shop, behaviour)
        charge(shop, behaviour, capture=False)
    handler.capture(modification(charge(shop, capture=False), amount=2000))
    handler.void(modification(charge(shop, capture=False)))
    paid, slow = charge(shop), charge(shop, "slow_refund")
    handler.refund(modification(paid, amount=500))
    handler.refund(modification(paid))
    paypal.end_refund(handler.refund(modification(slow)).reference, succeeded=False)
    paypal.end_dispute(paypal.dispute(paid), won=False)
    paypal.dispute(slow, inquiry=True)
    handler.read_payment("MISSING1234567890")
    paypal.settle()
    for listing in (handler.payments_made, handler.payments_reversed, handler.reservations_ended):
        assert list(listing(now - timedelta(hours=1), now + timedelta(hours=1)))
    assert handler.check_key().problems == ()

    routes = Counter(schemas.check_exchange(entry) for entry in exchanges(shop))

    assert routes == {
        "GET /v2/checkout/orders/{id} 200": 24,
        "GET /v2/checkout/orders/{id} 404": 1,
        "PATCH /v2/checkout/orders/{id} 204": 10,
        "POST /v2/checkout/orders/{id}/capture 201": 4,
        "POST /v2/checkout/orders/{id}/capture 422": 1,
        "POST /v2/checkout/orders/{id}/authorize 201": 4,
        "POST /v2/checkout/orders/{id}/authorize 422": 1,
        "GET /v2/payments/authorizations/{authorization_id} 200": 6,
        "POST /v2/payments/authorizations/{authorization_id}/capture 201": 1,
        "POST /v2/payments/authorizations/{authorization_id}/void 200": 1,
        "GET /v2/payments/captures/{capture_id} 200": 7,
        "POST /v2/payments/captures/{capture_id}/refund 201": 2,
        "POST /v2/payments/captures/{capture_id}/refund 422": 1,
        "GET /v1/reporting/transactions 200": 4,
        "GET /v1/customer/disputes 200": 3,
        "GET /v1/customer/disputes/{id} 200": 3,
        "GET /v1/notifications/webhooks/{webhook_id} 200": 1,
    }
    for event in paypal.events():
        schemas.check_event(json.loads(event.body))
    assert len({event.type for event in paypal.events()}) == 11


def test_the_balance_report_is_valid(schemas, shop):
    handler, paypal, now = handler_of(shop), shop.provider(), timezone.now()
    paypal.configure(settlement_currency="EUR")
    paid = charge(shop)
    handler.refund(modification(paid, amount=500))
    paypal.end_dispute(paypal.dispute(paid), won=True)
    batch_in(shop, "SUCCESS", "RETURNED")
    paypal.act("pay_out")
    paypal.act("return_withdrawal")

    handler.balance_listed_until(now)
    rows = list(handler.balance_transactions(now - timedelta(hours=1), now + timedelta(hours=1)))

    assert {row.kind for row in rows} == {"charge", "refund", "dispute", "fee", "payout", "other"}
    routes = Counter(schemas.check_exchange(entry) for entry in exchanges(shop))
    assert routes["GET /v1/reporting/transactions 200"] == 3


def test_order_details_and_the_buyers_page_are_valid(schemas, shop):
    """A patch's values have no schema, so the charged order's response validates them."""
    start(shop)
    start(shop, capture=False, shipping=None)
    assert charge(shop, order=DETAILS, shipping={"name": "Ada Lovelace", **ADDRESS})
    assert not charge(shop, order=DETAILS, shipping=ADDRESS | {"postal_code": "95000"})

    routes = {schemas.check_exchange(entry) for entry in exchanges(shop)}

    assert {route for route in routes if not route.startswith("GET")} == {
        "POST /v2/checkout/orders 201",
        "PATCH /v2/checkout/orders/{id} 204",
        "POST /v2/checkout/orders/{id}/capture 201",
        "POST /v2/checkout/orders/{id}/capture 422",
    }


@pytest.mark.parametrize(
    ("old", "new"),
    [('"COMPLETED"', '"DONE"'), ('"35.00"', "35"), ('"custom_id"', '"customId"')],
)
def test_the_validation_rejects_a_wrong_response(schemas, shop, old, new):
    charge(shop)
    entry = exchanges(shop)[-1]

    with pytest.raises((OpenAPIError, AssertionError)):
        schemas.check_exchange({**entry, "response": entry["response"].replace(old, new)})


@pytest.mark.parametrize("method", ["google_pay", "apple_pay"])
def test_wallets_match_the_sdks_models(shop, method):
    """The OpenAPI document is older than wallet responses."""
    handler_of(shop).charge(charge_request(shop.token(method=method)))

    order = Order.from_dictionary(json.loads(exchanges(shop)[-1]["response"]))

    assert getattr(order.payment_source, method).card.last_digits == "1111"


class TestPayPalsExamples:
    def example(self, schemas, prefix, path):
        body = schemas.documents[prefix]["paths"][path]["post"]["requestBody"]
        [example] = body["content"]["application/json"]["examples"].values()
        return example["value"]

    def test_amounts_are_read(self, schemas):
        order = self.example(schemas, "/v2/checkout/", "/v2/checkout/orders")
        path = "/v2/payments/authorizations/{authorization_id}/capture"
        capture = self.example(schemas, "/v2/payments/", path)

        assert money.from_money(order["purchase_units"][0]["amount"]) == (10000, "usd")
        assert money.to_money(1099, "usd") == capture["amount"]

    @pytest.mark.parametrize("status", [500, 503])
    def test_server_errors_are_unknown(self, schemas, status):
        components = schemas.documents["/v2/checkout/"]["components"]
        outcome = errors.from_response(
            status, components["schemas"][f"error_{status}"]["example"]
        ).outcome

        assert (outcome.result, outcome.may_complete_late) == (Result.UNKNOWN, True)
        assert outcome.response["debug_id"] == "90957fca61718"

    def test_an_event_of_the_older_api_moves_nothing(self, schemas, shop):
        path = "/v1/notifications/verify-webhook-signature"
        example = self.example(schemas, "/v1/notifications/", path)["webhook_event"]

        event = events.parse(handler_of(shop).client, json.dumps(example).encode(), shop.id)

        assert (event.event_id, event.payment, event.outcome) == (example["id"], "", None)

    @pytest.mark.parametrize("kind", ["authorization", "capture", "refund"])
    def test_every_status_is_known(self, schemas, kind):
        components = schemas.documents["/v2/payments/"]["components"]["schemas"]
        for status in components[f"{kind}_status"]["properties"]["status"]["enum"]:
            document = {"id": "1", "status": status, "amount": money.to_money(100, "usd")}
            outcome = outcomes.of_transaction(documents.parse_transaction(kind, document), "1")

            assert (outcome.result is Result.UNKNOWN) == (status == "PENDING"), status


class TestPayouts:
    HISTORIES = (
        [],
        ["UNCLAIMED"],
        ["ONHOLD"],
        ["FAILED"],
        ["BLOCKED"],
        ["DENIED"],
        ["UNCLAIMED", "RETURNED"],
        ["SUCCESS", "REFUNDED"],
        ["SUCCESS", "REVERSED"],
    )

    def test_every_request_response_and_event_is_valid(self, schemas, shop):
        payouts, paypal = payouts_of(shop), shop.provider()
        paypal.configure(payout_status="PENDING")
        for statuses in self.HISTORIES:
            batch_in(shop, *statuses)
        batch_in(
            shop, "SUCCESS", destination="+14085551234", currency="jpy", reference="Line\nbreak"
        )
        request, _ = batch_in(shop, "SUCCESS", destination="ER87FV8ER63HJ")
        for batch in batches_of(shop):
            payouts.read_payout(batch["id"])
            handler_of(shop).client.get(f"/v1/payments/payouts-item/{batch['item_id']}")
        payouts.repeat_payout(request)
        now = timezone.now()
        assert len(list(payouts.payouts_made(now - timedelta(hours=1), now))) == 11
        payouts.read_payout("MISSING123456")
        for options in {"payout_balance": 0}, {"payouts": False}:
            paypal.configure(**options)
            payouts.send_payout(payout_request(shop))

        routes = Counter(schemas.check_exchange(entry) for entry in exchanges(shop))

        assert routes == {
            "POST /v1/payments/payouts 201": 11,
            "POST /v1/payments/payouts 400": 1,
            "POST /v1/payments/payouts 403": 1,
            "POST /v1/payments/payouts 422": 1,
            "GET /v1/payments/payouts/{id} 200": 23,
            "GET /v1/payments/payouts/{id} 404": 1,
            "GET /v1/payments/payouts-item/{payout_item_id} 200": 11,
            "GET /v1/notifications/webhooks-events 200": 2,
        }
        for event in paypal.events():
            schemas.check_event(json.loads(event.body))
        assert len({event.type for event in paypal.events()}) == 10

    def test_every_item_status_is_known(self, schemas):
        statuses = schemas.documents["/v1/payments/"]["components"]["schemas"]["transaction_enum"]

        pending = set(statuses["enum"]) - batches.STATES.keys()

        assert pending == {"PENDING", "UNCLAIMED", "ONHOLD"}
