"""Stripe's probes."""

from __future__ import annotations

import re
from datetime import UTC, datetime, timedelta

import pytest

from orders.cards.reconcile import reconcile_cards
from orders.handlers.registry import handler_for
from orders.management.provider_check.purchase import ADDRESS, BUYER
from orders.management.provider_check.suites.stripe import suite
from orders.models import Merchant
from tests.orders.management.probes.probing import (
    Reversal,
    assert_left_no_trace,
    pass_challenge,
    probe,
)
from tests.support.buyers.bank_payments import sell_in
from tests.support.buyers.buyer import add_public_keys
from tests.support.providers.stripe_fields import enter_card

pytestmark = pytest.mark.slow

CHARGE, INTENTS = "POST /v1/payment_intents ", "/v1/payment_intents"
ORDINARY_CARD = (r"pm_card_\w+", "pm_card_visa")
EMPTY_LIST = (r"^.+", '{"object": "list", "data": [], "has_more": false, "url": "/"}')
NO_VISIT = ("sarvex_visit", "other")
CHALLENGED = (
    r'"three_d_secure": ?\{.*?\}',
    '"three_d_secure": {"authentication_flow": "challenge", "result": "authenticated"}',
)
BANK_WANTS_BUYER = (r"payment_method=\w+", "payment_method=pm_card_authenticationRequired")
BANK_PROBES = ("bank_payment", "cancelled_bank_payment")


def in_euros(shop):
    sell_in(shop, "eur")


REVERSALS = [
    Reversal("decline", CHARGE, response=("insufficient_funds", "other")),
    Reversal("card_token", "POST /v1/payment_methods", request=("tok_visa", "tok_unknown")),
    Reversal("key_check", CHARGE, response=("idempotency_error", "invalid_request_error")),
    Reversal(
        "capture_remainder",
        "GET /v1/payment_intents/",
        response=(r'("amount_(?:received|captured)": ?)900', r"\g<1>1000"),
    ),
    Reversal(
        "capture_after_void",
        "GET /v1/payment_intents/|/capture",
        response=('"canceled"', '"succeeded"'),
    ),
    Reversal("pending_refund", CHARGE, request=ORDINARY_CARD),
    Reversal("failed_refund", CHARGE, request=ORDINARY_CARD, verdict="pending"),
    Reversal("dispute", "GET /v1/disputes", response=('"usd"', '"eur"')),
    Reversal("balance", "GET /v1/balance_tr", response=(r'"fee": ?', '"fee": -')),
    Reversal(
        "bank_payment", INTENTS, response=('"type": ?"ideal"', '"type": "card"'), prepare=in_euros
    ),
    Reversal(
        "cancelled_bank_payment",
        "GET /v1/payment_intents/",
        response=('"status": ?"canceled"', '"status": "succeeded"'),
        prepare=in_euros,
    ),
    Reversal("card_fields", "GET /v1/confirmation_tokens/", response=NO_VISIT),
    Reversal(
        "page_wallet", "GET /v1/confirmation_tokens/", response=('"type": ?"card"', '"type": "x"')
    ),
    Reversal(
        "page_link", "GET /v1/confirmation_tokens/", response=('"type": ?"card"', '"type": "link"')
    ),
    Reversal(
        "no_three_d_secure",
        "GET /v1/confirmation_tokens/",
        response=('"supported": ?false', '"supported": true'),
    ),
    Reversal("skipped_challenge", INTENTS, response=CHALLENGED),
    Reversal("authentication_error", INTENTS, response=CHALLENGED),
    Reversal("no_return_url", CHARGE, request=ORDINARY_CARD),
    Reversal("cancelled_challenge", CHARGE, request=ORDINARY_CARD),
    Reversal("passed_challenge", INTENTS, response=("authentication_flow", "flow")),
    Reversal(
        "one_tap", CHARGE, request=(r"^(?!.*setup_future)(.*payment_method=)\w+", r"\1pm_unknown")
    ),
    Reversal("saved_card", "off_session=true", request=BANK_WANTS_BUYER),
    Reversal(
        "removed_card",
        "off_session=true",
        request=(r"payment_method=\w+", "payment_method=pm_card_visa"),
    ),
    Reversal("off_session_refusal", CHARGE, request=ORDINARY_CARD),
    Reversal("saved_on_page", "off_session=true", request=BANK_WANTS_BUYER),
    Reversal("saved_wallet", "off_session=true", request=BANK_WANTS_BUYER),
    Reversal("saved_link", "off_session=true", request=BANK_WANTS_BUYER),
    Reversal("card_listed", r"GET /v1/issuing/cards\?", response=EMPTY_LIST),
    Reversal(
        "card_cancelled",
        "status=canceled",
        request=("canceled", "inactive"),
        response=('"inactive"', '"canceled"'),
    ),
    Reversal("card_limits", "test_helpers", request=("amount=2000", "amount=20")),
    Reversal("card_released", "/reverse", request=("^$", "reverse_amount=1")),
    Reversal("card_history", "/increment", request=("=1000", "=3000")),
    Reversal("recipient", r"GET /v1/accounts\?", response=EMPTY_LIST),
    Reversal(
        "unknown_recipient", "acct_0000", response=("account_invalid|resource_missing", "other")
    ),
    Reversal("transfer", "GET /v1/transfers", response=EMPTY_LIST),
]


def api(shop, method, path, **params):
    client = handler_for("stripe", Merchant.objects.get(id=shop.id)).client
    return client.raw_request(method, f"/v1/{path}", **params).data


@pytest.fixture
def shop(acme):
    add_public_keys(acme)
    acme.provider().act("connected_account")
    api(acme, "post", "issuing/cardholders", name="Grace Holder", billing={"address": ADDRESS})
    return acme


def entered(stripe, prompt, behaviour="succeed"):
    config = prompt["fields"]["config"]
    token = enter_card(stripe.base_url, config, behaviour, saves=prompt["saves"])
    return {"token": token, "risk": dict.fromkeys(config["bankMethods"], True)}


@pytest.fixture
def person(stripe):
    def act(prompt):
        if "Do not pay" in prompt["instruction"]:
            return prompt["done_url"]
        if "url" in prompt:
            return pass_challenge(prompt["url"])
        named = re.search("Apple Pay|Link|iDEAL|3782", prompt["instruction"])
        behaviour = named[0].lower().replace(" ", "_") if named else "succeed"
        return entered(stripe, prompt, "no_3ds" if behaviour == "3782" else behaviour)

    return act


def test_agrees_with_the_simulator_in_three_stages(shop, person):
    in_browser = {"card_fields", "page_wallet", "page_link", "passed_challenge", "saved_on_page"}
    in_browser |= {"saved_wallet", "saved_link", "no_three_d_secure"}
    in_dollars = dict.fromkeys(BANK_PROBES, "not enabled")

    first = probe(shop, "--wait=0")
    assert {first.unconfirmed[name] for name in first.unconfirmed.keys() - BANK_PROBES} == {
        "pending"
    }
    assert first.unconfirmed.keys() >= in_browser | {"webhook"}
    second = probe(shop, "--resume", "--wait=0", person=person)
    assert not second.unconfirmed.keys() & in_browser, second.output
    writes = (
        len(shop.provider().requests(kind="charge")),
        len(shop.provider().requests(kind="refund")),
    )
    shop.catch_up()
    last = probe(shop, "--resume")

    assert (last.unconfirmed, last.error) == (in_dollars, ""), last.output
    assert writes == tuple(
        len(shop.provider().requests(kind=kind)) for kind in ("charge", "refund")
    )
    checked = [each for each in last.row.results if each["has_check"]]
    assert all(each["request_id"] for each in checked if each["name"] not in BANK_PROBES)
    assert "proves nothing about Stripe" in last.output
    assert "safe to use" not in last.output
    assert api(shop, "get", "payment_methods")["data"] == []
    assert {card["status"] for card in api(shop, "get", "issuing/cards")["data"]} == {"canceled"}
    private = [*BUYER.values(), ADDRESS["line1"], "Grace", last.row.secret, "Mozilla"]
    assert [text for text in private if text in last.transcript] == []
    assert not re.findall(
        r"\b(?:sk|pk|whsec|pm|tok|ctoken|cus)_\w+|_secret_|http:", last.transcript
    )
    assert '"decline_code": "insufficient_funds"' in last.transcript
    assert_left_no_trace(shop)
    now, merchant = datetime.now(UTC), Merchant.objects.get(id=shop.id)
    period = now - timedelta(hours=1), now + timedelta(hours=1)
    assert list(reconcile_cards(merchant, *period, "system:test")) == []


def test_bank_payments_agree_with_the_simulator(shop, person):
    options = [f"--only={name}" for name in BANK_PROBES]

    report = probe(shop, "--currency=eur", *options, person=person)

    assert {report.verdicts[name] for name in BANK_PROBES} == {"agrees"}, report.output
    shop.catch_up()
    assert_left_no_trace(shop)


def test_a_failed_tap_does_not_condemn_saved_methods(shop):
    [tap] = [reversal for reversal in REVERSALS if reversal.probe == "one_tap"]

    with tap.applied():
        report = probe(shop, "--only=one_tap", "--only=removed_card")

    assert report.features_that_are("do not use") == ["One-tap approval"]


@pytest.mark.parametrize(
    ("name", "feature"),
    [("saved_wallet", "Budgets on Apple Pay or Google Pay"), ("saved_link", "Budgets on Link")],
)
def test_a_typed_card_does_not_prove_a_budget_on_a_wallet(shop, stripe, name, feature):
    def type_a_card(prompt):
        if "url" in prompt:
            return pass_challenge(prompt["url"])
        assert (prompt["fields"]["config"]["wallets"], prompt["saves"]) == ("auto", True)
        return entered(stripe, prompt)

    report = probe(shop, f"--only={name}", person=type_a_card)

    assert report.features_that_are("not enabled") == [feature]
    assert api(shop, "get", "payment_methods")["data"] == []


def test_passes_without_optional_features(acme):
    names = ("bank_payment", "card_listed", "transfer")

    report = probe(acme, *(f"--only={name}" for name in names))

    assert ({report.verdicts[name] for name in names}, report.error) == ({"not enabled"}, "")


@pytest.mark.sample("capture_after_void", "passed_challenge", "card_cancelled", "unknown_recipient")
@pytest.mark.parametrize("reversal", REVERSALS, ids=str)
def test_notices_a_reversed_assumption(shop, person, reversal):
    reversal.assert_noticed(shop, person=person, meanwhile=shop.catch_up)


def test_every_probe_has_a_reversal():
    assert {probe.name for probe in suite.probes if probe.check} == set(map(str, REVERSALS))
