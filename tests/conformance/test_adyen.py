"""The handler's requests and the simulator's responses match Adyen's OpenAPI documents."""

from __future__ import annotations

import json
import os
from datetime import timedelta
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

import pytest
from openapi_core import Config, OpenAPI
from openapi_core.testing import MockRequest, MockResponse
from openapi_schema_validator import OAS31Validator

from orders.handlers.adyen import references
from orders.handlers.base import ChargeRequest, ModificationRequest, Result
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.payment_forms import Browser, OrderDetails
from orders.models import ProviderEvent
from tests.orders.handlers.adyen.support import (
    PAST_THE_WEBHOOK_DELAY,
    RETURN_URL,
    answer_challenge,
    change_credentials,
    handler_of,
    look_up,
    payment_of,
    post,
    signed_item,
    unknown_charge,
    webhook,
)
from tests.support.shops.shop import new_key, open_shop

HOST = "https://checkout-test.adyen.com"  # only selects the document's server; nothing is sent
METADATA = {"sarvex_operation": f"op_{'1' * 32}"}
REQUEST = {"amount": 1000, "currency": "usd", "metadata": METADATA}
SENDING = {"handler_key": "key", "begin_within": timedelta(seconds=30)}


def load(name):
    path = Path(os.environ.get("SARVEX_SCHEMAS", "")) / "providers" / "adyen" / name
    if not path.is_file():
        pytest.exit(
            f"{path} is missing: see docs/contributors/contributing.md#conformance", returncode=2
        )
    return json.loads(path.read_text())


@pytest.fixture(scope="module")
def checkout_api():
    return load("checkout_v72.json")


@pytest.fixture(scope="module")
def webhooks_api():
    return load("webhooks_v1.json")


@pytest.fixture
def shop(stripe):
    return open_shop("acme", handlers=("adyen",))


def use_every_call(shop):
    adyen = shop.provider()
    handler_of(shop).check_key()
    for behaviour in ("decline", "challenge"):
        shop.complete(shop.checkout(), new_key(), shop.token(behaviour))
    for method in ("google_pay", "apple_pay"):
        payment = {"handler": "adyen", "token": shop.token(method=method), "method": method}
        shop.complete(shop.checkout(), new_key(), payment=payment)
    adyen.configure(skips_cvc=True)
    for card in (adyen.act("store_card", shopper="ada")["token"], "UNKNOWN"):
        shop.complete(shop.checkout(provider_customers={"adyen": "ada"}), new_key(), card)
    sale, captured, voided, expired = shop.buy(), *(shop.buy(capture="manual") for _ in range(3))
    shop.order_action(sale, "refund", {"amount": 500, "reason": "requested_by_customer"})
    shop.order_action(captured, "capture", {"amount": 2000})
    shop.order_action(voided, "void")
    adyen.expire(payment_of(shop, expired))
    adyen.act("fail_capture", payment=payment_of(shop, captured))
    adyen.end_refund(adyen.refund_outside(payment_of(shop, sale), 100), succeeded=False)
    adyen.dispute(payment_of(shop, sale), inquiry=True)
    adyen.end_dispute(adyen.dispute(payment_of(shop, sale)), won=True)
    for fault in ("drop_after", "drop_before"):
        unknown_charge(shop, fault, capture="manual")
        look_up(shop, after=PAST_THE_WEBHOOK_DELAY)


def use_challenges(shop):
    handler = handler_of(shop)
    charge = LookUpRequest(operation_id=METADATA["sarvex_operation"], reference="", **REQUEST)
    for result in ("complete", "fail", "abandon"):
        request = ChargeRequest(
            **REQUEST,
            **SENDING | {"handler_key": result},
            token=shop.token(),
            capture=True,
            return_url=RETURN_URL,
            order=OrderDetails(reference="1001"),
            browser=Browser(origin="https://pay.example", wants_challenge=True),
        )
        url = handler.charge(request).action_url
        if result != "abandon":
            query = dict(parse_qsl(urlsplit(answer_challenge(url, result)).query))
            handler.continue_charge(charge, query, begin_within=request.begin_within)
    shop.provider().act("close_offers")


def test_every_exchange_and_webhook_matches_the_schemas(shop, checkout_api, webhooks_api):
    use_every_call(shop)
    use_challenges(shop)
    api = OpenAPI.from_dict(checkout_api, config=Config(spec_validator_cls=None))
    posts = shop.provider().requests(method="POST")
    exchanges = [entry for entry in posts if entry["path"].startswith("/v72/")]

    for exchange in exchanges:
        headers = {"X-API-Key": "masked", **exchange["headers"]}
        body = exchange["body"].encode()
        request = MockRequest(HOST, "post", exchange["path"], data=body, headers=headers)
        api.validate_request(request)
        if exchange["response"] is not None:
            response = MockResponse(exchange["response"].encode(), status_code=exchange["status"])
            api.validate_response(request, response)
    events = shop.provider().events()
    for event in events:
        operation = webhooks_api["webhooks"][f"/{event.type}"]["post"]
        schema = operation["requestBody"]["content"]["application/json"]["schema"]
        validator = OAS31Validator({**schema, "components": webhooks_api["components"]})
        body = json.loads(event.body)
        item = body["notificationItems"][0]["NotificationRequestItem"]
        # The schema describes the `metadata.` prefix only in prose.
        extra = item["additionalData"].items()
        item["additionalData"] = {name: text for name, text in extra if "metadata." not in name}
        if event.type == "OFFER_CLOSED":  # its schema lacks this field, which its example has
            del item["additionalData"]["hmacSignature"]
        assert [error.message for error in validator.iter_errors(body)] == []

    assert (len(exchanges), len(events)) == (24, 26)
    assert len({event.type for event in events}) == 13
    assert {exchange["path"].rpartition("/")[2] for exchange in exchanges} == {
        "paymentMethods", "payments", "details", "captures", "cancels", "refunds",
    }  # fmt: skip


def serve(shop, example, **changes):
    """Have the simulator return one of Adyen's examples, with our ids for its placeholders."""
    body = {name: changes.get(name, value) for name, value in example.items()}
    status = body["status"] if isinstance(body.get("status"), int) else 200
    shop.provider().fault("error_before", status=status, body=json.dumps(body))


def test_example_responses_to_a_charge_are_classified(shop, checkout_api):
    expected = {
        "post-payments-card-securedfields-200": Result.SUCCEEDED,
        "post-payments-card-direct-200": Result.SUCCEEDED,
        "post-payments-enableOneClick-SF-200": Result.SUCCEEDED,
        "post-payments-card-3d-secure-2-web-200": Result.DECLINED,
        "post-payments-card-3d-secure-redirect-200": Result.DECLINED,
        "generic-400": Result.DECLINED,
        "generic-401": Result.NOT_SENT,
        "generic-403": Result.NOT_SENT,
        "generic-422": Result.DECLINED,
        "generic-500": Result.DECLINED,  # error 905: no acquirer for the card
    }
    request = ChargeRequest(token=shop.token(), capture=True, **REQUEST, **SENDING)
    reference, results = references.build(references.SALE, METADATA, shop.id), {}

    for name in expected:
        example = checkout_api["components"]["examples"][name]["value"]
        serve(shop, example, merchantReference=reference)
        results[name] = handler_of(shop).charge(request).result

    assert results == expected


@pytest.mark.parametrize(
    ("method", "name"),
    [
        ("capture", "captures-capture"),
        ("void", "cancels-cancel-with-psp-reference"),
        ("refund", "refunds-refund"),
    ],
)
def test_example_responses_to_a_modification_are_pending(shop, checkout_api, method, name):
    examples = checkout_api["components"]["examples"]
    example = examples[f"post-payments-paymentPspReference-{name}-201"]["value"]
    serve(shop, example, reference=references.build(references.REFUND, METADATA, shop.id))
    request = ModificationRequest(payment=example["paymentPspReference"], **REQUEST, **SENDING)

    outcome = getattr(handler_of(shop), method)(request)

    assert (outcome.waiting_for, outcome.reference) == ("provider", example["pspReference"])


def test_every_example_webhook_is_stored_and_applied(shop, webhooks_api):
    change_credentials(shop, merchant_account="YOUR_MERCHANT_ACCOUNT")
    examples = [example["value"] for example in webhooks_api["components"]["examples"].values()]
    items = [
        example["notificationItems"][0]["NotificationRequestItem"]
        for example in examples
        if "notificationItems" in example
    ]

    for item in items:
        fields = item | {"merchantAccountCode": "YOUR_MERCHANT_ACCOUNT"}
        assert post(shop, webhook(signed_item(shop, **fields))).status == 200

    assert ProviderEvent.objects.filter(merchant=shop.id).exclude(processed_at=None).count() == 28
    payment = handler_of(shop).read_payment("9913140798220028")
    assert (payment.amount, payment.currency, payment.capture_failed) == (1000, "eur", True)
    reversals = [(reversal.kind, reversal.status) for reversal in payment.reversals]
    # The later stages' examples name only the dispute, which leads to its payment.
    assert reversals == [("refund", "failed"), ("dispute", "lost")]
    assert handler_of(shop).read_payment("QFQTPCQ8HXSKGK82").reversals == ()
