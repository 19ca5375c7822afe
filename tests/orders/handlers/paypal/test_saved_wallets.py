"""Saving the buyer's PayPal wallet with a payment, and charging it off-session."""

from __future__ import annotations

import json
from dataclasses import replace
from datetime import timedelta

import pytest

from orders.handlers.base import Result
from orders.handlers.payment_forms import Browser
from orders.handlers.paypal.charges import prepare_saved
from orders.handlers.paypal.form import PayPalForm
from orders.handlers.paypal.handler import PayPalHandler
from orders.handlers.vaults import REPORTED, SavedMethod, SavingCharge, VaultUnavailable
from orders.models import Operation
from tests.orders.buyers.test_succession import grant
from tests.orders.handlers.adyen.support import last_operation, look_up
from tests.orders.handlers.paypal.calls import (
    DETAILS,
    charge_request,
    handler_of,
    look_up_for,
    start,
)
from tests.orders.handlers.paypal.test_form import press
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import ADDRESS
from tests.support.database.restores import lose_purchase
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow


@pytest.fixture
def assistant(shop, settings):
    settings.SARVEX_DUPLICATE_WAIT = timedelta(milliseconds=10)
    return Assistant.of(stocked(shop))


@pytest.fixture
def consent(assistant):
    return assistant.grant()


def saved_wallet(shop, *, capture=True, **button):
    """Pay with an order that asks to save the wallet, and return the saved method."""
    handler, redirect = handler_of(shop), start(shop, capture=capture, saves_method=True)
    press(redirect, **button or {"choice": "complete"})
    paid = handler.charge(charge_request(redirect.token, capture=capture, saves_method=True))
    assert paid.result is Result.SUCCEEDED
    saving = SavingCharge(customer="", reference=paid.reference, token="")
    return handler.vault().find(replace(saving, reported=paid.details[REPORTED]))


def captured(paypal):
    return [payment.captured for payment in paypal.payments() if payment.captured]


class TestSaving:
    def test_each_consent_gets_its_own_token(self, shop):
        first, second = saved_wallet(shop), saved_wallet(shop)

        assert first.payment_method == {"type": "paypal"}
        assert first.token != second.token
        assert "" != first.customer != second.customer

    def test_an_authorisation_saves_the_wallet_and_can_use_it(self, shop, paypal):
        token = saved_wallet(shop, capture=False).token

        handler_of(shop).charge(charge_request(token, capture=False, is_saved_method=True))

        assert [payment.status for payment in paypal.payments()] == ["authorized"] * 2

    def test_a_guests_card_pays_without_being_saved(self, shop):
        assert saved_wallet(shop, result="complete") is None

    def test_waits_for_the_webhook_when_paypal_saves_later(self, shop, paypal, assistant):
        paypal.configure(vaults_late=True)
        assistant.buyer_pays(assistant.new_cart(1), budget="100")
        cart = assistant.new_cart()
        assert "not saved yet" in assistant.pay_saved(cart)["error"]["message"]

        shop.catch_up()

        assert assistant.pay_saved(cart)["status"] == "completed"

    def test_an_account_that_cannot_save_tells_the_buyer(self, paypal, assistant):
        paypal.configure(vault=False)
        cart = assistant.cart(1)

        assert "untick the box" in assistant.buyer_pays(cart, budget="100")["error"]
        assert not assistant.buyer_pays(cart)["error"]
        assert captured(paypal) == [1500]


class TestCharging:
    @pytest.mark.sample("challenge_later-payment_requires_action")
    @pytest.mark.parametrize(
        ("behaviour", "code"),
        [("challenge_later", "payment_requires_action"), ("decline_later", "payment_declined")],
    )
    def test_a_refused_order_cannot_be_paid_by_its_id(self, shop, assistant, behaviour, code):
        assistant.grant(behaviour=behaviour)
        assert assistant.pay_saved(assistant.cart())["error"]["code"] == code
        charge, sent = last_operation(shop), len(shop.provider().requests(kind="charge"))
        item = {"quantity": 1, "unit_amount": charge.amount}

        for token in (charge.prepared, charge.handler_request["token"]):
            checkout = shop.checkout(line_items=[item], shipping_amount=0)
            assert shop.complete(checkout, new_key(), token).status == 400

        assert len(shop.provider().requests(kind="charge")) == sent

    def test_a_payer_action_in_a_successful_response_is_a_decline(self, shop, paypal):
        body = {"id": "ORDER1234567890", "status": "PAYER_ACTION_REQUIRED"}
        paypal.fault("error_before", kind="charge", status=200, body=json.dumps(body))
        request = charge_request("wallet", is_saved_method=True, prepared=body["id"])

        outcome = handler_of(shop).charge(request)

        assert (outcome.result, outcome.requires_action) == (Result.DECLINED, True)

    @pytest.mark.extended
    def test_a_cancelled_or_deleted_wallet_is_declined(self, shop, paypal, assistant, consent):
        paypal.act("cancel_agreement", token=consent.token)
        errors = [assistant.pay_saved(assistant.cart())["error"]]
        consent = assistant.connection.consents.get(mandate=grant(assistant), ended_at=None)
        handler_of(shop).vault().remove(SavedMethod(token=consent.token, customer=""))
        errors.append(assistant.pay_saved(assistant.cart(3))["error"])

        assert [error["code"] for error in errors] == ["payment_declined"] * 2
        assert all("no longer available" in error["message"] for error in errors)

    @pytest.mark.fast
    def test_a_retry_pays_without_a_rejected_address(self, shop):
        request = charge_request(
            saved_wallet(shop).token,
            is_saved_method=True,
            order=DETAILS,
            shipping=ADDRESS | {"state": "CA", "postal_code": "95000"},
        )
        handler = handler_of(shop)

        assert handler.charge(request).code == "address_rejected"
        assert handler.charge(request).result is Result.SUCCEEDED

    def test_a_lost_request_is_retried_also_after_its_order_expired(
        self, shop, paypal, assistant, consent
    ):
        cart, key = assistant.cart(), new_key()
        paypal.fault("drop_before", kind="charge")
        assert assistant.pay_saved(cart, key)["status"] == "pending"
        first = look_up(shop, after=600)
        assert first.error_code == "not_sent"
        paypal.act("purge_order", payment=first.prepared)

        assert assistant.pay_saved(cart, key)["status"] == "completed"
        assert captured(paypal) == [1500, 3000]

    @pytest.mark.sample("drop_after-succeeded-charges0")
    @pytest.mark.parametrize(
        ("fault", "status", "charges"),
        [("drop_after", "succeeded", [1500, 3000]), ("drop_before", "failed", [1500])],
    )
    @pytest.mark.usefixtures("consent")
    def test_a_look_up_finds_an_order_whose_id_was_lost(
        self, shop, paypal, assistant, fault, status, charges
    ):
        paypal.fault(fault, kind="charge")
        assert assistant.pay_saved(assistant.cart())["status"] == "pending"
        Operation.objects.filter(id=last_operation(shop).id).update(prepared="")

        assert look_up(shop, after=600).status == status
        assert captured(paypal) == charges

    @pytest.mark.parametrize("change", [{"first_sent_ago": timedelta(1)}, {"credentials": "other"}])
    def test_only_the_report_proves_an_absence_if_the_key_may_be_unknown(self, shop, change):
        handler = handler_of(shop)
        fields = {"first_sent_ago": timedelta(minutes=10), "credentials": handler.credentials}
        request = look_up_for(charge_request("wallet"), is_saved_method=True)

        outcome = handler.look_up_charge(replace(request, **fields | change))

        assert not outcome.absent_at

    def test_a_404_for_a_readable_order_means_an_unknown_wallet(self, shop, paypal):
        body = {"name": "RESOURCE_NOT_FOUND", "details": [{"issue": "INVALID_RESOURCE_ID"}]}
        paypal.fault("error_before", kind="charge", status=404, body=json.dumps(body))

        outcome = handler_of(shop).charge(charge_request("wallet", is_saved_method=True))

        assert outcome.decline_code == "payment_method_removed"

    def test_a_retry_after_a_restore_finds_the_lost_charge(self, shop, paypal, assistant, consent):
        cart, key = assistant.cart(), new_key()
        order_id = assistant.pay_saved(cart, key)["order_id"]
        lose_purchase(cart)

        assert assistant.pay_saved(cart, key)["order_id"] == order_id
        assert captured(paypal) == [1500, 3000]


class TestATapThatAnEarlierReleaseStored:
    BROWSER = Browser(origin="https://pay.example")

    def test_is_not_sent_as_the_merchants_own_payment(self, shop, paypal):
        request = charge_request(saved_wallet(shop).token, is_saved_method=True)

        outcome = handler_of(shop).charge(replace(request, browser=self.BROWSER))

        assert (outcome.result, outcome.forbids_retry) == (Result.DECLINED, False)
        assert captured(paypal) == [3500]

    def test_finds_the_payment_that_it_made(self, shop, paypal):
        request = charge_request(saved_wallet(shop).token, is_saved_method=True)
        paid = handler_of(shop).charge(request)

        outcome = handler_of(shop).charge(replace(request, browser=self.BROWSER))

        assert (outcome.result, outcome.reference) == (Result.SUCCEEDED, paid.reference)
        assert captured(paypal) == [3500, 3500]

    @pytest.mark.usefixtures("consent")
    def test_is_resolved_by_a_look_up(self, shop, paypal, assistant, monkeypatch):
        def prepare_without_browser(handler, request):
            return prepare_saved(handler.client, replace(request, browser=None))

        paypal.fault("drop_after", kind="charge")
        with monkeypatch.context() as earlier_release:
            earlier_release.setattr(PayPalForm, "offers_tap", True)
            earlier_release.setattr(PayPalHandler, "prepare_charge", prepare_without_browser)
            assistant.tab(assistant.cart(), saved=True).pay()
        charge = last_operation(shop)
        assert (charge.status, charge.is_budget_purchase) == ("indeterminate", False)

        assert look_up(shop, after=600).status == "succeeded"
        assert captured(paypal) == [1500, 3000]


def test_removal_succeeds_only_if_paypal_confirms_it(shop, paypal):
    vault, method = handler_of(shop).vault(), saved_wallet(shop)
    for fault in ({"status": 403}, {"status": 404, "html": True}, {"status": 200, "body": "{}"}):
        paypal.fault("error_before", method="DELETE", **fault)
        with pytest.raises(VaultUnavailable):
            vault.remove(method)

    vault.remove(method)
    vault.remove(method)

    assert [entry["status"] for entry in paypal.requests(method="DELETE")][-2:] == [204, 404]
