"""Finding the wallet that a payment saved, and never another buyer's."""

import json
from datetime import timedelta

import pytest

from orders.buyers import saved_methods
from orders.models import Consent
from tests.orders.handlers.adyen.support import look_up
from tests.support.buyers.budgets import Assistant, stocked, sync_consents

pytestmark = pytest.mark.slow


def pay_and_save(shop, email="ada@example.com"):
    assistant = Assistant.of(shop, email)
    assert not assistant.buyer_pays(assistant.cart(1), budget="100")["error"]
    return assistant.connection.consents.get()


def token_of(consent):
    sync_consents()
    return Consent.objects.get(id=consent.id).token


def created_tokens(paypal):
    events = [event for event in paypal.events() if event.type.startswith("VAULT.")]
    return [json.loads(event.body)["resource"]["id"] for event in events]


@pytest.mark.extended
def test_the_captures_response_is_enough(shop, paypal):
    paypal.configure(customer_ids="ignored", lists_tokens=False)

    assert [token_of(pay_and_save(stocked(shop)))] == created_tokens(paypal)


@pytest.mark.extended
def test_a_lost_response_needs_no_webhook(shop, paypal):
    paypal.fault("drop_after", kind="charge")
    consent = pay_and_save(stocked(shop))
    look_up(shop, after=600)

    assert [token_of(consent)] == created_tokens(paypal)


@pytest.mark.sample("accepted")
@pytest.mark.parametrize(
    "customer_ids", [pytest.param("accepted", marks=pytest.mark.fast), "rejected"]
)
def test_a_late_webhook_goes_to_its_own_buyer(shop, paypal, customer_ids):
    paypal.configure(vaults_late=True, customer_ids=customer_ids, lists_tokens=False)
    first, second = pay_and_save(stocked(shop)), pay_and_save(shop, "bob@example.com")

    shop.catch_up()

    assert [token_of(first), token_of(second)] == created_tokens(paypal)


@pytest.mark.extended
def test_a_token_without_a_consent_id_is_not_assigned(shop, paypal):
    paypal.configure(vaults_late=True, customer_ids="ignored")
    consent = pay_and_save(stocked(shop))

    shop.catch_up()

    assert created_tokens(paypal)
    assert not token_of(consent)


@pytest.mark.sample("tokens1-")
@pytest.mark.parametrize(
    ("tokens", "expected"),
    [
        ([("7", "BUYER23456789")], "token0"),
        ([("7", "OTHER23456789")], ""),
        ([("8", "BUYER23456789")], ""),
        ([("7", "BUYER23456789")] * 2, ""),
    ],
)
def test_paypals_own_customer_needs_one_token_of_the_payer(shop, paypal, tokens, expected):
    paypal.configure(vaults_late=True, customer_ids="ignored")
    consent = pay_and_save(stocked(shop))
    Consent.objects.filter(id=consent.id).update(reported={"customer": "7"})
    listed = [
        {"id": f"token{n}", "customer": {"id": id_}, "payment_source": {"paypal": {"payer_id": by}}}
        for n, (id_, by) in enumerate(tokens)
    ]
    body = json.dumps({"payment_tokens": listed})
    paypal.fault("error_before", path="/v3/vault/payment-tokens", status=200, body=body)

    assert token_of(consent) == expected


def test_a_consent_ends_if_tokens_may_not_be_listed(shop, paypal, monkeypatch):
    paypal.configure(vaults_late=True, lists_tokens=False)
    consent = pay_and_save(stocked(shop))
    sync_consents()
    assert not Consent.objects.get(id=consent.id).ended_at

    monkeypatch.setattr(saved_methods, "ACTIVATION_TIMEOUT", timedelta(0))
    sync_consents()

    assert Consent.objects.get(id=consent.id).ended_at


def test_a_consent_waits_if_its_order_may_not_be_read(shop, paypal, monkeypatch):
    paypal.configure(vaults_late=True)
    consent = pay_and_save(stocked(shop))
    paypal.fault("error_before", kind="read", status=403, times=None)
    monkeypatch.setattr(saved_methods, "ACTIVATION_TIMEOUT", timedelta(0))

    sync_consents()

    assert not Consent.objects.get(id=consent.id).ended_at
