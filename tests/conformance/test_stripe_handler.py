"""The Stripe handler's requests, and the responses that it gets, match Stripe's schemas."""

from __future__ import annotations

import secrets
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from orders.handlers.base import ChargeRequest, ModificationRequest, Result
from orders.handlers.look_up_request import LookUpRequest, Span
from orders.handlers.payment_forms import Browser
from orders.handlers.vaults import SavingCharge
from tests.orders.sandbox.server import RETURN_URL
from tests.support.buyers.bank_payments import CURRENCIES
from tests.support.providers.stripe_fields import enter_card, new_visit

CHALLENGED = "pm_card_threeDSecure2Required"
SHIPPING = {
    "name": "Zoë Martin",
    "phone": "+33123456789",
    "line1": "1 Rue Haute",
    "line2": "",
    "city": "Lyon",
    "state": "Rhône",
    "postal_code": "69001",
    "country": "FR",
}


def common_fields():
    return {
        "handler_key": secrets.token_hex(8),
        "currency": "usd",
        "metadata": {"sarvex_operation": "op_1"},
        "begin_within": timedelta(minutes=5),
    }


def charge(card="pm_card_visa", *, capture=True, **fields):
    fields.setdefault("token", card)
    return ChargeRequest(amount=3500, capture=capture, **common_fields(), **fields)


def modification(payment, amount=3500, **fields):
    return ModificationRequest(payment=payment, amount=amount, **common_fields(), **fields)


def period():
    now = datetime.now(UTC)
    return now - timedelta(hours=1), now + timedelta(hours=1)


def look_up(reference="", amount=3500, **fields):
    begin, end = period()
    return LookUpRequest(
        operation_id="op_1",
        reference=reference,
        amount=amount,
        currency="usd",
        spans=(Span(begin=begin, end=end),),
        sent_at=begin,
        **fields,
    )


def payment_fields(control, key, kind, card):
    if kind == "saved":
        customer, token = control.saved_card(key, card)
        return {"token": token, "customer": customer}
    if kind == "shared":
        return {"token": control.shared_token(key, max_amount=3500, card=card)}
    if kind.endswith("_pay"):
        return {"token": control.wallet_token(key, kind, card), "method": kind}
    return {"token": control.payment_method(key, card, kind), "method": kind}


@pytest.mark.parametrize("kind", ["card", "saved", "shared", "google_pay", "apple_pay", "link"])
@pytest.mark.parametrize(
    ("card", "return_url", "result"),
    [
        ("pm_card_visa", "", Result.SUCCEEDED),
        ("pm_card_chargeDeclined", "", Result.DECLINED),
        (CHALLENGED, "", Result.DECLINED),
        (CHALLENGED, RETURN_URL, Result.UNKNOWN),
    ],
)
def test_charge(traffic, stripe, kind, card, return_url, result):
    fields = payment_fields(stripe, traffic.key, kind, card)

    outcome = traffic.handler().charge(
        charge(**fields, return_url=return_url, description="Thé vert", shipping=SHIPPING)
    )

    assert (outcome.result, bool(outcome.action_url)) == (result, bool(return_url))
    routes = traffic.validate()
    assert "POST payment_intents" in routes
    assert ("POST payment_methods" in routes) == kind.endswith("_pay")


def test_card_from_the_buyers_page(traffic, stripe):
    handler, visit = traffic.handler(), new_visit()
    form = handler.payment_form(stripe.provider("stripe", traffic.key).act("public_keys"))
    token = enter_card(stripe.base_url, form.fields(visit).config)
    browser = Browser(origin="https://pay.example", wants_challenge=True)

    form.check_token(token, visit)
    request = charge(token, return_url=RETURN_URL, order=visit.order, browser=browser)

    assert handler.charge(request).action_url
    assert {"GET confirmation_tokens/*", "POST payment_intents"} <= set(traffic.validate())


@pytest.mark.parametrize(("method", "currency"), CURRENCIES.items())
def test_bank_payment_from_the_buyers_page(traffic, stripe, method, currency):
    handler, visit = traffic.handler(), replace(new_visit(), currency=currency)
    form = handler.payment_form(stripe.provider("stripe", traffic.key).act("public_keys"))
    config = form.fields(visit).config
    token = enter_card(stripe.base_url, config, method)
    browser = Browser(origin="https://pay.example", risk=dict.fromkeys(config["bankMethods"], True))
    request = charge(token, return_url=RETURN_URL, browser=browser, needs_challenge=True)

    assert form.check_token(token, visit) == method
    payment = handler.charge(replace(request, currency=currency, method=method)).reference
    stripe.authenticate(payment)

    assert handler.read_payment(payment).payment_method["type"] == method
    assert handler.refund(replace(modification(payment), currency=currency)).waiting_for
    assert {"GET payment_method_configurations", "POST refunds"} <= set(traffic.validate())


@pytest.mark.parametrize(
    ("card", "result"),
    [
        ("pm_card_authenticationRequiredOnSetup", Result.SUCCEEDED),
        ("pm_card_authenticationRequired", Result.DECLINED),
        ("pm_sandbox_decline_later", Result.DECLINED),
    ],
)
def test_saved_method(traffic, stripe, card, result):
    handler, token = traffic.handler(), stripe.payment_method(traffic.key, card)
    vault, browser = handler.vault(), Browser(origin="https://pay.example", wants_challenge=True)
    fields = {"token": token, "customer": vault.create_customer("cns_1")}
    saving = charge(**fields, saves_method=True, return_url=RETURN_URL, browser=browser)
    payment = handler.charge(saving).reference
    stripe.authenticate(payment)

    method = vault.find(SavingCharge(**fields, reference=payment))
    assert handler.charge(charge(**fields, is_saved_method=True)).result == result
    for _ in range(2):
        vault.remove(method)

    assert handler.charge(charge(**fields, is_saved_method=True)).result == Result.DECLINED
    assert traffic.validate() >= {
        "POST customers",
        "GET payment_intents/*",
        "POST payment_methods/*/detach",
        "GET payment_methods/*",
    }


@pytest.mark.parametrize("kind", ["card", "shared", "google_pay"])
def test_used_payment_method(traffic, stripe, kind):
    fields = payment_fields(stripe, traffic.key, kind, "pm_card_visa")
    traffic.handler().charge(charge(**fields))

    assert traffic.handler().charge(charge(**fields)).code == "payment_method_unusable"
    assert traffic.validate()


@pytest.mark.parametrize(
    ("succeed", "result"), [(True, Result.SUCCEEDED), (False, Result.DECLINED)]
)
def test_end_of_a_hand_off(traffic, stripe, succeed, result):
    handler = traffic.handler()
    payment = handler.charge(charge(CHALLENGED, return_url=RETURN_URL)).reference
    stripe.authenticate(payment, succeed=succeed)

    assert handler.cancel_charge(look_up(payment, hands_off=True)).result == result
    assert handler.look_up_charge(look_up(payment, hands_off=True)).result == result
    assert handler.look_up_charge(look_up(hands_off=True)).result == result
    routes = traffic.validate()
    assert routes >= {"GET payment_intents", "GET payment_intents/*"}
    # The handler reads first, and does not try to cancel a paid intent.
    assert ("POST payment_intents/*/cancel" in routes) == (not succeed)


@pytest.mark.parametrize("legacy", [False, True])
def test_capture_void_and_refund(traffic, stripe, legacy):
    stripe.configure_account(traffic.key, legacy_partial_capture=legacy)
    handler = traffic.handler()
    captured, voided = (handler.charge(charge(capture=False)).reference for _ in range(2))

    outcomes = [
        handler.capture(modification(captured, 2000)),
        handler.void(modification(voided)),
        refund := handler.refund(modification(captured, 500, reason="duplicate")),
        handler.look_up_capture(look_up(amount=2000, payment=captured)),
        handler.look_up_void(look_up(payment=voided)),
        handler.look_up_refund(look_up(amount=500, payment=captured)),
        handler.look_up_refund(look_up(refund.reference, 500, payment=captured)),
    ]

    assert {outcome.result for outcome in outcomes} == {Result.SUCCEEDED}
    assert handler.read_payment(captured).refunded_amount == 500
    assert set(handler.reservations_ended(*period())) == {captured, voided}
    assert traffic.validate() >= {
        "POST payment_intents/*/capture",
        "POST payment_intents/*/cancel",
        "POST refunds",
        "GET refunds",
        "GET refunds/*",
        "GET events",
    }


def test_reads_and_lists(traffic, stripe):
    handler = traffic.handler()
    payment = handler.charge(charge("pm_card_riskLevelElevated")).reference
    [payout] = stripe.pay_out(traffic.key)
    stripe.configure_account(traffic.key, insufficient_balance=True)

    assert handler.refund(modification(payment, 500)).pending_reason == "insufficient_funds"
    assert handler.read_payment(payment).fraud_warning == "review"
    stripe.dispute(payment, amount=1000)
    assert [listed.reference for listed in handler.payments_made(*period())] == [payment]
    assert set(handler.payments_reversed(*period())) == {payment}
    assert len(list(handler.balance_transactions(*period()))) == 3
    assert list(handler.paid_out_with(payout["id"]))
    assert handler.read_account().startswith("acct_")
    assert traffic.validate() >= {
        "GET account",
        "GET balance_transactions",
        "GET disputes",
        "GET events",
        "GET payment_intents",
        "GET payouts/*",
        "GET radar/early_fraud_warnings",
        "GET refunds",
        "GET reviews/*",
    }


@pytest.mark.parametrize("without", [(), ("refunds:write",)])
def test_key_check(traffic, stripe, without):
    check = traffic.handler(stripe.restricted_key(traffic.key, without=without)).check_key()

    assert len(check.problems) == len(without)
    assert traffic.validate() >= {"GET account", "POST payment_intents/*", "POST refunds/*"}
    assert stripe.events(traffic.key) == []
