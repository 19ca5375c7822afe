"""Braintree's probes, against the simulator and with each assumption reversed."""

from __future__ import annotations

import base64
import json
from functools import partial

import pytest
import requests

from orders.management.provider_check.suites.braintree import suite
from tests.orders.handlers.braintree.steps import reconfigure
from tests.orders.management.probes.probing import Reversal, probe
from tests.support.providers.braintree_fields import enter_card
from tests.support.providers.provider_books import DAY, sell
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import open_shop

pytestmark = pytest.mark.slow

KEYS = ("replay", "replay_refund", "key_conflict", "key_after_error")
THREE_D_SECURE = ("liability_shift", "skipped_authentication", "failed_authentication", "challenge")
NO_KEY = (r', ?"apiRequestKey": ?"\w+"', "")
NO_SHIFT = ('"liabilityShifted":true', '"liabilityShifted":false')


@pytest.fixture
def shop(stripe):
    return open_shop("acme", handlers=("braintree",))


def person(prompt):
    config = prompt["fields"]["config"]
    is_tap = prompt["fields"]["module"].endswith("saved.js")
    return {"token": verify_saved_card(config) if is_tap else enter_card(config, "succeed")}


def verify_saved_card(config):
    """Fetch a nonce of the client token's card and pass 3-D Secure, as `saved.js` does."""
    client = json.loads(base64.b64decode(config["clientToken"]))

    def post(path, **body):
        url = f"{client['clientApiUrl']}/{path}"
        return requests.post(url, json=client | body, timeout=TEST_TIMEOUT).json()

    [card] = post("saved")["cards"]
    return post("verify", nonce=card["nonce"], amount=config["amount"], authenticated=True)["nonce"]


def configure(shop, **options):
    shop.provider().configure(**options)
    reconfigure(shop)


def disburse(shop, **options):
    configure(shop, **options)
    shop.provider().sandbox.shift_clock(-4 * DAY)
    sell(shop)
    shop.provider().act("pay_out")
    shop.provider().sandbox.reset_clock()


def error(error_class):
    return "^.+$", f'{{"errors":[{{"extensions":{{"errorClass":"{error_class}"}}}}]}}'


with_keys = partial(configure, api_request_key=True)
REVERSALS = [
    Reversal("read_nonce", "usage createdAt", response=error("NOT_FOUND")),
    Reversal("read_nonce", "usage createdAt", response=error("INTERNAL"), verdict="pending"),
    Reversal("read_nonce", "tokenize", response=error("VALIDATION"), verdict="not checkable"),
    Reversal("charge", "performThreeD", response=error("VALIDATION"), verdict="agrees"),
    Reversal("liability_shift", "on Transaction", response=NO_SHIFT),
    Reversal("skipped_authentication", request=(r'"required": ?true', '"required":false')),
    Reversal("failed_authentication", request=("visa-failed", "visa-full")),
    Reversal("hosted_fields", "usage createdAt", response=("SINGLE_USE", "MULTI_USE")),
    Reversal("challenge", "on Transaction", response=NO_SHIFT),
    Reversal("saved_card", request=(r', ?"paymentInitiator": ?"\w+"', "")),
    Reversal(
        "saved_card", "createCustomer", response=error("AUTHORIZATION"), verdict="not enabled"
    ),
    Reversal("one_tap", "usage createdAt", response=(r'"customer":\{.*?\}', '"customer":null')),
    Reversal("one_tap", "createClientToken", response=error("VALIDATION")),
    Reversal(
        "legacy_token", "PaymentMethod { legacyId", response=('"legacyId":"', '"legacyId":"x')
    ),
    Reversal("deleted_card", "deletePaymentMethod", response=("NOT_FOUND", "VALIDATION")),
    Reversal("decline", response=('"legacyCode":"2001"', '"legacyCode":"51"')),
    Reversal("used_nonce", response=("91564", "99999")),
    Reversal("refund", "refundTransaction", request=(r'"amount": ?"[\d.]+", ?', "")),
    Reversal(
        "look_up_refund", "on Transaction", response=("sarvex-refund", "x"), verdict="pending"
    ),
    Reversal("unsettled_refund", "reverseTransaction", response=error("VALIDATION")),
    Reversal("replay", "authorizePaymentMethod", request=NO_KEY, prepare=with_keys),
    Reversal("replay_refund", "refundTransaction", request=NO_KEY, prepare=with_keys),
    Reversal("key_conflict", response=("915232", ""), prepare=with_keys),
    Reversal("key_after_error", response=("915234", ""), prepare=with_keys),
    Reversal("dispute", response=('"amountDisputed":{"value":"', r"\g<0>1")),
    Reversal("webhook", request=("4023898493988028", "4111111111111111"), verdict="pending"),
    Reversal("listed_changes", request=("voidedAt", "unknownAt")),
    Reversal("fees", "GET", response=("Total Fee Amount", "Fee"), prepare=disburse),
    Reversal("fees", prepare=partial(configure, fee_report=False), verdict="not enabled"),
]


def test_an_account_with_every_feature_agrees(shop):
    disburse(shop, api_request_key=True)

    report = probe(shop)
    in_browser = ("hosted_fields", "challenge", "one_tap")
    assert report.unconfirmed == dict.fromkeys(in_browser, "pending"), report.output
    report = probe(shop, "--resume", person=person)

    assert report.unconfirmed == {}, report.output
    for secret in ("4000000000002701", "tokencc_", shop.provider().credentials()["private_key"]):
        assert secret not in report.transcript
    assert any(
        "purchaseOrderNumber" in each["body"]
        for each in shop.provider().requests(kind="charge")[1:]
    )


def test_a_plain_account_only_lacks_the_optional_features(shop):
    configure(shop, three_d_secure=False, nonce_times=False, links_vaulted_cards=False)

    report = probe(shop, person=person)

    lacking = dict.fromkeys(KEYS + THREE_D_SECURE, "not enabled")
    assert report.unconfirmed == lacking | {"fees": "not checkable"}, report.output


class TestOneTap:
    def test_needs_no_browser_without_3d_secure(self, shop):
        configure(shop, three_d_secure=False)

        report = probe(shop, "--only=one_tap")

        assert (report.verdicts["one_tap"], report.error) == ("agrees", "")
        assert "paymentInitiator" not in shop.provider().requests(kind="charge")[-1]["body"]

    def test_charges_nothing_until_a_person_is_there(self, shop):
        assert probe(shop, "--only=one_tap").verdicts["one_tap"] == "pending"
        assert shop.provider().requests(kind="charge") == []

    @pytest.mark.extended
    def test_can_be_resumed_after_its_card_was_removed(self, shop):
        assert probe(shop, "--only=one_tap", person=lambda _: None).verdicts["one_tap"] == "pending"

        report = probe(shop, "--resume", "--only=one_tap", person=person)

        assert (report.verdicts["one_tap"], report.error) == ("agrees", "")

    @pytest.mark.extended
    def test_runs_when_a_check_of_0_5_0_is_resumed(self, shop):
        row = probe(shop, "--only=charge").row
        [tap] = [result for result in row.results if result["name"] == "one_tap"]
        tap |= {"feature": "Saved methods and budgets", "verdict": "not checkable"}
        tap["has_check"] = False
        row.save()

        report = probe(shop, "--resume", "--only=one_tap", person=person)

        assert report.verdicts["one_tap"] == "agrees"


def test_requiring_3d_secure_fails_no_probe(shop):
    reconfigure(shop, require_three_d_secure=True)

    report = probe(shop, person=person)

    assert set(report.unconfirmed) == {*KEYS, "fees"}, report.output


@pytest.mark.sample("read_nonce1", "charge", "hosted_fields", "saved_card1", "fees0", "fees1")
@pytest.mark.parametrize("reversal", REVERSALS, ids=str)
def test_notices_a_reversed_assumption(shop, reversal):
    reversal.assert_noticed(shop, person=person)


def test_every_probe_is_reversed():
    assert {each.name for each in suite.probes if each.check} <= set(map(str, REVERSALS))
