"""3-D Secure: the checkout is held until the provider shows the payment paid or cancelled."""

from __future__ import annotations

from datetime import datetime, timedelta
from functools import partial

import pytest
from django.test import Client

from audit.masking import mask
from audit.models import MutationAttempt
from idempotency.models import OutboxEvent
from orders.clock import database_now
from orders.models import Operation, ProviderEvent
from tests.support.database.threads import at_once
from tests.support.shops.queued import submit_accepted
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow

CARD = "pm_card_threeDSecure2Required"
RETURN_URL = "http://127.0.0.1:1/done?cart=7"
PAYMENT = {"handler": "stripe", "token": CARD, "return_url": RETURN_URL}
EXPIRY = 30 * 60 + 1
CANCEL = "/v1/payment_intents/*/cancel"


class HandOff:
    def __init__(self, shop, **basket):
        self.shop, self.checkout = shop, shop.checkout(**basket)
        self.retry = partial(shop.complete, self.checkout, new_key(), payment=PAYMENT)
        response = self.retry()
        assert response.status == 202
        self.operation = response.json()
        self.intent, self.link = self.operation["reference"], self.operation["next_action"]["url"]

    def pay_another_way(self):
        return self.shop.complete(self.checkout, new_key())


@pytest.fixture
def hand_off(acme):
    return HandOff(acme)


def topics(shop):
    events = OutboxEvent.objects.filter(merchant=shop.id, topic__startswith="sync.")
    return list(events.order_by("id").values_list("topic", flat=True))


class TestWaitingForTheBuyer:
    @pytest.mark.fast
    def test_is_pending_and_not_unknown(self, acme, hand_off):
        operation = hand_off.retry().json()

        assert operation == hand_off.operation
        assert (operation["status"], operation["waiting_for"]) == ("indeterminate", "buyer")
        assert operation["error"] is None
        expires_at = datetime.fromisoformat(operation["next_action"]["expires_at"])
        assert expires_at - datetime.fromisoformat(operation["submitted_at"]) == timedelta(
            minutes=30
        )
        assert topics(acme) == ["sync.operation.updated"]

    def test_needs_a_return_url(self, acme):
        response = acme.complete(acme.checkout(), new_key(), CARD)

        assert (response.status, response.json()["code"]) == (402, "payment_requires_action")

    @pytest.mark.parametrize(("card", "status"), [("visa", 200), ("chargeDeclined", 402)])
    def test_is_skipped_for_other_cards(self, acme, card, status):
        payment = {**PAYMENT, "token": f"pm_card_{card}"}

        assert acme.complete(acme.checkout(), new_key(), payment=payment).status == status

    def test_holds_the_checkout_and_hides_the_link_from_other_agents(self, acme, hand_off):
        other = acme.complete(hand_off.checkout, new_key(), token=acme.another_key("agent", "b"))

        assert other.json()["code"] == "checkout_in_progress"
        assert b"/pay/" not in other.content
        assert acme.call("POST", f"/checkout/{hand_off.checkout}/cancel").status == 409

    @pytest.mark.fast
    def test_survives_a_failed_look_up_until_it_expires(self, acme, stripe, hand_off):
        stripe.fault("error_before", account=acme.account, method="GET", times=None)
        assert hand_off.retry().json() == hand_off.operation

        acme.let_time_pass(EXPIRY)

        operation = hand_off.retry().json()
        assert (operation["waiting_for"], operation["next_action"]) == (None, None)
        assert topics(acme)[-1] == "sync.operation.indeterminate"
        assert hand_off.pay_another_way().status == 409

    def test_is_found_after_a_lost_response(self, acme, stripe):
        complete = partial(acme.complete, acme.checkout(), new_key(), payment=PAYMENT)
        stripe.fault("drop_after", account=acme.account, method="POST")

        assert [complete().json()["waiting_for"] for _ in range(2)] == [None, "buyer"]

    @pytest.mark.fast
    def test_can_be_started_by_a_worker(self, acme):
        prefer = {"Prefer": "respond-async"}
        accepted = acme.complete(acme.checkout(), new_key(), payment=PAYMENT, headers=prefer)

        submit_accepted(accepted.json()["id"])

        assert acme.get(accepted.headers["Location"], role="agent").json()["next_action"]

    @pytest.mark.fast
    def test_is_looked_up_when_it_expires(self, acme, hand_off):
        acme.let_time_pass(EXPIRY - 30)
        hand_off.retry()

        operation = Operation.objects.get(merchant=acme.id)
        assert database_now() < operation.next_look_at == operation.action_expires_at

    @pytest.mark.parametrize("url", ["/done", "javascript:alert(1)", "https://a.example/\r\nX: y"])
    def test_rejects_an_invalid_return_url(self, acme, url):
        response = acme.complete(acme.checkout(), new_key(), payment={**PAYMENT, "return_url": url})

        assert list(response.json()["errors"]) == ["payment.return_url"]
        assert acme.operations() == []


class TestPaying:
    @pytest.mark.parametrize(("capture", "captured"), [("automatic", 3500), ("manual", 0)])
    def test_makes_one_order_under_concurrent_retries(self, acme, stripe, capture, captured):
        hand_off = HandOff(acme, capture=capture)
        stripe.authenticate(hand_off.intent)

        at_once(*[hand_off.retry] * 8)

        assert [order["amount_captured"] for order in acme.orders()] == [captured]
        assert hand_off.retry().status == 200
        assert len(stripe.requests(account=acme.account, method="POST")) == 1

    def test_is_noticed_by_webhook_and_stores_no_client_secret(self, acme, stripe, hand_off):
        acme.post_events(stripe)
        stripe.authenticate(hand_off.intent)
        acme.post_events(stripe)

        assert len(acme.orders()) == 1
        for model in (Operation, ProviderEvent, MutationAttempt):
            rows = list(model.objects.filter(merchant_id=acme.id).values())
            assert f"{hand_off.intent}_secret" not in str(rows)

    def test_wins_over_a_cancellation_in_flight(self, acme, stripe, hand_off):
        acme.let_time_pass(EXPIRY)
        stripe.gate(acme.id, account=acme.account, path=CANCEL)

        def pay():
            stripe.waiting_at(acme.id, at_least=1)
            stripe.authenticate(hand_off.intent)
            stripe.open_gate(acme.id)

        response, _ = at_once(hand_off.retry, pay)

        assert response.status == 200
        assert stripe.summary(acme.account).charges == len(acme.orders()) == 1


class TestEnding:
    @pytest.mark.fast
    def test_expiry_cancels_the_payment_and_reopens_the_checkout(self, acme, stripe, hand_off):
        acme.let_time_pass(EXPIRY)

        response = hand_off.retry()

        assert (response.status, response.json()["decline_code"]) == (402, "authentication_expired")
        [cancel] = stripe.requests(account=acme.account, method="POST")[1:]
        assert cancel["params"]["cancellation_reason"] == "abandoned"
        assert hand_off.pay_another_way().status == 200

    def test_a_failed_challenge_is_cancelled_at_once(self, acme, stripe, hand_off):
        stripe.authenticate(hand_off.intent, succeed=False)
        acme.post_events(stripe)

        assert stripe.summary(acme.account).canceled == 1
        assert hand_off.retry().status == 402
        assert hand_off.pay_another_way().status == 200

    @pytest.mark.parametrize("fault", ["drop_before", "error_before", "rate_limited"])
    def test_holds_while_the_cancellation_is_unconfirmed(self, acme, stripe, hand_off, fault):
        stripe.authenticate(hand_off.intent, succeed=False)
        stripe.fault(fault, account=acme.account, path=CANCEL, times=None)
        acme.let_time_pass(3 * 86_400)

        assert hand_off.retry().status == 202
        assert hand_off.pay_another_way().status == 409
        stripe.authenticate(hand_off.intent)
        assert hand_off.retry().status == 200


class TestLink:
    def test_leads_to_the_challenge_and_back_to_the_agent(self, acme, stripe, hand_off):
        assert Client().get(hand_off.link).url.startswith(stripe.base_url)
        stripe.authenticate(hand_off.intent)
        [charge] = stripe.requests(account=acme.account, method="POST")

        back = Client().get(charge["params"]["return_url"], {"payment_intent_client_secret": "x"})

        assert back.url == RETURN_URL
        assert len(acme.orders()) == 1
        assert Client().get(hand_off.link).url == RETURN_URL

    def test_a_return_proves_nothing(self, hand_off):
        Client().get(f"{hand_off.link}/return?redirect_status=succeeded")

        assert hand_off.retry().json()["waiting_for"] == "buyer"

    @pytest.mark.fast
    def test_offers_no_challenge_after_expiry(self, acme, hand_off):
        acme.let_time_pass(EXPIRY)

        assert Client().get(hand_off.link).url == RETURN_URL
        assert acme.operations()[0]["status"] == "failed"

    @pytest.mark.fast
    def test_needs_its_whole_secret(self, hand_off):
        for link in (hand_off.link[:-1], hand_off.link.partition("_secret_")[0]):
            response = Client().get(link)
            assert (response.status_code, b"not valid" in response.content) == (404, True)
        assert hand_off.link[-32:] not in mask(hand_off.link)

    @pytest.mark.fast
    def test_says_when_the_provider_is_unreachable(self, acme, stripe, hand_off):
        stripe.fault("error_before", account=acme.account, times=None)

        response = Client().get(hand_off.link)

        assert (response.status_code, b"Do not pay" in response.content) == (503, True)

    def test_uses_the_public_url(self, acme, settings):
        settings.SARVEX_URL = "https://pay.example.com/"

        assert HandOff(acme).link.startswith("https://pay.example.com/pay/cs_")
