"""Provider and internal failures during completion never cause a second charge."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

import pytest
import time_machine
from django.conf import settings

from orders.clock import database_now
from orders.payments import look_up
from orders.sandbox.client import SandboxControl
from tests.orders.api.payments import charges
from tests.support.providers.client_timeout import client_timeout
from tests.support.shops.shop import Shop, new_key, open_shop

pytestmark = pytest.mark.slow

AMBIGUOUS_AND_CHARGED = [
    "pm_sandbox_drop_after",
    "pm_sandbox_error_after",
    "pm_sandbox_empty",
    "pm_sandbox_html_502",
]


class TestAnUnknownOutcome:
    @pytest.mark.parametrize("token", AMBIGUOUS_AND_CHARGED)
    def test_returns_202_and_is_looked_up_on_retry(
        self, acme: Shop, stripe: SandboxControl, token: str
    ) -> None:
        checkout, key = acme.checkout(), new_key()

        unknown = acme.complete(checkout, key, token)
        resolved = acme.complete(checkout, key, token)
        again = acme.complete(checkout, key, token)

        assert unknown.status == 202
        assert unknown.json()["status"] == "indeterminate"
        assert unknown.headers["Location"].endswith(f"/operations/{unknown.json()['id']}")
        assert "Retry-After" in unknown.headers
        assert "Idempotency-Expires" not in unknown.headers
        assert resolved.status == 200
        assert again.content == resolved.content
        assert charges(stripe, acme) == 1
        sent = stripe.requests(account=acme.account, path="/v1/payment_intents")
        assert [request["method"] for request in sent].count("POST") == 1

    def test_results_from_a_timeout(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()

        with client_timeout(stripe, acme.account):
            unknown = acme.complete(checkout, key, "pm_sandbox_timeout")
        resolved = acme.complete(checkout, key, "pm_sandbox_timeout")

        assert unknown.status == 202
        assert resolved.status == 200
        assert charges(stripe, acme) == 1

    @pytest.mark.parametrize(
        ("token", "seconds"), [("pm_sandbox_drop_before", 63), ("pm_sandbox_error_before", 86_403)]
    )
    def test_counts_absence_only_when_the_request_can_no_longer_arrive(
        self, acme: Shop, stripe: SandboxControl, token: str, seconds: int
    ) -> None:
        checkout, key = acme.checkout(), new_key()

        first = acme.complete(checkout, key, token)
        soon = acme.complete(checkout, key, token)
        acme.let_time_pass(seconds)
        look_up.look_up(first.json()["id"], actor="system:test", now=database_now())
        operation = acme.operations(idempotency_key=key)[0]
        key_now = acme.get(f"{{m}}/idempotency-keys/{key}").json()

        assert (first.status, soon.status) == (202, 202)
        assert soon.json()["id"] == first.json()["id"]
        assert (operation["status"], operation["error"]["code"]) == ("failed", "not_sent")
        assert key_now["state"] == "released"
        assert charges(stripe, acme) == 0

    def test_becomes_a_charge_under_the_same_provider_key_once_it_is_proven_not_sent(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("drop_before", account=acme.account, method="POST")

        first = acme.complete(checkout, key)
        acme.let_time_pass(63)
        paid = acme.complete(checkout, key)

        assert (first.status, paid.status) == (202, 200)
        attempts = acme.operations(idempotency_key=key)
        assert [attempt["retry_count"] for attempt in attempts] == [1, 0]
        assert len({attempt["handler_key"] for attempt in attempts}) == 1
        assert charges(stripe, acme) == 1

    def test_stays_unknown_while_the_key_is_in_use_at_stripe(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        response = acme.complete(acme.checkout(), new_key(), "pm_sandbox_in_use")

        assert (response.status, response.json()["status"]) == (202, "indeterminate")

    @pytest.mark.fast
    def test_stays_unknown_when_the_provider_reports_another_amount(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()

        first = acme.complete(checkout, key, "pm_sandbox_wrong_amount")
        again = acme.complete(checkout, key, "pm_sandbox_wrong_amount")

        assert (first.status, again.status) == (202, 202)
        error = again.json()["error"]
        assert error["code"] == "amount_mismatch"
        assert "instead of 35.00 USD (35.00 USD captured)" in error["message"]
        assert acme.orders() == []
        assert charges(stripe, acme) == 1

    @pytest.mark.fast
    def test_is_settled_by_the_command(self, acme: Shop, stripe: SandboxControl) -> None:
        from django.core.management import call_command

        checkout, key = acme.checkout(), new_key()
        acme.complete(checkout, key, "pm_sandbox_drop_after")

        acme.let_time_pass(10)
        call_command("reconcile_operations")

        assert acme.operations(idempotency_key=key)[0]["status"] == "succeeded"
        assert acme.complete(checkout, key, "pm_sandbox_drop_after").replayed
        entries = acme.mutations(idempotency_key=key, mutation_type="create")
        assert entries[0]["handler_response"]["settled_by"] == "system:reconcile"

    @pytest.mark.fast
    def test_never_expires(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()
        first = acme.complete(checkout, key, "pm_sandbox_wrong_amount")

        acme.let_time_pass(400 * 86_400)
        with time_machine.travel(datetime.now(UTC) + timedelta(days=400)):
            same = acme.complete(checkout, key, "pm_sandbox_wrong_amount")
            other = acme.complete(checkout, new_key())

        assert same.json()["id"] == first.json()["id"]
        assert other.json()["code"] == "checkout_in_progress"
        assert charges(stripe, acme) == 1


class TestAChargeThatWasNotSent:
    def test_returns_unavailable_and_is_retried_under_the_same_provider_key(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        with monkeypatch.context() as patch:
            patch.setattr(settings, "STRIPE_API_BASE", "http://127.0.0.1:9")
            rejected = acme.complete(checkout, key)
        paid = acme.complete(checkout, key)

        assert (rejected.status, rejected.json()["code"]) == (503, "payment_handler_unavailable")
        assert "Retry-After" in rejected.headers
        assert rejected.json()["operation"]["error"]["code"] == "not_sent"
        assert paid.status == 200
        assert [operation["retry_count"] for operation in acme.operations(idempotency_key=key)] == [
            1,
            0,
        ]
        assert charges(stripe, acme) == 1

    def test_resends_identical_parameters(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("rate_limited", account=acme.account)

        acme.complete(checkout, key)
        acme.complete(checkout, key)

        sent = stripe.requests(account=acme.account)
        assert len(sent) == 2
        assert sent[0]["params"] == sent[1]["params"]
        assert sent[0]["idempotency_key"] == sent[1]["idempotency_key"]
        assert sent[0]["idempotency_key"] == f"{acme.id}:{key}"

    @pytest.mark.fast
    def test_returns_misconfigured_when_the_credentials_are_rejected(
        self, stripe: SandboxControl
    ) -> None:

        shop = open_shop("wrongkey")
        shop.set_stripe_key("sk_test_invalid")

        response = shop.complete(shop.checkout(), new_key())

        assert (response.status, response.json()["code"]) == (502, "payment_handler_misconfigured")
        assert "sk_test" not in response.content.decode()

    def test_reserves_its_key_for_identical_retries(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("rate_limited", account=acme.account)
        acme.complete(checkout, key)

        response = acme.complete(checkout, key, "pm_card_mastercard")

        assert response.json()["code"] == "idempotency_key_reused"


class TestInternalFailureAfterTheCharge:
    def test_is_reported_as_in_progress_and_never_charges_again(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        from orders.payments.effects import new_orders

        checkout, key = acme.checkout(), new_key()
        with monkeypatch.context() as broken:
            broken.setattr(new_orders, "order_document", _raise)
            response = acme.complete(checkout, key)
        other = acme.complete(checkout, new_key())
        acme.let_time_pass(63)
        resolved = acme.complete(checkout, key)

        assert response.status == 202
        assert other.json()["code"] == "checkout_in_progress"
        assert resolved.status == 200
        assert charges(stripe, acme) == 1


def _raise(*_: object) -> dict[str, object]:
    raise RuntimeError("a defect of our own")
