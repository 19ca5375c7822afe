"""The OpenAPI document, its documentation page, and fuzzing based on it."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from io import StringIO
from typing import Any

import pytest
import requests
from django.core.management import call_command
from django.test import Client
from drf_spectacular.generators import SchemaGenerator
from hypothesis import HealthCheck, Phase, given
from hypothesis import settings as fuzzing

from orders.accounting.shipping_holds import Code
from orders.errors import ERROR_TYPES, PROBLEM_TYPE
from orders.models import ConfirmationIntent
from orders.sandbox.client import SandboxControl
from tests.orders.api.rest.test_roles import OPEN_TO_ALL, all_routes
from tests.protocols.described import validate
from tests.support.database.threads import at_once
from tests.support.runner import proof
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import BASKET, TEE, Shop
from tests.support.spending.mandates import new_mandate

pytestmark = pytest.mark.slow

FROM_PROVIDERS = {"receiveProviderEvent", "decideCardAuthorization"}
MUG = {"sku": "MUG", "quantity": 1}


def document() -> dict[str, Any]:
    """Return the document as it is served."""
    response = Client().get("/openapi.json")
    assert response.status_code == 200
    assert "json" in response["Content-Type"]
    spec: dict[str, Any] = json.loads(response.content)
    return spec


def _bodies() -> Iterator[tuple[str, str, dict[str, Any]]]:
    """Yield the operation name, media type and definition of each request and response body.

    Providers' requests, whose format is theirs, and the evidence archive are left out.
    """
    spec = document()
    for path in [*spec["paths"].values(), *spec["webhooks"].values()]:
        for operation in path.values():
            name = operation.get("operationId", operation["summary"])
            request = operation.get("requestBody", {}) if name not in FROM_PROVIDERS else {}
            for response in [request, *operation["responses"].values()]:
                for media_type, body in response.get("content", {}).items():
                    if media_type != "application/zip":
                        yield name, media_type, body


class TestTheDocument:
    @pytest.mark.extended
    def test_is_valid_openapi_3_1(self) -> None:
        from openapi_spec_validator import OpenAPIV31SpecValidator  # slow to import

        spec = document()

        assert spec["openapi"].startswith("3.1.")
        assert [error.message for error in OpenAPIV31SpecValidator(spec).iter_errors()] == []

    def test_has_a_schema_and_an_example_for_every_body(self) -> None:
        bodies = [*_bodies()]

        for name, media_type, body in bodies:
            is_empty_object = body["schema"].get("additionalProperties") is False
            assert is_empty_object or body["schema"].keys() & {"$ref", "anyOf", "properties"}, name
            assert "example" in body or body["examples"], name
            assert media_type in {"application/json", PROBLEM_TYPE}, name
        assert len(bodies) > 250

    def test_has_examples_that_match_their_schemas(self) -> None:
        examples = document()["components"]["examples"]

        for name, _, body in _bodies():
            values = [body["example"]] if "example" in body else []
            for code, example in body.get("examples", {}).items():
                values.append(examples[code]["value"] if "$ref" in example else example["value"])
            for value in values:
                validate(value, body["schema"], name=name)

    def test_constrains_the_idempotency_key(self) -> None:
        complete = document()["paths"]["/checkout/{checkout_id}/complete"]["post"]
        [key] = [
            parameter
            for parameter in complete["parameters"]
            if parameter["name"] == "Idempotency-Key"
        ]
        schema = key["schema"]

        for value in ("k", "order-1/payment-1", "x" * 255):
            validate(value, schema, name="the key")
        for value in ("", "two words", "é", "sarvex:mine", "x" * 256):
            with pytest.raises(AssertionError):
                validate(value, schema, name="the key")

    @pytest.mark.parametrize(
        ("name", "valid", "invalid"),
        [
            ("PaymentInput", {"handler": "saved"}, {"handler": "stripe"}),
            ("CheckoutInput", BASKET, BASKET | {"line_items": []}),
            (
                "CheckoutInput",
                BASKET | {"line_items": [TEE] * 500},
                BASKET | {"line_items": [TEE] * 501},
            ),
            ("StoreCheckoutInput", {"line_items": [MUG] * 100}, {"line_items": [MUG] * 101}),
            ("RefundInput", {"fees": [0]}, {"fees": []}),
            (
                "CheckoutInput",
                BASKET,
                BASKET | {"metadata": dict.fromkeys(map(str, range(51)), "")},
            ),
        ],
    )
    def test_has_the_limits_of_the_api(self, name, valid, invalid) -> None:
        schema = {"$ref": f"#/components/schemas/{name}"}

        validate(valid, schema, name=name)
        with pytest.raises(AssertionError):
            validate(invalid, schema, name=name)

    def test_states_defaults_in_words_so_that_their_fields_stay_optional(self) -> None:
        schemas = document()["components"]["schemas"]
        fields = [
            field for each in schemas.values() for field in each.get("properties", {}).values()
        ]

        assert [field for field in fields if "default" in field] == []
        assert (
            schemas["CardInput"]["properties"]["handler"]["description"] == 'Defaults to "stripe".'
        )

    def test_describes_every_route(self) -> None:
        described = {re.sub(r"\{[^}]*\}", "{}", path) for path in document()["paths"]}
        signed = {route for route in OPEN_TO_ALL if route.startswith("handlers/")}

        routes = (all_routes() - OPEN_TO_ALL) | signed

        missing = {f"/{re.sub('<[^>]*>', '{}', pattern)}" for pattern in routes} - described
        assert missing == set()

    def test_lists_the_common_errors_of_every_route(self) -> None:
        routes = [route for path in document()["paths"].values() for route in path.values()]

        for operation in routes:
            expected = {"400", "404", "405", "500", "503"}
            if operation.get("security"):
                expected |= {"401", "403"}
            if "requestBody" in operation:
                expected |= {"413"}
            assert expected <= set(operation["responses"]), operation["operationId"]

    def test_marks_only_the_bodies_that_may_be_omitted_as_optional(self):
        optional = {
            operation["operationId"]
            for path in document()["paths"].values()
            for operation in path.values()
            if "requestBody" in operation and not operation["requestBody"]["required"]
        }

        assert optional == {
            *("confirmOrder", "captureOrder", "voidOrder", "shipOrder"),
            *("suspendMandate", "resumeMandate", "revokeMandate", "createOnboardingLink"),
            *("freezeCard", "unfreezeCard", "closeCard"),
        }

    def test_is_generated_without_warnings(self) -> None:
        call_command("spectacular", "--fail-on-warn", "--format=openapi-json", stdout=StringIO())

    def test_tells_language_models_to_reuse_the_key(self) -> None:
        complete = document()["paths"]["/checkout/{checkout_id}/complete"]["post"]

        key = next(
            parameter
            for parameter in complete["parameters"]
            if parameter["name"] == "Idempotency-Key"
        )
        assert key["in"] == "header"
        assert key["required"] is True
        assert "Reuse the SAME value on every retry" in key["description"]
        assert "Use a new value only for a new\npurchase" in key["description"]
        for status in ("200", "202", "402", "409", "503"):
            assert complete["responses"][status]["description"]
        assert "NOT a failure" in complete["description"]

    def test_mentions_only_existing_error_codes(self) -> None:
        codes = set(re.findall(r"`([a-z]+(?:_[a-z]+)+)`", json.dumps(document())))
        fields = {"decline_code", "order_id", "next_cursor", "unit_amount", "amount_refundable"}
        fields |= {"waiting_for", "next_action", "google_pay", "apple_pay", "line_items"}
        fields |= {"approval_url", "buyer_url", "onboarding_url", "beneficiary_id", "max_per_day"}
        fields |= {"amount_total", "quantity_returned", "updated_after", "updated_at"}
        fields |= {"repeat_of", "deduct_unassigned", *Code, *ConfirmationIntent.Action.values}

        assert codes - set(ERROR_TYPES) - fields == set()

    def test_is_built_once_for_concurrent_requests(self, monkeypatch: pytest.MonkeyPatch) -> None:
        builds, build = [], SchemaGenerator.get_schema

        def counted(self: SchemaGenerator, *args: Any, **kwargs: Any) -> Any:
            builds.append(self)
            return build(self, *args, **kwargs)  # type: ignore[no-untyped-call]

        monkeypatch.setattr(SchemaGenerator, "get_schema", counted)
        documents = at_once(*[document] * 4)

        assert documents == [document()] * 4
        assert len(builds) <= 1  # zero if an earlier test has cached it


class TestTheDocs:
    def test_load_no_external_resources(self, web: str) -> None:
        page = requests.get(f"{web}/docs", timeout=TEST_TIMEOUT)
        assert page.status_code == 200
        assert page.headers["Content-Type"].startswith("text/html")
        needed = re.findall(r"""(?:src|href)=["']([^"']+)""", page.text)
        assert needed
        script = requests.get(f"{web}/docs?script=", timeout=TEST_TIMEOUT).text
        assert "openapi.json" in script
        for url in needed:
            assert url.startswith(("/", "#", "data:")), url
            assert not url.startswith("//"), url
            loaded = requests.get(web + url.replace("&amp;", "&"), timeout=TEST_TIMEOUT)
            assert loaded.status_code == 200, url
        for text in (page.text, script):
            assert not re.search(r"https?://(?!127\.0\.0\.1)", text)


@pytest.fixture
def shop(acme: Shop, web: str, stripe: SandboxControl) -> Shop:
    """Return a merchant whose requests go over HTTP."""
    return acme.at(web)


class TestAFuzzer:
    def test_finds_no_server_error(self, shop: Shop) -> None:
        import schemathesis  # slow to import, and only this system test needs it

        known = {
            "merchant_id": shop.id,
            "checkout_id": shop.checkout(),
            "order_id": "0" * 24,
            "operation_id": "op_" + "0" * 32,
            "handler": "stripe",
            "mandate_id": new_mandate(shop),
            "card_id": "crd_" + "0" * 32,
            "beneficiary_id": "ben_" + "0" * 32,
        }
        schema: Any = schemathesis.openapi.from_dict(document())
        operations = [item.ok() for item in schema.get_all_operations()]
        for operation in operations:
            assert fuzz(operation, shop, known) > 0

        assert len(operations) == sum(len(item) for item in document()["paths"].values())


def fuzz(operation: Any, shop: Shop, known: dict[str, str]) -> int:
    """Send generated requests to an operation, and return the number of responses."""
    count = 0

    @fuzzing(
        max_examples=proof.times(quick=4, full=40),
        deadline=None,
        database=None,
        derandomize=True,
        phases=[Phase.generate],
        suppress_health_check=list(HealthCheck),
    )
    @given(case=operation.as_strategy())
    def send(case: Any) -> None:
        nonlocal count
        case.path_parameters = {
            name: known.get(name, value) for name, value in (case.path_parameters or {}).items()
        }
        response = case.call(
            base_url=shop.url,
            headers={"Authorization": f"Bearer {shop.keys['merchant']}"},
            timeout=TEST_TIMEOUT,
        )
        assert response.status_code < 500, (operation.label, response.content)
        assert str(response.status_code) in operation.definition.raw["responses"], operation.label
        if response.status_code >= 400:
            assert response.headers["content-type"] == ["application/problem+json"]
        count += 1

    send()
    return count
