"""Save a card with a Stripe charge, charge it off-session, and remove it."""

from __future__ import annotations

from dataclasses import replace

import pytest

from orders.handlers.base import Result
from orders.handlers.payment_forms import Browser
from orders.handlers.stripe.client import client_for
from orders.handlers.stripe.key_check import check_key
from orders.handlers.vaults import SavingCharge, VaultUnavailable
from tests.orders.handlers.calls import HandlerCall
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.database.restores import lose_purchase
from tests.support.providers.stripe_fields import enter_card, new_visit
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow

RETURN_URL = "https://shop.example/return"


def start_saving(stripe_provider, behaviour="succeed", **changes):
    """Send a saving charge, which waits for the buyer to authenticate."""
    form = stripe_provider.handler.payment_form(stripe_provider.simulator.act("public_keys"))
    config = form.fields(new_visit()).config
    token = enter_card(stripe_provider.control.base_url, config, behaviour, saves=True)
    customer = stripe_provider.handler.vault().create_customer(f"cns_{new_key()}")
    outcome = HandlerCall(stripe_provider, "charge", token=token).send(
        customer=customer,
        saves_method=True,
        return_url=RETURN_URL,
        browser=Browser(origin="https://shop.example", wants_challenge=True),
        **changes,
    )
    return SavingCharge(customer=customer, reference=outcome.reference, token=token)


def save(stripe_provider, behaviour="succeed", **changes):
    charge = start_saving(stripe_provider, behaviour, **changes)
    stripe_provider.control.authenticate(charge.reference)
    return stripe_provider.handler.vault().find(charge)


def charge_saved(stripe_provider, method):
    call = HandlerCall(stripe_provider, "charge", token=method.token)
    return call.send(customer=method.customer, is_saved_method=True)


@pytest.mark.parametrize("capture", [True, False])
def test_saved_card_pays_repeatedly_until_it_is_removed(stripe_provider, capture):
    method = save(stripe_provider, capture=capture)

    first, second = charge_saved(stripe_provider, method), charge_saved(stripe_provider, method)
    for _ in range(2):
        stripe_provider.handler.vault().remove(method)
    third = charge_saved(stripe_provider, method)

    assert (method.payment_method["brand"], method.payment_method["last4"]) == ("visa", "4242")
    assert first.result is second.result is Result.SUCCEEDED
    assert first.reference != second.reference
    assert (third.result, third.code) == (Result.DECLINED, "payment_method_unusable")
    assert "saved card" in third.message


def test_finds_only_the_method_that_the_charge_saved(stripe_provider):
    charge, vault = start_saving(stripe_provider), stripe_provider.handler.vault()
    assert vault.find(charge) is None

    stripe_provider.control.authenticate(charge.reference)

    method = vault.find(charge)
    assert (
        vault.find(replace(charge, token=method.token)) == method
    )  # as earlier releases stored it
    other = start_saving(stripe_provider, "challenge")
    assert vault.find(replace(charge, token=other.token)) is None
    assert vault.find(replace(charge, token="pm_other")) is None
    assert vault.find(replace(charge, customer="cus_other")) is None


@pytest.mark.parametrize(
    ("behaviour", "requires_action"), [("challenge_later", True), ("decline_later", False)]
)
def test_bank_can_decline_a_card_that_was_saved(stripe_provider, behaviour, requires_action):
    outcome = charge_saved(stripe_provider, save(stripe_provider, behaviour))

    assert (outcome.result, outcome.requires_action) == (Result.DECLINED, requires_action)


@pytest.mark.parametrize("missing", [{"token": "pm_missing"}, {"customer": "cus_missing"}])
def test_a_deleted_card_or_customer_is_a_decline_that_names_no_id(stripe_provider, missing):
    outcome = charge_saved(stripe_provider, replace(save(stripe_provider), **missing))

    assert (outcome.result, outcome.code) == (Result.DECLINED, "payment_method_unusable")
    assert "missing" not in outcome.message


def test_removal_fails_on_a_provider_error_or_an_unknown_id(stripe_provider, stripe):
    method = save(stripe_provider)
    stripe.fault(
        "error_before", account=stripe_provider.shop.account, path="/v1/payment_methods/*/detach"
    )

    for given in (method, replace(method, token="pm_of_another_account")):
        with pytest.raises(VaultUnavailable):
            stripe_provider.handler.vault().remove(given)


def test_a_key_that_cannot_save_cards_is_reported_but_can_pay(stripe_provider, stripe):
    key = stripe.restricted_key(stripe_provider.shop.account, without=["customers:write"])

    check = check_key(client_for(key, stripe.base_url), key)

    assert check.problems == (
        (
            "The key lacks these permissions: Customers: write (for saving cards)."
            " Stripe asks for rak_customer_write."
        ),
    )
    assert not check.blocks_payments


@pytest.mark.extended
class TestConsent:
    @pytest.fixture
    def assistant(self, acme):
        return Assistant.of(stocked(acme))

    def test_its_card_cannot_be_charged_as_a_token(self, acme, assistant):
        consent, cart = assistant.grant(), assistant.cart()
        body = {"currency": "usd", "line_items": [{"quantity": 1, "unit_amount": 3500}]}
        body["provider_customers"] = {"stripe": consent.customer}

        with_customer = acme.call("POST", "/checkout", body, key=new_key(), role="merchant")
        by_agent = assistant.complete(cart, new_key(), consent.token)
        on_page = assistant.tab(cart).pay(consent.token)

        assert "provider_customers" in with_customer.json().get("errors", {})
        assert by_agent["error"]["code"] == "payment_method_unusable"
        assert consent.customer not in str(by_agent)
        assert on_page["error"]
        assert acme.provider().summary().charges == 1

    def test_a_retry_after_a_restore_gets_the_lost_order(self, acme, assistant):
        assistant.grant()
        cart, key = assistant.cart(), new_key()
        order_id = assistant.pay_saved(cart, key)["order_id"]
        lose_purchase(cart)

        assert assistant.pay_saved(cart, key).get("order_id") == order_id
        assert acme.provider().summary().charges == 2
