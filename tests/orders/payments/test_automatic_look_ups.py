"""Automatic look-ups of operations with an unknown outcome."""

from __future__ import annotations

from datetime import timedelta

import pytest

from orders.clock import database_now
from orders.handlers.base import Outcome, Result
from orders.models import Operation
from orders.payments import look_up, submit
from orders.sandbox.client import SandboxControl
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow


class TestAnOperationOfUnknownOutcome:
    def test_is_looked_up_within_minutes_however_often_the_caller_retried(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        """A caller that retries rapidly and gives up must not leave the checkout held for hours."""
        checkout, key = acme.checkout(), new_key()
        stripe.fault("drop_before", account=acme.account, method="POST")
        for _ in range(10):
            assert acme.complete(checkout, key).status == 202
            acme.let_time_pass(5)
        held = acme.complete(checkout, new_key())
        acme.let_time_pass(60)

        statuses = dict(look_up.look_up_due(actor="system:test", time_limit=timedelta(hours=1)))

        [operation] = acme.operations()
        assert held.json()["code"] == "checkout_in_progress"
        assert statuses[operation["id"]] == "failed"
        assert acme.complete(checkout, new_key()).status == 200


@pytest.mark.fast
def test_a_look_up_does_not_decline_a_charge_that_is_still_being_sent(acme, monkeypatch):
    queued = acme.complete(acme.checkout(), new_key(), headers={"Prefer": "respond-async"}).json()
    submit._begin(Operation.objects.get(id=queued["id"]))
    declined = Outcome(result=Result.DECLINED, code="card_declined")
    monkeypatch.setattr(look_up, "query_provider", lambda *_: declined)

    look_up.look_up(queued["id"], actor="system:test", now=database_now())

    assert Operation.objects.get(id=queued["id"]).status == "submitting"
