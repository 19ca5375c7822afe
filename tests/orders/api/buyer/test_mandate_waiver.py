"""At Stripe, only a completed challenge or the assistant's signed-in buyer waives a mandate."""

from datetime import timedelta

import pytest
from django.db.models import F

from orders.clock import database_now
from orders.models import Merchant, Operation, Order
from orders.payments.look_up import look_up
from tests.support.buyers.budgets import Assistant, pay_at_stripe, stocked
from tests.support.buyers.buyer import ADDRESS, Tab
from tests.support.buyers.buyer_accounts import a_buyer
from tests.support.shops.stores import open_cart
from tests.support.spending.mandates import new_mandate, set_limits, spent_and_held

pytestmark = pytest.mark.slow

CREATE, CAPTURE, CANCEL = (f"/v1/payment_intents{end}" for end in ("", "/*/capture", "/*/cancel"))
NO_CHALLENGE = "reported no confirmation"
PAID, RELEASED = ([("captured", 3000)], 1), ([("canceled", 0)], 0)


@pytest.fixture
def shop(acme):
    new_mandate(stocked(acme), max_total=100, enforce=True)
    return acme


def new_tab(shop, buyer=None):
    return Tab(shop, open_cart(shop, shipping_address=ADDRESS), buyer=buyer)


def payment_state(shop):
    payments = [(payment.status, payment.captured) for payment in shop.provider().payments()]
    return payments, len(shop.orders())


def pay_without_returning(shop, behaviour):
    tab = new_tab(shop)
    tab.pay(tab.card(behaviour))
    (payment,) = shop.provider().payments()
    if payment.status == "pending":
        shop.provider().sandbox.authenticate(payment.reference)


def check(shop):
    charge = Operation.objects.get(merchant=shop.id)
    look_up(charge.id, actor="system:tests", now=database_now())
    return Operation.objects.get(id=charge.id).status


@pytest.mark.sample("frictionless")
@pytest.mark.parametrize(
    "behaviour", [pytest.param("frictionless", marks=pytest.mark.fast), "attempted"]
)
def test_no_money_is_taken_without_a_challenge(shop, behaviour):
    result = pay_at_stripe(new_tab(shop), behaviour)
    shop.deliver_events()

    assert payment_state(shop) == RELEASED
    assert NO_CHALLENGE in result["error"]


@pytest.mark.fast
def test_a_completed_challenge_pays_above_the_mandate(shop):
    assert pay_at_stripe(new_tab(shop), "challenge")["error"] == ""
    shop.deliver_events()

    assert payment_state(shop) == PAID
    order = Order.objects.get(merchant=shop.id)
    assert (order.status, order.amount_captured, order.mandate_id) == ("confirmed", 3000, None)


@pytest.mark.extended
def test_paying_again_above_the_mandate_still_needs_a_challenge(shop):
    tab = new_tab(shop)

    results = [pay_at_stripe(tab, card) for card in ("frictionless", "frictionless", "challenge")]

    assert [NO_CHALLENGE in result["error"] for result in results] == [True, True, False]
    assert sum(payment.captured for payment in shop.provider().payments()) == 3000


@pytest.mark.fast
@pytest.mark.parametrize(("behaviour", "spent"), [("frictionless", 3000), ("challenge", 0)])
def test_within_the_mandate_the_first_attempt_pays(acme, behaviour, spent):
    mandate = new_mandate(stocked(acme), max_total=5000, enforce=True)

    assert pay_at_stripe(new_tab(acme), behaviour)["error"] == ""

    assert payment_state(acme) == PAID
    acme.order_action(acme.orders()[0]["order_id"], "refund", {"amount": 1})
    assert spent_and_held(acme, mandate) == (spent, 0)


@pytest.mark.extended
@pytest.mark.parametrize(("limit", "expected"), [(5000, PAID), (100, ([], 0))])
def test_a_card_without_3ds_pays_only_within_the_mandate(acme, limit, expected):
    mandate = new_mandate(stocked(acme), max_total=limit, enforce=True)

    pay_at_stripe(new_tab(acme), "no_3ds")

    assert payment_state(acme) == expected
    assert spent_and_held(acme, mandate) == (3000 * len(acme.orders()), 0)


def test_a_challenge_does_not_waive_the_mandate_for_an_agents_own_token(acme):
    mandate = new_mandate(acme, max_total=5000, enforce=True)
    payment = {"handler": "stripe", "token": "pm_card_authenticationRequired"}
    payment["return_url"] = "https://agent.example/back"
    acme.complete(acme.checkout(), "key", payment=payment, mandate=mandate)
    acme.provider().sandbox.authenticate(acme.provider().payments()[0].reference)

    assert (check(acme), spent_and_held(acme, mandate)) == ("succeeded", (3500, 0))


@pytest.mark.extended
def test_above_the_approval_threshold_the_buyer_needs_a_challenge_or_an_approval(acme):
    new_mandate(stocked(acme), max_total=5000, approval_above=100, enforce=True)
    tab = new_tab(acme)

    assert pay_at_stripe(new_tab(acme), "challenge")["error"] == ""
    assert NO_CHALLENGE in pay_at_stripe(tab, "frictionless")["error"]
    assert "must approve" in pay_at_stripe(tab, "frictionless")["error"]


def test_an_unconnected_buyer_account_does_not_waive_the_mandate(shop):
    pay_at_stripe(new_tab(shop, a_buyer(shop)), "frictionless")

    assert payment_state(shop) == RELEASED


@pytest.mark.sample("False-frictionless-expected2")
@pytest.mark.parametrize(
    ("signed_in", "card", "expected"),
    [(True, "frictionless", PAID), (True, "no_3ds", PAID), (False, "frictionless", RELEASED)],
)
def test_the_assistants_own_buyer_needs_no_challenge(acme, signed_in, card, expected):
    assistant = Assistant.of(stocked(acme))
    Merchant.objects.filter(id=acme.id).update(enforced_agents=[assistant.connection.agent])

    assistant.buyer_pays(assistant.cart(), card, signed_in=signed_in)

    assert payment_state(acme) == expected


@pytest.mark.sample("frictionless-expected1")
@pytest.mark.parametrize(
    ("behaviour", "expected"), [("challenge", ([("authorized", 0)], 1)), ("frictionless", RELEASED)]
)
def test_manual_capture_stays_with_the_merchant(shop, behaviour, expected):
    pay_at_stripe(Tab(shop, shop.checkout(capture="manual")), behaviour)
    shop.deliver_events()

    assert payment_state(shop) == expected


@pytest.mark.extended
@pytest.mark.parametrize(
    ("behaviour", "expected"), [("challenge", PAID), ("frictionless", RELEASED)]
)
def test_a_webhook_decides_if_the_buyer_does_not_return(shop, behaviour, expected):
    pay_without_returning(shop, behaviour)

    shop.deliver_events()

    assert payment_state(shop) == expected


@pytest.mark.sample("attempted-/v1/payment_intents/*/cancel-drop_before")
@pytest.mark.parametrize(
    ("behaviour", "path", "fault"),
    [
        ("attempted", CREATE, "drop_after"),
        ("attempted", CANCEL, "drop_before"),
        ("frictionless", CANCEL, "drop_before"),
        ("frictionless", CANCEL, "drop_after"),
        ("challenge", CREATE, "drop_after"),
        ("challenge", CAPTURE, "drop_after"),
    ],
)
def test_a_lost_message_does_not_change_the_result(shop, behaviour, path, fault):
    shop.provider().sandbox.fault(fault, method="POST", path=path)
    pay_without_returning(shop, behaviour)

    check(shop)

    expected = ("succeeded", PAID) if behaviour == "challenge" else ("failed", RELEASED)
    assert (check(shop), payment_state(shop)) == expected


@pytest.mark.fast
def test_a_lost_capture_is_never_resent_and_the_authorisation_is_released(shop):
    shop.provider().sandbox.fault("drop_before", method="POST", path=CAPTURE)
    pay_without_returning(shop, "challenge")
    assert [check(shop), check(shop)] == ["indeterminate"] * 2

    charges = Operation.objects.filter(merchant=shop.id)
    charges.update(continued_at=F("continued_at") - timedelta(hours=1))

    assert (check(shop), payment_state(shop)) == ("failed", RELEASED)


def test_nothing_is_captured_while_the_merchant_is_closed_after_a_restore(shop):
    pay_without_returning(shop, "challenge")
    merchants = Merchant.objects.filter(id=shop.id)

    merchants.update(restored_since=database_now())
    assert check(shop) == "indeterminate"

    merchants.update(restored_since=None)
    assert (check(shop), payment_state(shop)) == ("succeeded", PAID)


def test_a_key_that_was_first_used_under_the_mandate_cannot_leave_it(acme):
    mandate = new_mandate(stocked(acme), max_total=5000, enforce=True)
    tab = new_tab(acme)
    token = tab.card("attempted")
    acme.provider().sandbox.fault("rate_limited", method="POST", path=CREATE)
    assert "did not reach" in tab.pay(token, key="same")["error"]
    set_limits(acme, mandate, max_total=100)

    assert tab.pay(token, key="same")["error"]
    assert payment_state(acme) == ([], 0)
