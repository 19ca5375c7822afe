"""What a provider has told in an event is known, also before the event has taken effect."""

from __future__ import annotations

from datetime import timedelta

import pytest

from orders.clock import database_now
from orders.models import Operation
from orders.payments import look_up
from orders.sandbox.client import SandboxControl
from tests.databases import settable_clock
from tests.orders.api.intents import make_intent
from tests.orders.payments.outcomes.test_absences import NOTHING, lost
from tests.restores import lose_purchase
from tests.shop import Shop, new_key

pytestmark = pytest.mark.slow


class TestAnEventAboutAChargeThatTheProviderShowsNoTraceOf:
    @pytest.mark.parametrize("kind", ["payment_intent.succeeded", "charge.succeeded"])
    def test_keeps_the_charge_from_being_given_up(
        self, acme: Shop, stripe: SandboxControl, kind: str
    ) -> None:
        """It came while somebody was looking the charge up, and so has to wait."""
        checkout, key = lost(acme, stripe)
        charge = Operation.objects.filter(idempotency_key=key)
        charge.update(looking_until=database_now() + timedelta(minutes=1))
        acme.hear_all(stripe, kind)
        charge.update(looking_until=None)
        stripe.fault("error_before", account=acme.account, method="GET", status=200, body=NOTHING)

        look_up.look_up(charge.get().id, actor="system:test", now=database_now())

        assert charge.get().error_code == "event_seen"
        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_in_progress"
        assert acme.complete(checkout, key).status == 200
        assert stripe.summary(acme.account).charges == 1

    def test_says_nothing_to_another_merchant(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        """Each merchant can sign what it likes with its own secret."""
        checkout, key = lost(acme, stripe, made=False)
        charge = Operation.objects.get(idempotency_key=key)
        about = {"object": "charge", "id": "ch_1", "metadata": {"sarvex_operation": charge.id}}
        rival.hear({"id": "evt_1", "type": "charge.succeeded", "data": {"object": about}})

        assert acme.complete(checkout, key).status == 200


class TestAnEventAboutAPurchaseThatTheDatabaseHasLost:
    def test_holds_its_checkout_until_its_own_key_comes(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        order_id = acme.complete(checkout, key).json()["order_id"]
        lose_purchase(checkout)

        acme.hear_all(stripe)

        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_in_progress"
        assert acme.complete(checkout, key).json()["order_id"] == order_id
        assert stripe.summary(acme.account).charges == 1

    def test_is_nothing_to_others_with_the_same_account(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        rival.charge_through(acme.account)
        acme.bought()
        asked = len(stripe.requests(account=acme.account))

        for event in stripe.events(acme.account):
            assert rival.hear(event).status == 200

        assert len(stripe.requests(account=acme.account)) == asked
        assert rival.get("{m}/anomalies").json()["data"] == []


class TestAnEventThatComesAfterTheDatabasesClockWasSetBack:
    def test_is_taken_over(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought()
        payment = acme.order(order_id)["payment"]["reference"]
        with settable_clock() as set_wrong:
            stripe.dashboard_refund(payment, 500, account=acme.account)
            acme.hear_all(stripe, "refund.created")
            set_wrong(timedelta(minutes=-6))
            stripe.dashboard_refund(payment, 1000, account=acme.account)
            acme.hear_all(stripe, "refund.created")
            order = acme.order(order_id)

        assert order["amount_refunded_externally"] == 1500


class TestAnEventAboutAPaymentThatOthersMadeUnderTheNameOfARefusedOne:
    def test_is_heard_however_often_that_happens(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout = acme.checkout()
        refused = acme.complete(checkout, new_key(), "pm_card_chargeDeclined").json()["operation"]
        assert acme.complete(checkout, new_key()).status == 200

        for _ in range(2):
            payment = make_intent(stripe, acme, refused["id"])
            acme.hear_all(stripe)
            [anomaly] = acme.get("{m}/anomalies").json()["data"]
            assert payment in anomaly["detail"]
            stripe.dashboard_refund(payment, account=acme.account)
            acme.hear_all(stripe)
            assert acme.get("{m}/anomalies").json()["data"] == []
