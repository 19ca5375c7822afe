"""A buyer pays at their bank, and is charged at most once whatever they do there."""

import json
import re
from datetime import UTC, datetime, timedelta
from functools import partial

import pytest
from django.db.models import F

from orders.clock import database_now
from orders.erasure.erase_buyer import erase_buyer
from orders.erasure.selection import Selection
from orders.handlers.stripe.client import client_for
from orders.handlers.stripe.rejections import bank_rejection, charge_rejection
from orders.models import BalanceTransaction, Consent, Merchant, Operation, Order
from orders.payments.look_up import look_up, look_up_due
from orders.reconciliation.discrepancies import ReconciliationCounts
from orders.reconciliation.read_balances import read_balance
from orders.reconciliation.reconcile_provider import reconcile_provider
from orders.reports.exports import PLAIN, operation_rows, order_rows
from orders.reports.money_movements import movement_rows
from tests.orders.mails.conftest import mails as mails
from tests.orders.mails.test_notices import received
from tests.protocols.guests import tab_of
from tests.protocols.ucp import Ucp
from tests.support.buyers.bank_payments import CURRENCIES, NAMES, open_at_bank, sell_in
from tests.support.buyers.budgets import Assistant, pay_at_stripe, stocked, sync_consents
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key
from tests.support.shops.stores import open_cart
from tests.support.shops.users import member_of
from tests.support.spending.mandates import change_mandate, new_mandate, spent_and_held

pytestmark = pytest.mark.slow

each_method = pytest.mark.parametrize("method", CURRENCIES)


@pytest.fixture
def shop(acme):
    return stocked(sell_in(acme, "eur"))


def new_tab(shop, **fields):
    return Tab(shop, open_cart(shop, shipping_address=ADDRESS, **fields))


def start(shop, method="ideal"):
    """Return the buyer's tab, and the payment that waits at their bank."""
    tab = new_tab(sell_in(shop, CURRENCIES[method]))
    assert "/pay/" in tab.pay(tab.card(method))["url"]
    (payment,) = open_at_bank(shop)
    return tab, payment


def paid(shop, stripe, method="ideal"):
    tab, payment = start(shop, method)
    stripe.authenticate(payment)
    shop.deliver_events()
    return tab, Order.objects.get(merchant=shop.id)


def charges(shop):
    return [payment.captured for payment in shop.provider().payments() if payment.captured]


def offered(tab):
    return json.loads(re.search(r'id="config"[^>]*>(.*?)</script>', tab.text)[1])["bankMethods"]


def check(shop):
    charge = Operation.objects.filter(merchant=shop.id).latest("created_at")
    look_up(charge.id, actor="system:tests", now=database_now())
    return Operation.objects.get(id=charge.id)


def column(rows, name="payment_method"):
    header, *lines = rows
    return [line[header.index(name)] for line in lines if len(line) == len(header)]


class TestOffer:
    @pytest.mark.extended
    @pytest.mark.parametrize(
        ("currency", "methods"),
        [
            ("eur", ["ideal", "bancontact", "eps", "p24"]),
            ("pln", ["p24", "blik"]),
            ("chf", ["twint"]),
            ("usd", []),
        ],
    )
    def test_follows_the_currency(self, shop, currency, methods):
        assert offered(new_tab(sell_in(shop, currency))) == methods

    def test_follows_the_merchants_settings(self, shop, stripe):
        stripe.configure_account(shop.account, payment_methods=["bancontact", "blik"])

        assert offered(new_tab(shop)) == ["bancontact"]

    def test_a_card_pays_if_the_key_cannot_read_the_settings(self, shop, stripe):
        without = ["payment_method_configurations:read"]
        key = stripe.restricted_key(shop.account, without=without)
        shop.set_stripe_key(key)
        tab = new_tab(shop)

        assert offered(tab) == []
        assert tab.pay(tab.card())["error"] == ""
        assert len(shop.orders()) == 1

    @pytest.mark.extended
    def test_a_slow_stripe_does_not_hold_up_the_page(self, shop, stripe):
        stripe.gate(
            shop.id, account=shop.account, path="/v1/payment_method_configurations", times=1
        )
        try:
            assert offered(new_tab(shop)) == []
        finally:
            stripe.open_gate(shop.id)

    @pytest.mark.extended
    def test_manual_capture_takes_only_cards(self, shop):
        checkout = shop.checkout(currency="eur", capture="manual")
        tab = Tab(shop, checkout)

        assert offered(tab) == []
        assert "cannot be used" in tab.pay(tab.card("ideal"))["error"]
        assert shop.provider().payments() == []

    def test_a_bank_payment_cannot_grant_a_budget(self, shop):
        assistant = Assistant.of(shop)

        result = assistant.buyer_pays(assistant.cart(), "ideal", budget="100.00")

        assert "cannot be saved" in result["error"]
        assert shop.provider().payments() == []

    @pytest.mark.extended
    def test_a_card_still_grants_a_budget(self, shop):
        assistant = Assistant.of(shop)

        assert assistant.grant().token.startswith("pm_")
        assert assistant.pay_saved(assistant.cart())["status"] == "completed"

    @pytest.mark.extended
    def test_a_token_pays_only_its_own_checkout_and_only_on_the_page(self, shop):
        token = new_tab(shop).card("ideal")

        assert "could not be verified" in new_tab(shop).pay(token)["error"]
        assert shop.complete(shop.checkout(currency="eur"), new_key(), token).status >= 400
        assert shop.provider().payments() == []


class TestAtTheBank:
    @pytest.mark.fast
    def test_the_order_and_receipt_come_without_a_return_or_a_webhook(self, shop, stripe, mails):
        _, payment = start(shop)

        stripe.authenticate(payment)
        shop.let_time_pass(60)
        list(look_up_due(actor="system:tests", time_limit=timedelta(minutes=1)))

        assert (len(shop.orders()), charges(shop)) == (1, [3000])
        (receipt,) = received(mails, EMAIL)
        assert "Paid with iDEAL" in receipt

    def test_fifty_retries_start_one_payment(self, shop, stripe):
        tab = new_tab(shop)
        press = partial(tab.pay, tab.card("ideal"), key=new_key())

        results = at_once(*[press] * 50)
        (payment,) = open_at_bank(shop)
        stripe.authenticate(payment)
        results += at_once(shop.deliver_events, *[press] * 10)[1:]

        assert len(shop.provider().requests(kind="charge")) == 1
        assert (len(shop.orders()), charges(shop)) == (1, [3000])
        assert not any("No money" in result["error"] for result in results)

    @pytest.mark.fast
    def test_nobody_can_pay_another_way_while_the_banks_page_is_open(self, shop, stripe):
        tab = new_tab(shop)
        card = tab.card()
        tab.pay(tab.card("ideal"))
        (payment,) = open_at_bank(shop)
        charge = Operation.objects.get(merchant=shop.id)
        path = f"/merchants/{shop.id}/operations/{charge.id}/end-authentication"

        tab.pay(card)
        tab.send("POST", f"{tab.link}/end-authentication", f"operation={charge.id}")
        refused = shop.call("POST", path, {}, role="merchant", key=new_key())
        shop.let_time_pass(59 * 60)
        check(shop)
        stripe.authenticate(payment, late=True)  # which would pay even a cancelled intent
        shop.deliver_events()

        assert (refused.status, "iDEAL" in refused.json()["detail"]) == (409, True)
        assert (len(shop.orders()), charges(shop)) == (1, [3000])

    def test_a_payment_that_never_ends_is_cancelled_without_a_promise(self, shop):
        tab, _ = start(shop)

        shop.let_time_pass(2 * 3600)

        assert check(shop).decline_code == "bank_unanswered"
        assert "Do not finish it at your bank" in tab.go(tab.link)
        assert "No money was taken" not in tab.text
        page = member_of(shop, "manager").see(f"/orders/{check(shop).checkout_id}")
        assert ("Not confirmed" in page, "No money was taken" in page) == (True, False)

    @pytest.mark.parametrize(
        "code", ["payment_method_provider_decline", "payment_method_not_available"]
    )
    def test_a_banks_refusal_is_a_decline_whatever_its_type(self, code):
        error, facts = {"type": "invalid_request_error", "code": code}, {"response": {}}

        assert bank_rejection(error, facts).result == "declined"
        assert charge_rejection(error, facts).misconfigured  # as before, for an agent's token

    @pytest.mark.extended
    def test_a_page_from_before_the_upgrade_is_told_to_reload(self, shop):
        assert "Reload the page" in new_tab(shop).pay("pm_card_visa")["error"]

    @pytest.mark.extended
    def test_money_on_a_cancelled_payment_is_reported(self, shop, stripe):
        tab, payment = start(shop)
        shop.let_time_pass(2 * 3600)
        check(shop)
        tab.go(tab.link)
        tab.pay(tab.card())

        stripe.authenticate(payment, late=True)
        shop.deliver_events()

        assert len(shop.orders()) == 1
        assert Operation.objects.get(merchant=shop.id, reference=payment).contradicted_by

    def test_a_processing_payment_is_held_past_its_deadline(self, shop, stripe):
        tab, payment = start(shop)

        stripe.authenticate(payment, processing=True)
        shop.let_time_pass(3 * 3600)
        assert (check(shop).waiting_for, "Do not pay again" in tab.go(tab.link)) == (
            "provider",
            True,
        )
        stripe.authenticate(payment)

        assert check(shop).status == "succeeded"

    def test_a_lost_response_keeps_the_method_and_its_page(self, shop):
        tab = new_tab(shop)
        shop.provider().fault("drop_after", kind="charge")

        tab.pay(tab.card("bancontact"))
        shop.let_time_pass(120)
        check(shop)

        assert "Confirm this Bancontact payment" in tab.go(tab.link)
        assert "Cancel this payment<" not in tab.text

    def test_a_wrong_blik_code_can_be_corrected(self, shop, stripe):
        tab = new_tab(sell_in(shop, "pln"))

        result = tab.pay(tab.card("blik", email="invalid_code@example.com"))

        assert "Your BLIK code is wrong or has expired" in result["error"]
        assert "/pay/" in tab.pay(tab.card("blik"))["url"]


class TestMandates:
    @pytest.mark.extended
    @pytest.mark.parametrize("limit", [100, 10_000])
    def test_the_banks_approval_waives_a_mandate(self, shop, stripe, limit):
        mandate = new_mandate(shop, currency="eur", max_total=limit, enforce=True)

        _, order = paid(shop, stripe)

        assert (order.amount_captured, order.mandate_id) == (3000, None)
        assert spent_and_held(shop, mandate) == (0, 0)

    @pytest.mark.extended
    def test_a_revoked_mandate_does_not_cancel_an_open_payment(self, shop):
        mandate = new_mandate(shop, currency="eur", max_total=10_000, enforce=True)
        _, payment = start(shop)

        assert change_mandate(shop, mandate, "revoke").status == 200
        check(shop)

        assert open_at_bank(shop) == [payment]

    def test_a_bank_payment_needs_no_managers_approval(self, shop):
        new_mandate(shop, currency="eur", max_total=10_000, approval_above=100, enforce=True)
        tab = new_tab(shop)
        assert "no confirmation" in pay_at_stripe(tab, "attempted")["error"]

        assert "/pay/" in tab.pay(tab.card("ideal"))["url"]

    @pytest.mark.extended
    @pytest.mark.parametrize("limit", [100, 10_000])
    def test_the_client_secret_cannot_swap_in_an_unchallenged_card(self, shop, stripe, limit):
        new_mandate(shop, currency="eur", max_total=limit, enforce=True)
        _, payment = start(shop)

        swap_card(shop, stripe, payment, "pm_sandbox_attempted")

        assert check(shop).error_code == "challenge_missing"
        assert (shop.orders(), charges(shop)) == ([], [])

    @pytest.mark.extended
    def test_the_client_secret_cannot_swap_the_card_of_a_budget(self, shop, stripe):
        assistant = Assistant.of(shop)
        tab = assistant.tab(assistant.cart())
        tab.pay(tab.card(), budget="100.00")

        swap_card(shop, stripe, *open_at_bank(shop), "pm_sandbox_attempted")
        check(shop)
        sync_consents()

        assert charges(shop) == [3000]
        assert Consent.objects.get(connection=assistant.connection).token == ""


def swap_card(shop, stripe, payment, card):
    stripe.authenticate(payment, succeed=False)
    confirm = client_for(shop.account, stripe.base_url).v1.payment_intents.confirm
    confirm(payment, {"payment_method": card, "return_url": "https://agent.example"})


class TestAfterwards:
    @pytest.mark.sample("p24")
    @each_method
    def test_pages_and_exports_name_the_method(self, shop, stripe, method):
        tab, order = paid(shop, stripe, method)
        shop.order_action(order.id, "refund")
        read_balance(Merchant.objects.get(id=shop.id), time_limit=timedelta(minutes=1))
        movements = BalanceTransaction.objects.filter(merchant=shop.id)
        name = NAMES[method]

        assert f"Paid with {name}" in tab.go(tab.link)
        assert name in tab.go(f"{tab.link}/receipt")
        assert name in member_of(shop, "manager").see(f"/orders/{order.id}")
        assert column(order_rows(Order.objects.filter(id=order.id))) == [name]
        assert column(operation_rows(Operation.objects.filter(merchant=shop.id))) == [name] * 2
        rows = movement_rows(movements, csv_format=PLAIN, complete_until=None)
        assert set(column(rows)) == {name}

    @pytest.mark.extended
    def test_a_dispute_and_an_erasure_keep_the_method(self, shop, stripe):
        _, order = paid(shop, stripe)
        page = partial(member_of(shop, "manager").see, f"/orders/{order.id}")
        assert "Disputed" not in page()
        stripe.dispute(Operation.objects.get(order=order).reference, account=shop.account)
        shop.deliver_events()
        assert "Disputed" in page()

        selection = Selection(merchant_id=shop.id, email=EMAIL)
        erase_buyer(selection, force=True, actor="system:test", now=database_now())

        assert EMAIL not in str(list(Operation.objects.filter(order=order).values()))
        assert column(order_rows(Order.objects.filter(id=order.id))) == ["iDEAL"]

    @pytest.mark.extended
    def test_a_ucp_platform_sees_the_payment_and_cannot_add_its_own(self, shop, stripe):
        platform = Ucp.of(shop)
        created = platform.create().json()
        tab = tab_of(shop, {"id": created["id"], "buyer_url": created["continue_url"]})
        tab.pay(tab.card("ideal"))

        assert platform.complete(created["id"]).json().get("status") != "completed"
        stripe.authenticate(*open_at_bank(shop))
        shop.deliver_events()

        assert platform.get(created["id"]).json()["status"] == "completed"
        assert len(charges(shop)) == 1

    def test_reconciliation_names_the_method(self, shop, stripe):
        _, payment = start(shop, "eps")
        stripe.authenticate(payment)
        now = datetime.now(UTC)

        (found,) = reconcile_provider(
            merchant=Merchant.objects.get(id=shop.id),
            handler="stripe",
            begin=now - timedelta(minutes=5),
            end=now + timedelta(minutes=1),
            actor="system:test",
            counts=ReconciliationCounts(),
        )

        assert (found.repaired, "EPS" in found.detail) == (True, True)

    @pytest.mark.extended
    @each_method
    def test_a_refund_is_pending_until_the_bank_confirms(self, shop, stripe, method):
        _, order = paid(shop, stripe, method)

        assert shop.order_action(order.id, "refund").status == 202
        assert shop.order(order.id)["amount_refund_pending"] == 3000
        shop.catch_up()

        assert shop.order(order.id)["amount_refunded"] == 3000
        refund = Operation.objects.get(order=order, type="refund")
        assert bool(refund.trace_reference) == (method in ("p24", "blik"))

    @pytest.mark.extended
    def test_a_failed_refund_can_be_sent_again(self, shop, stripe):
        _, order = paid(shop, stripe)
        shop.order_action(order.id, "refund")

        stripe.end_refund(Operation.objects.get(order=order, type="refund").reference, "failed")
        shop.deliver_events()

        assert shop.order(order.id)["amount_refund_pending"] == 0
        assert shop.order_action(order.id, "refund").status == 202

    def test_a_refund_past_the_time_limit_is_warned_about_and_declined(self, shop, stripe):
        _, order = paid(shop, stripe)
        form = partial(member_of(shop, "manager").see, f"/orders/{order.id}/refund")
        assert "180 days" not in form()

        Order.objects.filter(id=order.id).update(created_at=F("created_at") - timedelta(181))
        stripe.shift_clock(181 * 86400)
        try:
            warned, declined = form(), shop.order_action(order.id, "refund")
        finally:
            stripe.reset_clock()

        assert "iDEAL payments can usually be refunded for only 180 days" in warned
        assert (declined.status, "180 days" in declined.json()["detail"]) == (402, True)
        assert shop.order(order.id)["amount_refund_pending"] == 0
