"""Validation of request fields: unknown names, wrong types and size limits."""

from __future__ import annotations

from typing import Any

import pytest

from orders.sandbox.client import SandboxControl
from tests.orders.api.problems import PAY, assert_no_effect, complete_raw, create, problem
from tests.orders.api.raw_fields import INVALID_AMOUNTS, with_field
from tests.support.shops.shop import BASKET, TEE, Shop, new_key

pytestmark = pytest.mark.slow


class TestUnknownField:
    @pytest.mark.parametrize(
        "path",
        [
            "amount",
            "amount_total",
            "id",
            "merchant_id",
            "Currency",
            "line_items.0.price",
            "line_items.0.amount",
            "buyer.e_mail",
            "buyer.address",
            "shipping_address.zip",
            "non_field_errors",
        ],
    )
    def test_is_rejected_on_creation(self, shared_shop: Shop, path: str) -> None:
        address = {"line1": "1 Road", "country": "GB"}
        body = {**BASKET, "buyer": {}, "shipping_address": address}
        field = path.replace("non_field_errors", "body")

        response = create(shared_shop, raw=with_field(body, path, "1"))

        assert problem(response, "invalid_request")["errors"] == {field: ["Unknown field."]}

    @pytest.mark.parametrize(
        "path",
        [
            "amount",
            "expected_amount",
            "idempotency_key",
            "payment.amount",
            "payment.Token",
            "buyer.mail",
        ],
    )
    def test_is_rejected_on_completion(self, shared_shop: Shop, path: str) -> None:
        body = {**PAY, "buyer": {}}

        response = complete_raw(
            shared_shop, shared_shop.checkout(), raw=with_field(body, path, "1")
        )

        assert problem(response, "invalid_request")["errors"] == {path: ["Unknown field."]}

    def test_is_rejected_by_a_route_without_fields(self, shared_shop: Shop) -> None:
        checkout = shared_shop.checkout()

        response = shared_shop.call("POST", f"/checkout/{checkout}/cancel", {"reason": "none"})

        assert problem(response, "invalid_request")["errors"] == {"reason": ["Unknown field."]}
        assert shared_shop.call("GET", f"/checkout/{checkout}").json()["status"] == "open"


class TestMetadata:
    @pytest.mark.parametrize(
        "value",
        [
            None,
            [],
            "text",
            {"a": 1},
            {"a": None},
            {"a": True},
            {"a": {}},
            {"": "empty"},
            {"n" * 41: "v"},
            {"n": "v" * 501},
            {str(number): "" for number in range(51)},
        ],
    )
    def test_beyond_its_limits_is_refused(self, shared_shop: Shop, value: Any) -> None:
        response = create(shared_shop, {**BASKET, "metadata": value})

        assert problem(response, "invalid_request")["errors"].keys() == {"metadata"}

    def test_within_its_limits_is_kept(self, shared_shop: Shop) -> None:
        metadata = {f"{number:🐶>40}": "v" * 500 for number in range(50)}

        assert create(shared_shop, {**BASKET, "metadata": metadata}).json()["metadata"] == metadata


class TestATimeToLive:
    def test_is_from_a_second_to_thirty_days(self, shared_shop: Shop) -> None:
        for text in [*INVALID_AMOUNTS, "0", str(30 * 86_400 + 1)]:
            response = create(shared_shop, raw=with_field(BASKET, "expires_in", text))
            assert "expires_in" in problem(response, "invalid_request")["errors"], text
        for seconds in (1, 30 * 86_400):
            assert create(shared_shop, {**BASKET, "expires_in": seconds}).status == 201


INVALID_FIELDS: list[tuple[str, str]] = [
    ("line_items", "[]"),
    ("line_items", "{}"),
    ("line_items", "null"),
    ("line_items", "'TEE-M'"),
    ("line_items", "[1]"),
    ("line_items", "[null]"),
    ("line_items.0.sku", "1"),
    ("line_items.0.name", "'" + "n" * 201 + "'"),
    ("buyer", "null"),
    ("buyer", "'b@example.com'"),
    ("buyer.email", "'nobody'"),
    ("buyer.email", "'a@b.com\\nBcc: c@d.com'"),
    ("buyer.email", "'" + "a" * 250 + "@b.com'"),
    ("buyer.email", "7"),
    ("buyer.name", "7"),
    ("buyer.name", "'" + "n" * 201 + "'"),
    ("buyer.phone", "12345"),
    ("shipping_address", "'1 Road'"),
    ("shipping_address.line1", "null"),
    ("shipping_address.country", "'Congo'"),
    ("shipping_address.country", "null"),
    ("shipping_address.country", "'U\\n'"),
    ("shipping_address.city", "1"),
    ("capture", "'later'"),
    ("capture", "null"),
    ("capture", "['automatic']"),
    ("capture", "true"),
]


ERROR_MESSAGES = [
    ("line_items.0.quantity", "'2'", "Must be an integer."),
    ("line_items.0.quantity", "0", "Must be 1 or more."),
    ("line_items.0.unit_amount", "15.00", "minor unit: 1500 is 15.00 USD."),
    ("line_items", "{}", "Must be a list."),
    ("line_items", "[]", "Must not be empty."),
    ("expires_in", "'1 day'", "Must be an integer, in seconds."),
    ("capture", "'later'", "Must be one of: automatic, manual."),
    ("currency", "'dollar'", "Must be a lower-case ISO 4217 code, such as usd."),
    ("buyer.email", "'nobody'", "Must be an email address, such as ada@example.com."),
    ("buyer.name", "'" + "n" * 201 + "'", "Must be at most 200 characters."),
]


class TestInvalidField:
    @pytest.mark.parametrize(("path", "text", "message"), ERROR_MESSAGES)
    def test_error_states_the_requirement(
        self, shared_shop: Shop, path: str, text: str, message: str
    ) -> None:
        response = create(shared_shop, raw=with_field({**BASKET, "line_items": [TEE]}, path, text))

        error = problem(response, "invalid_request")
        [[reason]] = error["errors"].values()
        assert reason.endswith(message)
        assert error["detail"].startswith(f"{path}: ")

    @pytest.mark.parametrize(("path", "text"), INVALID_FIELDS)
    def test_error_names_the_field(self, shared_shop: Shop, path: str, text: str) -> None:
        body = {**BASKET, "line_items": [TEE]}
        if path.startswith("shipping_address."):
            body["shipping_address"] = {"line1": "1 Road", "country": "GB"}

        response = create(shared_shop, raw=with_field(body, path, text))

        errors = problem(response, "invalid_request")["errors"]
        assert any(name.startswith(path) for name in errors), errors

    def test_in_a_payment_is_named_and_has_no_effect(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        wrong = [
            ("payment", "null"),
            ("payment", "'stripe'"),
            ("payment", "[]"),
            ("payment.handler", "'cash'"),
            ("payment.handler", "'Stripe'"),
            ("payment.handler", "null"),
            ("payment.handler", "1"),
            ("payment.token", "''"),
            ("payment.token", "null"),
            ("payment.token", "1"),
            ("payment.token", "'pm card'"),
            ("payment.token", "'pm\\n'"),
            ("payment.token", "'" + "p" * 256 + "'"),
            ("buyer.email", "'nobody'"),
            ("buyer", "null"),
        ]
        for path, text in wrong:
            response = complete_raw(acme, checkout, key, raw=with_field(PAY, path, text))
            assert path in problem(response, "invalid_request")["errors"], (path, text)

        assert_no_effect(acme, stripe, checkout, key)
