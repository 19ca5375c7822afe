"""Creating, reading and canceling checkouts."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

import pytest
import time_machine
from django.conf import settings

from orders.api import capacity
from orders.api.capacity import SlotPool
from orders.sandbox.client import SandboxControl
from tests.orders.api.problems import create, problem
from tests.support.database.threads import Threads, at_once
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import BASKET, Reply, Shop, new_key

pytestmark = pytest.mark.slow


def cancel(shop: Shop, checkout: str, key: str | None = None, *, role: str = "agent") -> Reply:
    return shop.call("POST", f"/checkout/{checkout}/cancel", key=key, role=role)


class TestCreateCheckout:
    @pytest.mark.fast
    def test_returns_the_session_and_its_location(self, acme: Shop) -> None:
        body = {
            **BASKET,
            "tax_amount": 10,
            "discount_amount": 20,
            "buyer": {"email": "b@example.com", "name": "B", "phone": "+1 555"},
            "shipping_address": {"line1": "1 Road", "line2": "", "city": "X", "country": "GB"},
            "capture": "manual",
            "expires_in": 60,
            "metadata": {"task": "7"},
        }
        response = create(acme, body)

        session = response.json()
        assert response.status == 201
        assert response.headers["Location"] == f"/checkout/{session['id']}"
        assert "Idempotency-Key" not in response.headers
        assert "Idempotency-Expires" not in response.headers
        for name, value in body.items():
            if name != "expires_in":
                assert session[name] == value
        assert (session["amount_subtotal"], session["amount_total"]) == (3000, 3490)
        assert (session["status"], session["merchant_id"]) == ("open", acme.id)
        assert (session["order_id"], session["operation"]) == (None, None)
        created, expires = map(_parse_time, (session["created_at"], session["expires_at"]))
        assert expires - created == timedelta(seconds=60)
        read = acme.get(response.headers["Location"], role="agent")
        assert read.json() == session | {"buyer_url": read.json()["buyer_url"]}  # one per actor

    def test_replays_the_response_under_the_same_key(self, acme: Shop) -> None:
        key = new_key()

        first, again = create(acme, BASKET, key=key), create(acme, BASKET, key=key)
        other = create(acme, {**BASKET, "currency": "eur"}, key=key)

        assert (first.status, again.status) == (201, 201)
        assert not first.replayed
        assert again.replayed
        assert again.content == first.content
        for name in ("Location", "Content-Type", "Idempotency-Key", "Idempotency-Expires"):
            assert again.headers[name] == first.headers[name]
        assert again.headers["Request-Id"] != first.headers["Request-Id"]
        problem(other, "idempotency_key_reused")
        assert len(acme.mutations(idempotency_key=key)) == 1

    def test_makes_another_session_each_time_without_a_key(self, acme: Shop) -> None:
        assert acme.checkout() != acme.checkout()

    def test_creates_one_session_for_concurrent_duplicates(self, acme: Shop, web: str) -> None:
        key, shop = new_key(), acme.at(web)

        responses = at_once(*[lambda: create(shop, BASKET, key=key)] * 20)

        assert {response.status for response in responses} == {201}
        assert len({response.content for response in responses}) == 1
        assert sum(not response.replayed for response in responses) == 1

    def test_shares_no_key_with_completing(self, acme: Shop, stripe: SandboxControl) -> None:
        key = new_key()
        checkout = create(acme, BASKET, key=key).json()["id"]

        response = acme.complete(checkout, key, role="merchant")

        problem(response, "idempotency_key_reused")
        assert stripe.requests(account=acme.account) == []


class TestCancelCheckout:
    @pytest.mark.fast
    def test_closes_the_session_permanently(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout = acme.checkout()

        first, again = cancel(acme, checkout), cancel(acme, checkout, role="merchant")

        assert (first.status, again.status) == (200, 200)
        assert first.json()["status"] == again.json()["status"] == "canceled"
        problem(acme.complete(checkout, new_key()), "checkout_canceled")
        mutation_types = [entry["mutation_type"] for entry in acme.mutations()]
        assert mutation_types.count("cancel_checkout") == 1
        assert stripe.requests(account=acme.account) == []

    def test_replays_the_response_under_the_same_key(self, acme: Shop) -> None:
        checkout, key = acme.checkout(), new_key()

        first, again = cancel(acme, checkout, key), cancel(acme, checkout, key)
        elsewhere = cancel(acme, acme.checkout(), key)

        assert (first.replayed, again.replayed) == (False, True)
        assert again.content == first.content
        assert again.headers["Idempotency-Key"] == key
        problem(elsewhere, "idempotency_key_reused")

    def test_binds_no_key_when_it_changes_nothing(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id, cancelled, key = acme.bought(), acme.checkout(), new_key("refund")
        cancel(acme, cancelled)

        no_op = cancel(acme, cancelled, key)
        path = f"{{m}}/idempotency-keys/{key}"

        assert (no_op.status, no_op.json()["status"]) == (200, "canceled")
        assert "Idempotency-Expires" not in no_op.headers
        assert acme.get(path).status == 404
        assert acme.order_action(order_id, "refund", key=key).status == 200
        outcomes = [request["outcome"] for request in acme.get(path).json()["arrivals"]]
        assert outcomes == ["changed_nothing", "fresh"]

    @pytest.mark.fast
    def test_reveals_who_used_a_key_only_to_the_merchant(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, checkout, key = acme.bought(), acme.checkout(), new_key()
        cancel(acme, checkout, key)

        rejected = acme.order_action(order_id, "refund", key=key)
        other = acme.another_key("agent", "other")
        to_an_agent = acme.complete(acme.checkout(), key, token=other)

        detail = problem(rejected, "idempotency_key_reused")["detail"]
        assert f"cancel_checkout for {checkout}, by agent:default" in detail
        detail = problem(to_an_agent, "idempotency_key_reused")["detail"]
        assert checkout not in detail
        assert "agent:default" not in detail

    def test_is_refused_once_there_is_an_order(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()
        order = acme.complete(checkout, new_key()).json()["order_id"]

        response = cancel(acme, checkout, key)

        assert problem(response, "checkout_already_completed")["order_id"] == order
        rejected = acme.mutations(idempotency_key=key)
        assert [(entry["mutation_type"], entry["local_status"]) for entry in rejected] == [
            ("cancel_checkout", "refused")
        ]
        assert cancel(acme, acme.checkout(), key).status == 200

    def test_is_refused_while_the_charge_is_in_progress(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, gate = acme.checkout(), new_key("gate")
        stripe.gate(gate, account=acme.account, method="POST")
        with Threads(1) as pool:
            completing = pool.submit(acme.complete, checkout, new_key())
            try:
                assert stripe.waiting_at(gate, at_least=1) == 1
                response = cancel(acme, checkout)
                session = acme.get(f"/checkout/{checkout}").json()
            finally:
                stripe.open_gate(gate)
            paid = completing.result(TEST_TIMEOUT)

        error = problem(response, "checkout_in_progress")
        assert error["operation"]["status"] == "submitting"
        assert (session["status"], session["operation"]["id"]) == (
            "completing",
            error["operation"]["id"],
        )
        assert paid.status == 200

    def test_is_refused_while_the_outcome_is_unknown(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout = acme.checkout()
        acme.complete(checkout, new_key(), "pm_sandbox_drop_after")

        problem(cancel(acme, checkout), "checkout_in_progress")

    def test_is_refused_when_the_session_has_expired(self, acme: Shop) -> None:
        checkout = acme.checkout(expires_in=1)

        with time_machine.travel(datetime.now(UTC) + timedelta(seconds=2)):
            problem(cancel(acme, checkout), "checkout_expired")

    def test_is_possible_after_a_decline(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout = acme.checkout()
        acme.complete(checkout, new_key(), "pm_card_visa_chargeDeclined")

        assert cancel(acme, checkout).json()["status"] == "canceled"


class TestReadCheckout:
    def test_includes_the_order_or_operation_once_it_exists(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        done, unknown = acme.checkout(), acme.checkout()
        order = acme.complete(done, new_key()).json()["order_id"]
        operation = acme.complete(unknown, new_key(), "pm_sandbox_wrong_amount").json()

        for role in ("agent", "merchant", "operator"):
            first = acme.get(f"/checkout/{done}", role=role).json()
            second = acme.get(f"/checkout/{unknown}", role=role).json()
            assert (first["status"], first["order_id"]) == ("completed", order)
            assert (second["status"], second["order_id"]) == ("completing", None)
            assert second["operation"]["id"] == operation["id"]
            assert ("complete_attempts" in first) is (role != "agent")


class TestProviderConcurrencyLimit:
    def test_returns_unavailable_without_starting_an_operation(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        assert settings.SARVEX_SLOW_REQUESTS < settings.SARVEX_WEB_THREADS
        monkeypatch.setattr(capacity, "_request_slots", SlotPool(1))
        checkout, key, gate = acme.checkout(), new_key(), new_key("gate")
        stripe.gate(gate, account=acme.account, method="POST")
        with Threads(1) as pool:
            completing = pool.submit(acme.complete, acme.checkout(), new_key())
            try:
                assert stripe.waiting_at(gate, at_least=1) == 1
                rejected = acme.complete(checkout, key)
                read = acme.get(f"/checkout/{checkout}")
            finally:
                stripe.open_gate(gate)
            assert completing.result(TEST_TIMEOUT).status == 200

        problem(rejected, "service_unavailable")
        assert read.status == 200
        assert acme.get(f"{{m}}/idempotency-keys/{key}").status == 404
        assert acme.complete(checkout, key).status == 200

    def test_still_accepts_events_that_resolve_unknown_outcomes(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(capacity, "_request_slots", SlotPool(1))
        unknown, gate = acme.checkout(), new_key("gate")
        assert acme.complete(unknown, new_key(), "pm_sandbox_drop_after").status == 202
        stripe.gate(gate, account=acme.account, method="POST")
        with Threads(1) as pool:
            completing = pool.submit(acme.complete, acme.checkout(), new_key())
            try:
                assert stripe.waiting_at(gate, at_least=1) == 1
                responses = acme.post_events(stripe)
                ended = acme.get(f"/checkout/{unknown}").json()
            finally:
                stripe.open_gate(gate)
            assert completing.result(TEST_TIMEOUT).status == 200

        assert {response.status for response in responses} == {200}
        assert ended["status"] == "completed"

    def test_reached_by_one_merchant_does_not_block_others(
        self, acme: Shop, rival: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(capacity, "_request_slots", SlotPool(4))
        gate = new_key("gate")
        stripe.gate(gate, account=acme.account, method="POST")
        with Threads(2) as pool:
            waiting = [pool.submit(acme.complete, acme.checkout(), new_key()) for _ in range(2)]
            try:
                assert stripe.waiting_at(gate, at_least=2) == 2
                rejected = acme.complete(acme.checkout(), new_key())
                rival_response = rival.complete(rival.checkout(), new_key())
            finally:
                stripe.open_gate(gate)
            assert [future.result(TEST_TIMEOUT).status for future in waiting] == [200, 200]

        problem(rejected, "service_unavailable")
        assert rival_response.status == 200

    def test_is_not_used_up_by_provider_events(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(capacity, "_request_slots", SlotPool(1))
        monkeypatch.setattr(capacity, "_webhook_slots", SlotPool(1))
        orders, gate = [acme.bought() for _ in range(2)], new_key("gate")
        for order_id in orders:
            payment = acme.order(order_id)["payment"]["reference"]
            stripe.dashboard_refund(payment, 500, account=acme.account)
        first, second = [
            event for event in stripe.events(acme.account) if event["type"] == "refund.created"
        ]
        stripe.gate(gate, account=acme.account, method="GET")
        with Threads(1) as pool:
            working = pool.submit(acme.post_event, first)
            try:
                assert stripe.waiting_at(gate, at_least=1) == 1
                stored = acme.post_event(second)
                bought = acme.complete(acme.checkout(), new_key())
            finally:
                stripe.open_gate(gate)
            working.result(TEST_TIMEOUT)
        acme.apply_due_events()

        assert (stored.status, bought.status) == (200, 200)
        assert [acme.order(order_id)["amount_refunded"] for order_id in orders] == [500, 500]


def _parse_time(text: str) -> datetime:
    return datetime.fromisoformat(text)
