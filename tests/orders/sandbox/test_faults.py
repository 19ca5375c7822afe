"""Fault injection through the control API: each action and its side effects."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
import requests
import stripe

from orders.sandbox.client import SandboxControl, SandboxError
from tests.orders.sandbox.server import StripeAccount, error_body
from tests.support.providers.client_timeout import client_timeout
from tests.support.runner.timeouts import TEST_TIMEOUT


def charges(control: SandboxControl, stripe_account: StripeAccount) -> int:
    return control.summary(stripe_account.key).charges


class TestFault:
    def test_drop_before_creates_no_charge(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.fault("drop_before", account=stripe_account.key)
        with pytest.raises(stripe.APIConnectionError):
            stripe_account.pay(key="k")
        assert charges(control, stripe_account) == 0
        [logged_request] = control.requests(account=stripe_account.key)
        assert (logged_request["state"], logged_request["acted"]) == ("dropped", False)

        assert stripe_account.pay(key="k").status == "succeeded"
        assert charges(control, stripe_account) == 1

    def test_drop_after_creates_a_charge(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.fault("drop_after", account=stripe_account.key)
        with pytest.raises(stripe.APIConnectionError):
            stripe_account.pay(key="k")
        [logged_request] = control.requests(account=stripe_account.key)
        assert (logged_request["state"], logged_request["acted"]) == ("dropped", True)

        [intent] = stripe_account.intents()
        assert intent.status == "succeeded"
        assert stripe_account.pay(key="k").id == intent.id
        assert charges(control, stripe_account) == 1

    def test_error_before_is_not_replayed(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.fault("error_before", account=stripe_account.key, status=503, message="Later.")
        with pytest.raises(stripe.APIError) as caught:
            stripe_account.pay(key="k")
        assert (caught.value.http_status, charges(control, stripe_account)) == (503, 0)
        assert error_body(caught.value)["message"] == "Later."

        assert stripe_account.pay(key="k").status == "succeeded"

    def test_error_after_is_replayed(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.fault(
            "error_after", account=stripe_account.key, type="api_error", code="lock_timeout"
        )
        for _ in range(2):
            with pytest.raises(stripe.APIError) as caught:
                stripe_account.pay(key="k")
            assert error_body(caught.value)["code"] == "lock_timeout"
        assert [intent.status for intent in stripe_account.intents()] == ["succeeded"]

    def test_gateway_error_does_not_replace_the_stored_result(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.fault("error_after", account=stripe_account.key, status=502, html=True)
        with pytest.raises(stripe.APIError) as caught:
            stripe_account.pay(key="k")
        assert "<h1>502</h1>" in str(caught.value)

        assert stripe_account.pay(key="k").status == "succeeded"
        assert charges(control, stripe_account) == 1

    def test_empty_response_creates_a_charge(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.fault("empty", account=stripe_account.key)
        with pytest.raises(stripe.APIError) as caught:
            stripe_account.pay(key="k")
        assert (caught.value.http_status, charges(control, stripe_account)) == (200, 1)

    @pytest.mark.parametrize(("action", "status"), [("in_use", 409), ("rate_limited", 429)])
    def test_conflict_or_rate_limit_creates_no_charge(
        self, stripe_account: StripeAccount, control: SandboxControl, action: str, status: int
    ) -> None:
        control.fault(action, account=stripe_account.key)
        with pytest.raises(stripe.StripeError) as caught:
            stripe_account.pay(key="k")
        assert (caught.value.http_status, charges(control, stripe_account)) == (status, 0)
        assert stripe_account.pay(key="k").status == "succeeded"

    def test_wrong_amount_appears_in_the_response(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.fault("wrong_amount", account=stripe_account.key)
        assert stripe_account.pay(amount=3500).amount_received == 3600

    @pytest.mark.parametrize(("when", "expected_charges"), [("before", 0), ("after", 1)])
    def test_hang_lasts_until_the_client_times_out(
        self,
        stripe_account: StripeAccount,
        control: SandboxControl,
        when: str,
        expected_charges: int,
    ) -> None:
        control.fault("hang", account=stripe_account.key, when=when)
        with client_timeout(control, stripe_account.key), pytest.raises(stripe.APIConnectionError):
            stripe_account.pay(key="k")
        assert charges(control, stripe_account) == expected_charges

    def test_gated_request_executes_after_the_client_times_out(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.gate("late", account=stripe_account.key)
        with client_timeout(control, stripe_account.key), pytest.raises(stripe.APIConnectionError):
            stripe_account.pay(key="k")
        assert charges(control, stripe_account) == 0

        control.open_gate("late")
        assert stripe_account.pay(key="k").status == "succeeded"
        assert charges(control, stripe_account) == 1

    def test_delays_before_or_after_execution(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.fault("delay", account=stripe_account.key, ms=150)
        control.fault("delay", account=stripe_account.key, ms=150, when="after")
        started = time.monotonic()
        stripe_account.pay()
        assert time.monotonic() - started >= 0.3


class TestFaultMatching:
    def test_starts_at_the_nth_request_and_repeats_as_configured(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.fault("error_before", account=stripe_account.key, nth=2, times=2)
        outcomes = []
        for _ in range(4):
            try:
                stripe_account.pay()
                outcomes.append("paid")
            except stripe.APIError:
                outcomes.append("erred")
        assert outcomes == ["paid", "erred", "erred", "paid"]

    def test_unlimited_fault_applies_until_cleared(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        fault = control.fault("error_before", times=None, account=stripe_account.key)
        for _ in range(3):
            with pytest.raises(stripe.APIError):
                stripe_account.pay()
        assert [entry["hits"] for entry in control.faults()] == [3]
        control.clear_faults(fault)
        assert stripe_account.pay().status == "succeeded"

    @pytest.mark.parametrize(
        ("match", "method"),
        [
            ({"path": "/v1/payment_intents/*/capture"}, "capture"),
            ({"path": "/v1/refunds"}, "refund"),
            ({"method": "GET"}, "retrieve"),
            ({"metadata": {"sarvex_order": "o2"}}, "other order"),
            ({"payment_method": "pm_card_amex"}, "other card"),
            ({"idempotency_key": "k2"}, "other key"),
        ],
    )
    def test_affects_only_matching_requests(
        self,
        stripe_account: StripeAccount,
        control: SandboxControl,
        match: dict[str, Any],
        method: str,
    ) -> None:
        control.fault("error_before", times=None, account=stripe_account.key, **match)
        v1 = stripe_account.client.v1
        calls: dict[str, Any] = {
            "capture": lambda held, _: v1.payment_intents.capture(held.id),
            "refund": lambda _, paid: stripe_account.refund(paid, 100),
            "retrieve": lambda held, _: v1.payment_intents.retrieve(held.id),
            "other order": lambda *_: stripe_account.pay(metadata={"sarvex_order": "o2"}),
            "other card": lambda *_: stripe_account.pay(payment_method="pm_card_amex"),
            "other key": lambda *_: stripe_account.pay(key="k2"),
        }
        held, paid = stripe_account.hold(), stripe_account.pay()
        for name, call in calls.items():
            if name == method:
                with pytest.raises(stripe.APIError):
                    call(held, paid)
            else:
                call(held, paid)

    def test_ignores_other_accounts(
        self, stripe_account: StripeAccount, rival: StripeAccount, control: SandboxControl
    ) -> None:
        control.fault("error_before", account=stripe_account.key)
        assert rival.pay().status == "succeeded"

    @pytest.mark.parametrize(
        "settings", [{"action": "explode"}, {"action": "gate"}, {"action": "delay"}, {"x": 1}]
    )
    def test_rejects_invalid_settings(self, url: str, settings: dict[str, Any]) -> None:
        response = requests.post(
            f"{url}/_sandbox/faults",
            json={"action": "drop_after", **settings},
            timeout=TEST_TIMEOUT,
        )
        assert response.status_code == 400


class TestGate:
    def test_releases_requests_one_at_a_time(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.gate("g", account=stripe_account.key, when="after")
        with ThreadPoolExecutor(3) as pool:
            waiting = [
                pool.submit(StripeAccount(stripe_account.url, stripe_account.key).pay)
                for _ in range(3)
            ]
            assert control.waiting_at("g", at_least=3) == 3
            assert charges(control, stripe_account) == 3
            assert not any(future.done() for future in waiting)
            assert control.open_gate("g", 1) == 1
            assert control.waiting_at("g") == 2
            control.open_gate("g")
            assert {future.result().status for future in waiting} == {"succeeded"}

    def test_closes_again(self, stripe_account: StripeAccount, control: SandboxControl) -> None:
        control.gate("g", account=stripe_account.key)
        control.open_gate("g")
        assert stripe_account.pay().status == "succeeded"
        control.close_gate("g")
        with ThreadPoolExecutor(1) as pool:
            held = pool.submit(stripe_account.pay)
            assert control.waiting_at("g", at_least=1) == 1
            control.open_gate("g")
            assert held.result().status == "succeeded"

    def test_releases_all_requests_on_reset(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.gate("g", account=stripe_account.key)
        with ThreadPoolExecutor(1) as pool:
            held = pool.submit(stripe_account.pay)
            control.waiting_at("g", at_least=1)
            control.reset()
            assert held.result().status == "succeeded"


class TestControlApi:
    def test_sets_a_default_delay(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.settings(default_delay_ms=120)
        started = time.monotonic()
        stripe_account.pay()
        assert time.monotonic() - started >= 0.12

    def test_logs_requests(self, stripe_account: StripeAccount, control: SandboxControl) -> None:
        paid = stripe_account.pay(key="k", metadata={"a": "b"})
        stripe_account.pay(key="k", metadata={"a": "b"})
        first, retry = control.requests(account=stripe_account.key, idempotency_key="k")

        assert (first["method"], first["path"]) == ("POST", "/v1/payment_intents")
        assert first["params"]["metadata"] == {"a": "b"}
        assert (first["status"], first["acted"], first["replayed"]) == (200, True, False)
        assert (retry["status"], retry["acted"], retry["replayed"]) == (200, False, True)
        assert paid.last_response is not None
        assert first["request_id"] == paid.last_response.request_id

    def test_counts_by_metadata(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        paid = stripe_account.pay(metadata={"sarvex_order": "o1"})
        stripe_account.pay(metadata={"sarvex_order": "o2"})
        stripe_account.refund(paid, 300)
        summary = control.summary(stripe_account.key, metadata={"sarvex_order": "o1"})
        assert (summary.charges, summary.amount_captured, summary.amount_refunded) == (1, 3500, 300)

    def test_rejects_unknown_ids_routes_and_settings(self, control: SandboxControl) -> None:
        with pytest.raises(SandboxError, match="404"):
            control.expire("pi_nobody")
        with pytest.raises(SandboxError, match="404"):
            control._call("POST", "nonsense")
        with pytest.raises(SandboxError, match="400"):
            control.settings(nonsense=1)
