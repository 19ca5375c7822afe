"""The Shop Pay handler's requests and the simulator's responses, against Shopify's schemas."""

from __future__ import annotations

import json
import os
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from functools import cache
from pathlib import Path

import pytest
from graphql import build_schema, execute_sync, parse, validate

from orders.base.decline_codes import CONFIDENTIAL_CODES
from orders.handlers.shop_pay import charges, documents, events, payments, records, tokens
from orders.handlers.shop_pay.client import API_VERSION
from tests.orders.handlers.shop_pay.shops import (
    BASKET,
    authorize,
    edited,
    handler_of,
    pay,
    with_request,
)
from tests.support.shops.shop import open_shop

FILES = {
    f"/admin/api/{API_VERSION}/graphql.json": f"admin_{API_VERSION}.graphql",
    f"/api/{API_VERSION}/graphql.json": "shop_pay_storefront.graphql",
}
# The extracts contain only types.
PREAMBLE = """
schema { query: QueryRoot mutation: Mutation }
directive @idempotent(key: String!) on FIELD
"""
# These scalars are strings. graphql-core would accept any value.
SCALARS = {"Decimal": Decimal, "Money": Decimal, "DateTime": datetime.fromisoformat}
DOCUMENTS = {text for name, text in vars(documents).items() if name[0] != "_" and name.isupper()}


def strict(convert):
    def check(value):
        assert isinstance(value, str), value
        convert(value)
        return value

    return check


@pytest.fixture(scope="module")
def shopify():
    schemas = {}
    for path, name in FILES.items():
        file = Path(os.environ.get("SARVEX_SCHEMAS", "")) / "providers" / "shopify" / name
        if not file.is_file():
            pytest.exit(
                f"{file} is missing: see docs/contributors/contributing.md#conformance",
                returncode=2,
            )
        schemas[path] = schema = build_schema(PREAMBLE + file.read_text())
        for scalar in SCALARS.keys() & schema.type_map.keys():
            kind = schema.type_map[scalar]
            kind.coerce_input_value = kind.coerce_output_value = strict(SCALARS[scalar])
    return schemas


@cache
def validated(schema, text):
    document = parse(text)
    assert validate(schema, document) == []
    return document


def check(schema, request, response):
    """Execute a request over its response: the variables must coerce, and the data come back."""
    document = validated(schema, request["query"])
    result = execute_sync(schema, document, response["data"], variable_values=request["variables"])
    assert result.errors is None
    assert result.data == response["data"]


def enum(shopify, name):
    admin, _ = shopify.values()
    return set(admin.type_map[name].values)


def test_every_exchange_matches_the_schemas(shopify, stripe, monkeypatch):
    monkeypatch.setattr(charges, "POLL_DELAYS", (0,))
    shop = open_shop("acme", handlers=("shop_pay",))
    control, now = shop.provider(), datetime.now(UTC)
    for behaviour in ("decline", "fraud", "pending", "action_required", "pending_transaction"):
        pay(shop, shop.token(behaviour))
    pay(shop, edited(shop.token(), token="unknown"))
    control.fault("in_use", kind="charge")
    pay(shop)
    shop.order_action(shop.buy("slow_refund"), "refund", {"amount": 100, "reason": "duplicate"})
    control.end_refund(shop.operations()[0]["reference"], succeeded=False)
    itemised = pay(shop, with_request(shop.token(), **BASKET)).json()
    disputed = shop.buy()
    dispute = control.dispute(shop.order(disputed)["payment"]["reference"])
    shop.order_action(disputed, "refund", {"amount": 100})
    control.end_dispute(dispute, won=False)
    shop.order_action(authorize(shop)[0], "capture", {"amount": 2000})
    shop.order_action(authorize(shop)[0], "void")
    control.expire(authorize(shop)[1])
    shop.catch_up()
    handler, period = handler_of(shop), (now - timedelta(hours=1), now + timedelta(hours=1))
    handler.check_key()
    assert handler.read_order_record(itemised["payment"]["reference"]).line_items
    assert len(list(handler.payments_made(*period))) == 11
    assert len(set(handler.payments_reversed(*period))) == 2

    [payout] = control.act("pay_out")["payouts"]
    assert list(handler.paid_out_with(payout))
    control.act("fail_payout", payout=payout)
    assert len(list(handler.balance_transactions(*period))) == len(control.act("books")["entries"])

    # An extract of the Admin schema may leave out the balance.
    has_balance = "shopifyPaymentsAccount" in next(iter(shopify.values())).query_type.fields
    exchanges = [request for request in control.requests() if request["path"] in shopify]
    for exchange in exchanges:
        request, response = json.loads(exchange["body"]), json.loads(exchange["response"])
        if has_balance or request["query"] != documents.BALANCE:
            check(shopify[exchange["path"]], request, response)

    assert len(exchanges) >= 100
    assert {json.loads(exchange["body"])["query"] for exchange in exchanges} == DOCUMENTS


@pytest.mark.parametrize(("amount", "currency"), [(1.5, "USD"), ("1.5", "usd")])
def test_the_check_notices_an_invalid_variable(shopify, amount, currency):
    admin, _ = shopify.values()
    request = {"query": documents.CAPTURE}
    response = {"data": {"orderCapture": {"transaction": None, "userErrors": []}}}
    fields = {"id": "1", "parentTransactionId": "2", "amount": "1.5", "currency": "USD"}
    check(admin, {**request, "variables": {"input": fields}}, response)

    fields.update(amount=amount, currency=currency)
    with pytest.raises(AssertionError):
        check(admin, {**request, "variables": {"input": fields}}, response)


def test_tokens_keep_exactly_the_fields_of_a_payment_request(shopify):
    _, storefront = shopify.values()
    inputs = [kind for name, kind in storefront.type_map.items() if name.endswith("Input")]

    assert {field for kind in inputs for field in kind.fields} == tokens.INPUT_FIELDS


def test_the_handler_uses_shopifys_own_values(shopify):
    topics = {topic.upper().replace("/", "_") for topic in events.OBJECTS}
    declines = {code.upper() for code in charges.DECLINE_CODES if code}

    assert topics <= enum(shopify, "WebhookSubscriptionTopic")
    assert declines <= enum(shopify, "ShopPayPaymentRequestReceiptProcessingStatusErrorCode")
    assert records.FINAL_STATUSES.keys() <= enum(shopify, "OrderTransactionStatus")
    assert set(payments.LOST) <= enum(shopify, "DisputeStatus")
    hidden = {charges.DECLINE_CODES[code] for code in ("fraud_suspected", "pick_up_card")}
    assert hidden <= CONFIDENTIAL_CODES
