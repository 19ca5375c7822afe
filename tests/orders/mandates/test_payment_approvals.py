"""Payments above `approval_above`. The table of completion cases covers each protocol."""

from datetime import timedelta
from functools import partial

import pytest
from django.db.models import F

from orders.mandates.confirmations import CannotDecide, UserRequired
from orders.models import CheckoutSession, ConfirmationIntent, Mandate
from tests.orders.api.late_money import fail_as_not_sent, post_cancel
from tests.orders.erasure.scans import erase
from tests.orders.mails.conftest import mails as mails
from tests.orders.mails.test_notices import add_email, received
from tests.orders.mandates.test_reservations import late_charge
from tests.orders.payouts.test_paypal import resolve, unknown
from tests.orders.ui.spending.pages import BASE, text
from tests.support.database.threads import at_once
from tests.support.providers.modes import go_live
from tests.support.shops.shop import open_shop
from tests.support.shops.stores import add_product, change_cart, open_cart
from tests.support.shops.users import member_of
from tests.support.spending.cards import new_card
from tests.support.spending.confirmations import decide, decide_newest, intents, post_intent
from tests.support.spending.mandates import (
    change_mandate,
    new_mandate,
    purchase,
    set_limits,
    spent_and_held,
)
from tests.support.spending.payouts import Payee, connect, new_beneficiary, new_payee

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("stripe")]
ADDRESS = {"line1": "12 Mill Lane", "city": "Leeds", "postal_code": "LS1 1AA", "country": "GB"}
REQUIRED = "approval_required"


def code(response):
    return "paid" if response.status == 200 else response.json().get("code")


def statuses(shop):
    return [intent["status"] for intent in intents(shop)]


def let_hours_pass(shop, hours):
    for model in (ConfirmationIntent, CheckoutSession):
        earlier = F("expires_at") - timedelta(hours=hours)
        model.objects.filter(merchant=shop.id).update(expires_at=earlier)


@pytest.fixture
def payee(acme):
    return new_payee(acme, approval_above=2000, max_total=6000)


@pytest.fixture
def mandate(acme):
    return new_mandate(acme, approval_above=2000)


@pytest.fixture
def cart(acme):
    add_product(acme)
    return open_cart(acme, shipping_address=ADDRESS, expires_in=600)


@pytest.fixture
def complete(acme, mandate, cart):
    """Repeat a completion that awaits approval."""
    complete = partial(acme.complete, cart, "k", mandate=mandate)
    assert code(complete()) == REQUIRED
    return complete


class TestPayout:
    def test_requests_one_approval_and_pays_once_under_concurrent_retries(self, acme, payee, mails):
        manager = member_of(acme, "manager")
        email = add_email(manager)
        retries = [partial(payee.pay, "<b>7", key=f"k{index % 3}") for index in range(6)]

        responses = at_once(*retries)

        assert {(response.status, code(response)) for response in responses} == {(409, REQUIRED)}
        assert (connect(acme).transfers(), payee.spent_and_held()) == ([], (0, 0))
        [intent], [mail] = intents(acme), received(mails, email)
        assert mail.startswith("[Test] Payout of 25.00 USD needs approval")
        assert responses[0].json()["approval_url"] == intent["approval_url"]
        assert intent["approval_url"] in mail
        form = f"{BASE}/approvals/{intent['id']}/approve"
        page = manager.see(form)
        assert all(fact in page for fact in ("25.00", "Northwind Printing", "acct_", "&lt;b&gt;7"))

        manager.do(form)
        at_once(*retries)

        assert (len(connect(acme).transfers()), statuses(acme)) == (1, ["used"])

    @pytest.mark.extended
    def test_is_approved_only_as_it_was_requested(self, acme):
        first, second = new_beneficiary(acme), new_beneficiary(acme)
        payee = Payee(
            acme, first, new_mandate(acme, beneficiaries=[first, second], approval_above=0)
        )
        payee.pay()
        decide_newest(acme, "approve")

        others = [
            payee.pay(amount=2501),
            payee.pay("INV-2"),
            payee.pay(role="merchant"),
            Payee(acme, second, payee.mandate).pay(),
            payee.under_another_mandate(approval_above=0).pay(),
        ]

        assert ({code(other) for other in others}, code(payee.pay())) == ({REQUIRED}, "paid")

    def test_is_subject_to_the_limits_before_and_after(self, acme, payee):
        assert (code(payee.pay(amount=6001)), intents(acme)) == ("mandate_limit_exceeded", [])
        payee.pay(amount=5000)
        decide_newest(acme, "approve")

        assert code(payee.pay("INV-2", amount=2000)) == "paid"
        assert code(payee.pay(amount=5000)) == "mandate_limit_exceeded"

    @pytest.mark.fast
    def test_cannot_be_approved_or_invented_with_an_api_key(self, acme, payee):
        intent_id = payee.pay().json()["confirmation_intent_id"]

        with pytest.raises(UserRequired):
            decide(acme, intent_id, "approve", actor="agent:default")
        assert post_intent(acme, "payout").status == 400

    def test_is_requested_again_after_expiry_but_not_soon_after_rejection(self, acme, payee):
        payee.pay()
        let_hours_pass(acme, 25)
        payee.pay()
        decide_newest(acme, "approve")
        let_hours_pass(acme, 25)
        assert code(payee.pay()) == REQUIRED
        decide_newest(acme, "reject")
        let_hours_pass(acme, 6 * 24)

        assert code(payee.pay()) == "approval_rejected"
        assert statuses(acme) == ["rejected", "expired", "expired"]

    @pytest.mark.fast
    def test_stays_rejected_when_the_threshold_is_removed(self, acme, payee):
        payee.pay()
        decide_newest(acme, "reject")
        set_limits(acme, payee.mandate, approval_above=None)

        assert [code(payee.pay()), code(payee.pay("INV-2"))] == ["approval_rejected", "paid"]

    def test_leaves_no_open_intent_when_it_passes_a_raised_threshold(self, acme, payee):
        payee.pay()
        decide_newest(acme, "approve")
        payee.pay("INV-2")
        set_limits(acme, payee.mandate, approval_above=3000)

        assert [code(payee.pay()), code(payee.pay("INV-2"))] == ["paid", "paid"]
        assert statuses(acme) == ["expired", "used"]

    def test_approved_as_a_test_sends_no_real_money(self):
        shop = open_shop("acme", handlers=("paypal",))
        payee = new_payee(shop, approval_above=0)
        payee.pay()
        decide_newest(shop, "approve")
        go_live(shop)

        assert code(payee.pay()) == REQUIRED

    @pytest.mark.fast
    def test_needs_a_new_approval_after_an_unproven_failure(self):
        shop = open_shop("acme", handlers=("paypal",))
        payee = new_payee(shop, approval_above=0)
        payee.pay()
        decide_newest(shop, "approve")
        resolve(shop, unknown(payee, "drop_after"), "failed")

        assert code(payee.pay()) == REQUIRED

    def test_cannot_flood_the_managers(self, acme, payee):
        problems = [payee.pay(f"INV-{number}").json() for number in range(21)]

        assert ["confirmation_intent_id" in row for row in problems] == [True] * 20 + [False]
        assert problems[-1]["code"] == REQUIRED
        decide_newest(acme, "approve")
        assert "confirmation_intent_id" in payee.pay("INV-20").json()


class TestPurchase:
    @pytest.mark.fast
    def test_has_a_day_for_the_decision_and_a_day_to_pay(self, acme, complete):
        let_hours_pass(acme, 23)
        decide_newest(acme, "approve")
        let_hours_pass(acme, 23)

        assert code(complete()) == "paid"

    @pytest.mark.fast
    def test_keeps_the_deadline_of_a_merchants_checkout(self, acme, mandate):
        purchase(acme, mandate, expires_in=600)
        decide_newest(acme, "approve")
        let_hours_pass(acme, 1)

        assert statuses(acme) == ["expired"]

    def test_needs_a_new_approval_for_another_address(self, acme, cart, complete):
        decide_newest(acme, "approve")
        change_cart(acme, cart, shipping_address=ADDRESS | {"line1": "1 Other Road"})

        assert (code(complete()), statuses(acme)) == (REQUIRED, ["pending", "expired"])

    @pytest.mark.fast
    @pytest.mark.parametrize("reason", ["changed", "canceled", "revoked"])
    def test_cannot_be_approved_once_it_is_obsolete(self, acme, mandate, cart, complete, reason):
        if reason == "changed":
            change_cart(acme, cart, buyer={"name": "Eve"})
        elif reason == "canceled":
            acme.call("POST", f"/checkout/{cart}/cancel", {})
        else:
            change_mandate(acme, mandate, "revoke")

        with pytest.raises(CannotDecide, match=reason):
            decide_newest(acme, "approve")

    def test_keeps_its_approval_only_once_it_is_proven_unsent(self, acme, stripe, complete):
        decide_newest(acme, "approve")
        stripe.fault("drop_before", account=acme.account, method="POST")
        assert (complete().status, statuses(acme)) == (202, ["used"])
        fail_as_not_sent(acme, "k")

        assert (code(complete()), statuses(acme)) == ("paid", ["used"])

    def test_loses_its_approval_when_the_merchant_cancels_it(self, acme, mandate, cart, complete):
        decide_newest(acme, "approve")
        post_cancel(acme, complete(headers={"Prefer": "respond-async"}).json())

        assert code(acme.complete(cart, "other", mandate=mandate)) == REQUIRED

    @pytest.mark.parametrize(
        ("decision", "result", "status"),
        [("reject", "approval_rejected", "rejected"), (None, "paid", "expired")],
    )
    def test_finds_its_intent_after_the_threshold_is_removed(
        self, acme, mandate, complete, decision, result, status
    ):
        if decision:
            decide_newest(acme, decision)
        set_limits(acme, mandate, approval_above=None)

        assert (code(complete()), statuses(acme)) == (result, [status])

    def test_can_be_rejected_after_a_decline(self, acme, mandate, cart, complete):
        decide_newest(acme, "approve")
        assert complete("pm_card_chargeDeclined").status == 402
        decide_newest(acme, "reject")

        assert code(acme.complete(cart, "other", mandate=mandate)) == "approval_rejected"

    def test_is_recovered_without_approval_if_it_has_been_paid(self, acme, stripe):
        mandate = new_mandate(acme)
        require = partial(Mandate.objects.filter(id=mandate).update, approval_above=0)
        _, retry = late_charge(acme, stripe, mandate, require)

        assert (code(retry()), intents(acme)) == ("paid", [])
        assert spent_and_held(acme, mandate) == (3500, 0)

    @pytest.mark.fast
    def test_shows_the_cart_without_storing_the_buyer_or_token(self, acme, cart, complete):
        manager, path = member_of(acme, "manager"), f"{BASE}/approvals/{intents(acme)[0]['id']}"
        page = text(manager.see(path))
        assert all(fact in page for fact in ("30.00 USD", "The mug", "12 Mill Lane"))

        erase(acme.id, "--checkout", cart, "--yes")

        kept = manager.see(path) + str(list(ConfirmationIntent.objects.values()))
        assert [word for word in ("Mill Lane", "pm_card") if word in kept] == []


class TestCardPayment:
    def test_is_declined_until_it_is_approved_and_then_passes_once(self, acme):
        card = new_card(acme, approval_above=2000)
        assert not card.decide(card.swipe(2500))
        assert REQUIRED in str(card.authorizations())

        member_of(acme, "manager").do(f"{BASE}/approvals/{intents(acme)[0]['id']}/approve")

        assert not card.decide(card.swipe(2500, merchant_data={"name": "Another seller"}))
        assert [card.decide(card.swipe(2500)) for _ in range(2)] == [True, False]

    @pytest.mark.fast
    def test_cannot_pass_the_threshold_by_an_increment(self, acme):
        card = new_card(acme, approval_above=2000)
        authorization = card.pay(1500)
        card.issuing.increment(authorization, 1000)

        assert not card.decide(authorization)
        assert intents(acme)[0]["body"]["amount"] == 2500
