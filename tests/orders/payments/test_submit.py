"""What is sent to a provider, and what is not any more."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from types import SimpleNamespace

import pytest
from django.utils import timezone

from idempotency.responses import Answer
from orders.handlers.registry import handler_for
from orders.models import Merchant
from orders.payments import accept, submit
from orders.payments.plans import Intent
from orders.sandbox.client import SandboxControl
from tests.orders.api.problems import problem
from tests.shop import Shop, new_key

pytestmark = pytest.mark.slow


class TestAMerchantsKeyThatWasReplaced:
    def test_is_not_used_for_a_charge_that_began_with_the_former_one(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        former, checkout, key = acme.account, acme.checkout(), new_key()

        def submit_with_new_key(intent: Intent, *, actor: str) -> Answer | None:
            """Send as after a COMMIT whose answer was lost, when the merchant is read again."""
            acme.charge_through(f"{former}_new")
            handler = handler_for("stripe", Merchant.objects.get(id=acme.id))
            return submit.submit(replace(intent, handler=handler), actor=actor)

        with monkeypatch.context() as replacing:
            replacing.setattr(accept, "submit", submit_with_new_key)
            refused = acme.complete(checkout, key)

        assert problem(refused, "payment_handler_unavailable")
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
