"""3-D Secure at Adyen: the redirect, the second request, and abandoned challenges."""

from __future__ import annotations

import json
from dataclasses import replace
from datetime import timedelta
from functools import partial

import pytest
from cryptography.fernet import Fernet
from django.conf import settings
from django.db.models.functions import Now
from django.test import Client

from audit.masking import mask
from orders.clock import database_now
from orders.handlers.base import ChargeRequest
from orders.handlers.payment_forms import Browser, OrderDetails
from orders.merchants.rotate_secrets import rotate_secrets
from orders.models import Merchant, Operation
from orders.models.secrets import needs_fallback_key
from orders.payments import look_up as look_ups
from orders.payments.outcomes import hand_offs
from orders.reconciliation.possible_verdicts import impossible_verdicts
from tests.orders.handlers.adyen.support import (
    DETAILS,
    PAST_THE_WEBHOOK_DELAY,
    RETURN_URL,
    answer_challenge,
    challenge_payment,
    handler_of,
    last_operation,
    look_up,
)
from tests.support.database.restores import lose_purchase
from tests.support.database.threads import Threads, at_once
from tests.support.shops.shop import new_key
from tests.support.spending.mandates import change_mandate, new_mandate, spent_and_held

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]
EXPIRY = 30 * 60 + 1


def visit(url):
    return Client().get(url)


class HandOff:
    def __init__(self, shop, capture="automatic", **fields):
        self.shop, self.checkout = shop, shop.checkout(capture=capture)
        self.retry = partial(
            shop.complete, self.checkout, new_key(), payment=challenge_payment(), **fields
        )
        response = self.retry()
        assert response.status == 202, response.content
        self.link = response.json()["next_action"]["url"]
        self.challenge = visit(self.link)["Location"]
        self.answer = partial(answer_challenge, self.challenge)

    def pay_another_way(self):
        return self.shop.complete(self.checkout, new_key(), self.shop.token())


@pytest.fixture
def hand_off(shop):
    return HandOff(shop)


def sent(shop, path=DETAILS):
    return shop.provider().requests(path=path)


class TestChallenge:
    @pytest.mark.parametrize(("capture", "captured"), [("automatic", 3500), ("manual", 0)])
    def test_a_slow_buyer_pays_once_however_often_they_return(self, shop, capture, captured):
        hand_off = HandOff(shop, capture)
        assert look_up(shop, after=PAST_THE_WEBHOOK_DELAY).waiting_for == "buyer"
        assert hand_off.pay_another_way().status == 409

        responses = at_once(*[partial(visit, hand_off.answer())] * 3)

        assert {response["Location"] for response in responses} == {RETURN_URL}
        assert hand_off.retry().status == 200
        shop.deliver_events()
        assert [order["amount_captured"] for order in shop.orders()] == [captured]
        assert (shop.provider().summary().charges, sent(shop, "/v72/cancels")) == (1, [])
        assert last_operation(shop).action_url_sealed == ""

    @pytest.mark.parametrize("by_webhook", [False, True])
    def test_a_failure_reopens_the_checkout(self, shop, hand_off, by_webhook):
        shop.provider().configure(needs_details=not by_webhook)
        url = hand_off.answer("fail")
        shop.deliver_events() if by_webhook else visit(url)

        error = hand_off.retry().json()
        assert error["code"] == "payment_declined"
        assert error["decline_code"] == "authentication_failed"
        assert last_operation(shop).action_url_sealed == ""
        assert hand_off.pay_another_way().status == 200

    def test_missing_browser_data_requires_action(self, shop):
        shop.provider().configure(needs_browser_info=True)
        response = shop.complete(shop.checkout(), new_key(), payment=challenge_payment())

        assert (response.status, response.json()["code"]) == (402, "payment_requires_action")

    @pytest.mark.fast
    def test_the_page_can_request_a_challenge_without_changing_legacy_requests(self, shop):
        released = ChargeRequest(
            handler_key="released",
            amount=3500,
            currency="usd",
            token=shop.token("challenge"),
            capture=True,
            metadata={"sarvex_operation": "op_1"},
            begin_within=timedelta(seconds=30),
            return_url=RETURN_URL,
        )
        on_page = replace(
            released,
            handler_key="page",
            token=shop.token(),
            order=OrderDetails(reference="1"),
            browser=Browser(origin="https://pay.example", wants_challenge=True),
        )

        assert handler_of(shop).charge(released).requires_action
        assert handler_of(shop).charge(on_page).waiting_for == "buyer"
        old, new = (json.loads(request["body"]) for request in sent(shop, "/v72/payments"))
        assert old["returnUrl"] != RETURN_URL
        assert not old.keys() & {"authenticationData", "channel", "redirectToIssuerMethod"}
        assert (new["channel"], new["origin"]) == ("Web", "https://pay.example")

    def test_its_url_is_encrypted_and_survives_a_key_rotation(self, hand_off, monkeypatch):
        shop, rotate = hand_off.shop, partial(rotate_secrets, actor="system:tests")
        assert hand_off.challenge[-40:] not in str(Operation.objects.values().get(merchant=shop.id))
        keys = [Fernet.generate_key().decode(), *settings.SARVEX_ENCRYPTION_KEYS]
        monkeypatch.setattr(settings, "SARVEX_ENCRYPTION_KEYS", keys)

        rotate(now=database_now())

        assert not needs_fallback_key(last_operation(shop).action_url_sealed)
        assert visit(hand_off.link)["Location"] == hand_off.challenge


class TestReturn:
    def test_its_result_is_masked_in_logs(self, hand_off):
        url = hand_off.answer()

        assert url[-20:] not in mask(f"Error handling request {url}")

    def test_a_wrong_result_changes_nothing(self, shop):
        paid, failed, hand_off = (HandOff(shop) for _ in range(3))
        others = [url.partition("?")[2] for url in (paid.answer(), failed.answer("fail"))]

        for query in ("", "a=b", "redirectResult=%00%ff", *others):
            assert visit(f"{hand_off.link}/return?{query}")["Location"] == RETURN_URL
            assert hand_off.retry().json()["waiting_for"] == "buyer"
        Client().head(hand_off.answer())
        assert (last_operation(shop).continued_at, shop.orders()) == (None, [])

        visit(hand_off.answer())
        shop.deliver_events()
        assert [charge.retry().status for charge in (paid, failed, hand_off)] == [200, 402, 200]

    @pytest.mark.parametrize("result_code", ["Authorised", "Refused"])
    def test_a_response_without_our_reference_decides_nothing(self, shop, hand_off, result_code):
        body = json.dumps({"resultCode": result_code, "pspReference": "QFQTPCQ8HXSKGK82"})
        shop.provider().fault("error_after", path=DETAILS, status=200, body=body)
        visit(hand_off.answer())
        assert hand_off.retry().status == 202

        shop.deliver_events()
        assert hand_off.retry().status == 200

    @pytest.mark.parametrize(("result_code", "is_named"), [("Received", True), ("Pending", False)])
    def test_a_pending_response_waits_for_adyen(self, shop, hand_off, result_code, is_named):
        body = {"resultCode": result_code, "pspReference": "QFQTPCQ8HXSKGK82"}
        if is_named:
            request = json.loads(sent(shop, "/v72/payments")[0]["body"])
            body["merchantReference"] = request["reference"]
        shop.provider().fault("error_after", path=DETAILS, status=200, body=json.dumps(body))
        visit(hand_off.answer())

        assert visit(hand_off.link)["Location"] == RETURN_URL
        assert hand_off.retry().json()["waiting_for"] == "provider"
        assert last_operation(shop).reference == (body["pspReference"] if is_named else "")

    @pytest.mark.fast
    def test_another_amount_makes_no_order(self, shop, hand_off):
        shop.provider().fault("wrong_amount", path=DETAILS)
        visit(hand_off.answer())

        assert (last_operation(shop).error_code, shop.orders()) == ("amount_mismatch", [])

    @pytest.mark.fast("rate_limited")
    @pytest.mark.parametrize("fault", ["drop_before", "drop_after", "rate_limited"])
    def test_the_buyer_can_retry_under_the_same_key(self, shop, hand_off, fault):
        shop.provider().fault(fault, path=DETAILS)
        url = hand_off.answer()

        assert [visit(url).status_code for _ in range(2)] == [503, 302]
        assert len({request["idempotency_key"] for request in sent(shop)}) == 1
        assert (hand_off.retry().status, shop.provider().summary().charges) == (200, 1)

    def test_a_lost_response_is_neither_resent_nor_cancelled(self, shop):
        hand_off = HandOff(shop, "manual")
        shop.provider().fault("drop_after", path=DETAILS)
        visit(hand_off.answer())
        visit(f"{hand_off.link}/return?redirectResult=wrong")

        assert look_up(shop, after=2 * EXPIRY).is_unknown
        assert (len(sent(shop)), sent(shop, "/v72/cancels")) == (2, [])
        shop.deliver_events()
        assert hand_off.retry().status == 200

    def test_it_stops_a_cancellation_that_an_earlier_look_up_decided(self, shop, stripe, hand_off):
        charge = last_operation(shop)
        request, found = look_ups.look_up_request_for(charge), look_ups.fetch_outcome(charge)
        shop.provider().gate(shop.id, path=DETAILS, times=1)
        with Threads(1) as pool:
            returned = pool.submit(visit, hand_off.answer())
            assert stripe.waiting_at(shop.id, at_least=1) == 1
            hand_offs.cancel(charge, request, found)
            stripe.open_gate(shop.id)
            returned.result()

        assert (hand_off.retry().status, sent(shop, "/v72/cancels")) == (200, [])


class TestAbandoned:
    def test_a_late_return_is_cancelled(self, shop, hand_off):
        shop.let_time_pass(EXPIRY)
        assert visit(hand_off.answer())["Location"] == RETURN_URL
        assert (sent(shop), hand_off.pay_another_way().status) == ([], 409)

        shop.deliver_events()
        assert hand_off.retry().json()["decline_code"] == "authentication_expired"
        assert hand_off.pay_another_way().status == 200

    @pytest.mark.parametrize(("is_paid", "status"), [(False, 402), (True, 200)])
    def test_a_failed_cancellation_keeps_the_hold(self, shop, hand_off, is_paid, status):
        shop.provider().configure(cancels_challenges=False, needs_details=False)
        look_up(shop, after=EXPIRY)
        shop.deliver_events()
        charge = look_up(shop, after=30 * 24 * 3600)
        assert charge.is_unknown
        assert impossible_verdicts(charge, look_ups.fetch_outcome(charge)) == {}

        hand_off.answer() if is_paid else shop.provider().act("close_offers")
        shop.deliver_events()
        assert hand_off.retry().status == status

    def test_a_stopped_mandate_withholds_the_second_request(self, shop):
        mandate = new_mandate(shop)
        hand_off = HandOff(shop, mandate=mandate)
        change_mandate(shop, mandate, "revoke")

        visit(hand_off.answer())
        assert (sent(shop), spent_and_held(shop, mandate)) == ([], (0, 3500))
        shop.deliver_events()

        assert hand_off.retry().json()["decline_code"] == "mandate_stopped"
        assert spent_and_held(shop, mandate) == (0, 0)

    def test_resuming_the_mandate_does_not_undo_a_cancellation(self, shop):
        mandate = new_mandate(shop)
        hand_off = HandOff(shop, mandate=mandate)
        change_mandate(shop, mandate, "suspend")
        look_up(shop)
        assert change_mandate(shop, mandate, "resume").status == 200

        visit(hand_off.answer())
        assert sent(shop) == []


class TestRestore:
    def test_nothing_is_sent_until_payments_are_reconciled(self, shop, hand_off):
        Merchant.objects.filter(id=shop.id).update(restored_since=Now())

        assert visit(hand_off.answer()).status_code == 503
        look_up(shop, after=EXPIRY)
        assert sent(shop) == sent(shop, "/v72/cancels") == []

    def test_a_retry_revives_a_lost_challenge(self, shop, hand_off):
        lose_purchase(hand_off.checkout)
        assert hand_off.retry().json()["next_action"]["url"] == hand_off.link

        visit(hand_off.answer())
        shop.deliver_events()

        assert hand_off.retry().status == 200
        assert (len(shop.orders()), shop.provider().summary().charges) == (1, 1)
