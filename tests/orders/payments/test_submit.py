"""The checks that decide whether an operation is sent to the provider."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from types import SimpleNamespace

import pytest
from django.utils import timezone

from idempotency.responses import ActionResponse
from orders.clock import Stopwatch
from orders.handlers.base import Outcome, Result
from orders.handlers.registry import handler_for
from orders.models import Merchant, Operation
from orders.payments import accept, look_up, submit
from orders.payments.plans import Submission
from orders.sandbox.client import SandboxControl
from tests.orders.api.problems import problem
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow


class TestReplacedSecretKey:
    @pytest.mark.fast
    def test_is_not_used_for_a_charge_that_began_with_the_previous_key(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        former, checkout, key = acme.account, acme.checkout(), new_key()

        def submit_with_new_key(submission: Submission, *, actor: str) -> ActionResponse | None:
            """Submit as after an unacknowledged COMMIT, which reloads the merchant."""
            acme.set_stripe_key(f"{former}_new")
            handler = handler_for("stripe", Merchant.objects.get(id=acme.id))
            return submit.submit(replace(submission, handler=handler), actor=actor)

        with monkeypatch.context() as replacing:
            replacing.setattr(accept, "submit", submit_with_new_key)
            response = acme.complete(checkout, key)

        assert problem(response, "payment_handler_unavailable")
        assert stripe.summary(former).charges == 0
        assert acme.complete(checkout, key).status == 200
        assert stripe.summary(f"{former}_new").charges == 1


@pytest.mark.fast
@pytest.mark.parametrize(("hours", "is_retained"), [(22.9, True), (23, False), (24.5, False)])
def test_a_key_is_not_trusted_in_its_last_hour(hours, is_retained):
    request = SimpleNamespace(
        spans=[SimpleNamespace(begin=timezone.now() - timedelta(hours=hours))]
    )
    handler = SimpleNamespace(clock=timezone, key_window=timedelta(hours=24))

    assert submit._is_key_retained(request, handler) is is_retained


@pytest.mark.fast
def test_a_key_is_not_trusted_while_the_providers_time_is_unknown():
    request = SimpleNamespace(spans=[SimpleNamespace(begin=timezone.now())])
    clock = SimpleNamespace(now=lambda: None)
    handler = SimpleNamespace(clock=clock, key_window=timedelta(hours=24))

    assert not submit._is_key_retained(request, handler)


@pytest.mark.fast
def test_a_stalled_process_sends_nothing_after_its_time_limit(acme, stripe, settings, monkeypatch):
    limit = (settings.SARVEX_STALE_AFTER - settings.SARVEX_PROVIDER_TIMEOUT).total_seconds()

    def submit_after_stall(intent, *, actor):
        begun_at = Stopwatch(intent.begun_at.monotonic - limit, intent.begun_at.wall - limit)
        return submit.submit(replace(intent, begun_at=begun_at), actor=actor)

    monkeypatch.setattr(accept, "submit", submit_after_stall)

    assert acme.complete(acme.checkout(), new_key()).status == 503
    assert Operation.objects.get(merchant_id=acme.id).error_message == submit.TOO_LATE.message
    assert stripe.summary(acme.account).charges == 0


@pytest.mark.fast
class TestARetryThatTheProviderHasNoRecordOf:
    @pytest.fixture(autouse=True)
    def empty_look_up(self, monkeypatch):
        absent = Outcome(result=Result.NOT_SENT, code="absent")
        monkeypatch.setattr(look_up, "look_up_request_for", lambda *_, **__: None)
        monkeypatch.setattr(look_up, "query_provider", lambda *_: absent)

    def test_is_not_sent_if_the_provider_has_reported_it_before(self):
        assert submit._earlier_outcome(Operation(reference="pi_1"), None) == submit.NO_LONGER_FOUND

    @pytest.mark.parametrize(
        ("has_waited", "result"), [(False, Result.UNKNOWN), (True, Result.DECLINED)]
    )
    def test_is_declined_for_a_replayed_error_only_after_the_waiting_period(
        self, monkeypatch, has_waited, result
    ):
        monkeypatch.setattr(submit.absences, "has_waited_out_error", lambda _: has_waited)
        error = Outcome(result=Result.UNKNOWN, code=submit.KEY_SPENT)

        outcome = submit._resolve_replayed_error(Operation(), error)

        assert (outcome.result, outcome.may_complete_late) == (result, True)
