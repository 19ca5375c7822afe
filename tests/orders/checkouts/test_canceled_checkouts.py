"""Checkouts that were canceled, and that money came for after all."""

from __future__ import annotations

import pytest

from orders.sandbox.client import SandboxControl
from tests.orders.api.late_money import deliver, give_up
from tests.orders.payments.outcomes.test_money_in_doubt import held
from tests.patience import PATIENCE
from tests.shop import Shop, new_key
from tests.threads import Threads

pytestmark = pytest.mark.slow


class TestACanceledCheckoutThatWasPaidFor:
    def test_is_not_told_as_one_that_nobody_was_charged_for(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        """A caller that believes it opens another checkout, and pays twice."""
        key = new_key()
        with Threads(1) as pool:
            checkout, sent, go = held(pool, acme, stripe, key, "before")
            give_up(acme, key)
            path = f"/checkout/{checkout}/cancel"
            assert acme.call("POST", path, {}, role="agent", key=new_key()).status == 200
            go()
            sent.result(PATIENCE)

        deliver(acme, key)  # the money stays for a person, and its guardian comes to an end

        answers = [acme.complete(checkout, one) for one in (key, new_key())]

        assert [one.json()["code"] for one in answers] == ["checkout_in_progress"] * 2
        assert "Do not pay again in another checkout" in answers[0].json()["detail"]
        assert stripe.summary(acme.account).charges == 1
