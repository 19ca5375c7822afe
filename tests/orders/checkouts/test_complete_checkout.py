"""Completing a checkout makes one charge and one order, and retries replay the response."""

from __future__ import annotations

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from idempotency.redis_client import redis_client
from orders.sandbox.client import SandboxControl
from tests.orders.api.payments import charges
from tests.support.shops.shop import Shop, new_key, open_shop


class TestCompleteCheckout:
    def test_charges_once_and_makes_the_order(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()

        response = acme.complete(checkout, key)

        order = response.json()
        assert response.status == 200
        assert order["status"] == "confirmed"
        assert order["payment"]["status"] == "captured"
        assert (order["amount_total"], order["amount_captured"]) == (3500, 3500)
        assert order["idempotency_key"] == key
        assert response.headers["Idempotency-Key"] == key
        assert "Idempotency-Expires" in response.headers
        assert "Idempotent-Replayed" not in response.headers
        assert stripe.summary(acme.account).amount_captured == 3500
        assert acme.get(f"{{m}}/orders/{order['order_id']}").json() == order

    def test_replays_the_response_without_charging_again(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()

        first = acme.complete(checkout, key)
        again = acme.complete(checkout, key)

        assert again.content == first.content
        assert again.replayed
        assert len(stripe.requests(account=acme.account)) == 1

    def test_replays_the_response_regardless_of_the_cache(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        first = acme.complete(checkout, key)

        redis_client().flushdb()
        again = acme.complete(checkout, key)

        assert again.content == first.content
        assert again.replayed
        assert charges(stripe, acme) == 1

    def test_ignores_field_order_and_whitespace_in_a_retry(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        path = f"/checkout/{checkout}/complete"
        first = acme.call(
            "POST",
            path,
            key=key,
            raw=b'{"payment":{"handler":"stripe","token":"pm_card_visa"},"expected_amount_total":3500}',
        )
        again = acme.call(
            "POST",
            path + "/",
            key=f'"{key}"',
            raw=b'{ "expected_amount_total": 3500,\n "payment":'
            b' {"token":"pm_card_v\\u0069sa", "handler":"stripe"} }',
        )
        assert (first.status, again.status) == (200, 200)
        assert again.replayed
        assert charges(stripe, acme) == 1

    @pytest.mark.parametrize("metadata", [{}, {"merchant_order_id": "1001"}])
    @pytest.mark.usefixtures("no_cache_expiry")
    def test_costs_one_read_two_commits_and_one_call(self, acme, stripe, metadata):
        acme.complete(acme.checkout(), new_key())  # the provider's time is known from here on
        checkout = acme.checkout(metadata=metadata)
        before = len(stripe.requests(account=acme.account))

        with CaptureQueriesContext(connection) as captured:
            assert acme.complete(checkout, new_key()).status == 200

        # Without BEGIN, each write commits by itself.
        statements = [query["sql"] for query in captured]
        assert [sql.split()[0] for sql in statements] == ["SELECT", "WITH", "WITH"]
        assert len(stripe.requests(account=acme.account)) == before + 1

    @pytest.mark.usefixtures("no_cache_expiry")
    def test_replays_without_sql_from_the_cache_and_with_three_statements_without(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        acme.complete(checkout, key)

        with CaptureQueriesContext(connection) as warm:
            assert acme.complete(checkout, key).replayed
        redis_client().flushdb()
        with CaptureQueriesContext(connection) as cold:
            assert acme.complete(checkout, key).replayed

        assert warm.captured_queries == []
        keywords = [query["sql"].split()[0] for query in cold.captured_queries]
        assert len(keywords) <= 3
        assert not {"INSERT", "UPDATE"} & set(keywords)

    def test_only_authorises_with_manual_capture(self, acme: Shop, stripe: SandboxControl) -> None:
        order = acme.complete(acme.checkout(capture="manual"), new_key()).json()

        assert (order["status"], order["payment"]["status"]) == ("created", "authorized")
        assert order["amount_captured"] == 0
        assert stripe.summary(acme.account).amount_captured == 0

    def test_does_not_confirm_if_the_merchant_confirms_manually(
        self, stripe: SandboxControl
    ) -> None:
        shop = open_shop("byhand", confirm="manual")

        order = shop.complete(shop.checkout(), new_key()).json()

        assert (order["status"], order["payment"]["status"]) == ("created", "captured")

    def test_rejects_an_unexpected_amount(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()

        response = acme.complete(checkout, key, expected_amount_total=3400)

        assert (response.status, response.json()["code"]) == (409, "amount_changed")
        assert "total is 35.00 USD, not 34.00 USD" in response.json()["detail"]
        assert acme.complete(checkout, key, expected_amount_total=3501).status == 409
        assert charges(stripe, acme) == 0
        assert acme.complete(checkout, key, expected_amount_total=3500).status == 200

    def test_needs_a_key_unless_the_merchant_made_it_optional(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        keyless_shop = open_shop("easy", idempotency="optional")
        checkout = keyless_shop.checkout()

        rejected = acme.complete(acme.checkout(), None)
        first, again = keyless_shop.complete(checkout, None), keyless_shop.complete(checkout, None)

        assert (rejected.status, rejected.json()["code"]) == (400, "idempotency_key_missing")
        assert first.json()["idempotency_key"] == f"sarvex:checkout:{checkout}:1"
        assert again.content == first.content
        assert charges(stripe, keyless_shop) == 1


class TestOrderAuditLog:
    def test_records_the_charge_and_the_confirmation(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        headers = {
            "Request-Id": "agent-42",
            "traceparent": "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
        }
        response = acme.complete(acme.checkout(), new_key(), headers=headers)
        order = response.json()

        create, confirm = acme.mutations(order_id=order["order_id"])

        assert response.headers["Request-Id"] == "agent-42"
        assert (create["mutation_type"], create["local_status"]) == ("create", "succeeded")
        assert create["actor"] == "agent:default"
        assert create["handler_response"]["id"] == order["payment"]["reference"]
        assert (create["request_id"], create["traceparent"]) == tuple(headers.values())
        assert create["completed_at"] >= create["attempted_at"]
        assert confirm["mutation_type"] == "transition"
        assert (confirm["from_status"], confirm["to_status"]) == ("created", "confirmed")
        assert {
            condition["name"]: condition["passed"] for condition in confirm["preconditions"]
        } == {
            "status": True,
            "captured": True,
            "stock": True,
        }
