"""Validation of amounts, quantities, totals and currencies."""

from __future__ import annotations

from typing import Any

import pytest

from orders.sandbox.client import SandboxControl
from tests.orders.api.problems import PAY, assert_no_effect, create, problem
from tests.orders.api.raw_fields import INVALID_AMOUNTS, with_field
from tests.support.shops.shop import BASKET, Shop, new_key

pytestmark = pytest.mark.slow

AMOUNTS = ["shipping_amount", "tax_amount", "discount_amount"]


class TestAnAmount:
    @pytest.mark.parametrize("field", [*AMOUNTS, "line_items.0.unit_amount"])
    def test_is_an_integer_of_at_most_twelve_digits(self, shared_shop: Shop, field: str) -> None:
        for text in INVALID_AMOUNTS:
            response = create(shared_shop, raw=with_field(BASKET, field, text))
            assert field in problem(response, "invalid_request")["errors"], text

    def test_accepts_zero_and_negative_zero(self, shared_shop: Shop) -> None:
        for field in AMOUNTS:
            for text in ("0", "-0"):
                response = create(shared_shop, raw=with_field(BASKET, field, text))
                assert response.status == 201
                assert response.json()[field] == 0

    def test_expected_total_must_be_an_integer(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()
        path = f"/checkout/{checkout}/complete"
        for text in INVALID_AMOUNTS:
            raw = with_field(PAY, "expected_amount_total", text)
            response = acme.call("POST", path, key=key, raw=raw)
            assert "expected_amount_total" in problem(response, "invalid_request")["errors"], text

        assert_no_effect(acme, stripe, checkout, key)

    def test_invalid_value_leaves_the_key_unused(self, acme: Shop, stripe: SandboxControl) -> None:
        key = new_key()
        rejected = create(acme, raw=with_field(BASKET, "tax_amount", "-1"), key=key)

        response = create(acme, BASKET, key=key)

        problem(rejected, "invalid_request")
        assert (response.status, response.replayed) == (201, False)


class TestAQuantity:
    def test_is_a_positive_integer(self, shared_shop: Shop) -> None:
        for text in [*INVALID_AMOUNTS, "0", "-0", "1000001"]:
            response = create(shared_shop, raw=with_field(BASKET, "line_items.0.quantity", text))
            errors = problem(response, "invalid_request")["errors"]
            assert "line_items.0.quantity" in errors, text

    def test_is_required_like_the_price(self, shared_shop: Shop) -> None:
        response = create(shared_shop, {"currency": "usd", "line_items": [{"sku": "x"}]})

        errors = problem(response, "invalid_request")["errors"]
        assert errors.keys() == {"line_items.0.quantity", "line_items.0.unit_amount"}


class TestATotal:
    @pytest.mark.parametrize(
        ("change", "total"),
        [
            ({"discount_amount": 3501}, -1),
            ({"shipping_amount": 999_999_997_000}, 1_000_000_000_000),
            ({"line_items": [{"quantity": 1_000_000, "unit_amount": 99_999_999}] * 500}, None),
        ],
    )
    def test_out_of_range_is_refused(
        self, shared_shop: Shop, change: dict[str, Any], total: int | None
    ) -> None:
        error = problem(create(shared_shop, {**BASKET, **change}), "invalid_request")

        assert "amount_total" in error["errors"]
        if total is not None:
            assert f"total is {total}." in error["detail"]

    def test_maximum_is_charged_exactly(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout = acme.checkout(shipping_amount=999_999_996_999)

        order = acme.complete(checkout, new_key(), expected_amount_total=999_999_999_999).json()

        assert order["amount_captured"] == 999_999_999_999
        assert stripe.summary(acme.account).amount_captured == 999_999_999_999

    @pytest.mark.parametrize(
        ("currency", "minimum"),
        [("usd", 1), ("gbp", 1), ("jpy", 1), ("kwd", 10), ("isk", 100), ("xof", 1)],
    )
    def test_may_be_one_step_of_the_currency(
        self, shared_shop: Shop, currency: str, minimum: int
    ) -> None:
        exact = {**BASKET, "currency": currency, "discount_amount": 3500 - minimum}
        below = {**exact, "discount_amount": 3501 - minimum if minimum > 1 else 3501}

        assert create(shared_shop, exact).json()["amount_total"] == minimum
        assert "amount_total" in problem(create(shared_shop, below), "invalid_request")["errors"]

    @pytest.mark.parametrize(
        ("currency", "total", "step"),
        [
            ("kwd", 12345, "0.010 KWD"),
            ("bhd", 1_001, "0.010 BHD"),
            ("isk", 3_550, "1 ISK"),
            ("ugx", 99_999_999, "1 UGX"),
        ],
    )
    def test_must_be_a_multiple_of_the_card_increment(
        self, shared_shop: Shop, currency: str, total: int, step: str
    ) -> None:
        basket = {"currency": currency, "line_items": [{"quantity": 1, "unit_amount": total}]}
        response = create(shared_shop, basket)

        [message] = problem(response, "invalid_request")["errors"]["amount_total"]
        assert message.startswith(f"Must be a multiple of {step} for card payments, not ")

    @pytest.mark.parametrize(
        ("currency", "total"), [("jpy", 9_899), ("kwd", 12_340), ("isk", 3_500), ("mga", 51)]
    )
    def test_reaches_the_provider_unchanged(
        self, acme: Shop, stripe: SandboxControl, currency: str, total: int
    ) -> None:
        items = [{"quantity": 1, "unit_amount": total}]
        checkout = acme.checkout(currency=currency, line_items=items, shipping_amount=0)

        order = acme.complete(checkout, new_key()).json()

        assert (order["currency"], order["amount_captured"]) == (currency, total)
        assert stripe.summary(acme.account).amount_charged == total

    def test_is_the_sum_of_its_components(self, shared_shop: Shop) -> None:
        items = [{"quantity": 3, "unit_amount": 1999}, {"quantity": 1, "unit_amount": 0}]
        document = create(
            shared_shop,
            {
                "currency": "jpy",
                "line_items": items,
                "shipping_amount": 1,
                "tax_amount": 20,
                "discount_amount": 300,
            },
        ).json()

        assert (document["amount_subtotal"], document["amount_total"]) == (5997, 5718)


class TestACurrency:
    @pytest.mark.parametrize(
        "text",
        ["USD", "Usd", "us", "usdd", "zzz", "xau", "xxx", "xts", "", " usd", "usd ", "u$d", "₿"],
    )
    def test_invalid_code_is_rejected(self, shared_shop: Shop, text: str) -> None:
        response = create(shared_shop, {**BASKET, "currency": text})

        assert problem(response, "invalid_request")["errors"].keys() == {"currency"}

    @pytest.mark.parametrize("text", ["usd", "eur", "jpy", "kwd", "isk", "ugx"])
    def test_valid_code_is_stored(self, shared_shop: Shop, text: str) -> None:
        assert create(shared_shop, {**BASKET, "currency": text}).json()["currency"] == text

    def test_must_be_a_string(self, shared_shop: Shop) -> None:
        values: list[Any] = [None, 840, ["usd"], {}, True]
        for value in values:
            response = create(shared_shop, {**BASKET, "currency": value})
            assert problem(response, "invalid_request")["errors"].keys() == {"currency"}
