"""Stripe's card form accepts only the cards that were entered in it."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta

import pytest

from orders.handlers.base import Result
from orders.handlers.payment_forms import (
    Browser,
    FormUnavailable,
    TokenRejected,
)
from orders.handlers.stripe.client import client_for
from orders.handlers.stripe.key_check import check_key
from tests.orders.handlers.calls import HandlerCall
from tests.support.providers.stripe_fields import enter_card, new_visit

pytestmark = pytest.mark.slow


@pytest.fixture
def form(stripe_provider):
    return stripe_provider.handler.payment_form(stripe_provider.simulator.act("public_keys"))


@pytest.fixture
def visit():
    return new_visit()


@pytest.fixture
def token(stripe, form, visit):
    return enter_card(stripe.base_url, form.fields(visit).config)


def test_needs_a_publishable_key_in_the_same_mode(stripe_provider):
    assert stripe_provider.handler.payment_form({}) is None
    assert stripe_provider.handler.payment_form({"publishable_key": "pk_live_1"}) is None


def test_loads_from_either_stripe_or_the_simulator(stripe, form, visit):
    simulated, real = form.fields(visit), replace(form, simulator_url="").fields(visit)

    assert simulated.scripts == (f"{stripe.base_url}/endive/stripe.js",)
    assert set(simulated.policy.values()) == {(stripe.base_url,)}
    assert real.scripts == ("https://js.stripe.com/endive/stripe.js",)
    assert "https://js.stripe.com" in real.policy["script-src"]


def test_allows_links_hosts_only_with_wallets(form, visit):
    for takes_wallets in (True, False):
        fields = replace(form, simulator_url="").fields(replace(visit, takes_wallets=takes_wallets))
        assert ("https://*.link.com" in fields.policy["frame-src"]) == takes_wallets


def test_a_wallet_must_belong_to_the_visit(stripe, form, visit):
    other = enter_card(stripe.base_url, form.fields(new_visit()).config, "google_pay")

    with pytest.raises(TokenRejected):
        form.check_token(other, replace(visit, takes_wallets=True))


def test_entered_card_pays_even_if_stripes_clock_is_behind(stripe_provider, stripe, form, visit):
    stripe.shift_clock(-3600)
    try:
        token = enter_card(stripe.base_url, form.fields(visit).config)
        form.check_token(token, visit)
    finally:
        stripe.reset_clock()

    call = HandlerCall(stripe_provider, "charge", token=token)
    assert call.send(browser=Browser(origin="https://pay.example")).result is Result.SUCCEEDED


@pytest.mark.parametrize("wants_challenge", [True, False])
def test_requests_a_challenge_only_if_wanted(stripe_provider, token, wants_challenge):
    browser = Browser(origin="https://pay.example", wants_challenge=wants_challenge)

    outcome = HandlerCall(stripe_provider, "charge", token=token).send(
        browser=browser, return_url=browser.origin
    )

    assert outcome.result is (Result.UNKNOWN if wants_challenge else Result.SUCCEEDED)
    assert bool(outcome.action_url) == wants_challenge


def test_rejects_every_other_token(stripe_provider, stripe, form, visit, token):
    account, methods = (
        stripe_provider.shop.account,
        stripe_provider.handler.client.v1.payment_methods,
    )
    _, saved = stripe.saved_card(account)
    bound = {"metadata": form.fields(visit).config["metadata"]}
    wallet = {"type": "card", "card": {"token": stripe.wallet_token(account)}}
    for other in (
        "pm_card_visa",
        "pm_unknown",
        f"{token}?",
        "tok_visa",
        saved,
        stripe.shared_token(account, max_amount=3500),
        stripe.payment_method(account),
        enter_card(stripe.base_url, form.fields(new_visit()).config),
        methods.create(wallet | bound).id,
        methods.create({"type": "link"} | bound).id,
        methods.create({"type": "card", "card": {"token": "tok_visa"}} | bound).id,
        "ctoken_unknown",
        enter_card(stripe.base_url, form.fields(visit).config | {"metadata": {}}),
        enter_card(stripe.base_url, form.fields(visit).config, "apple_pay"),
        enter_card(stripe.base_url, form.fields(visit).config, "ideal"),  # not in dollars
        enter_card(stripe.base_url, form.fields(visit).config, saves=True),
    ):
        with pytest.raises(TokenRejected):
            form.check_token(other, visit)


def test_a_card_without_3ds_cannot_waive_a_mandate(stripe, form, visit):
    token = enter_card(stripe.base_url, form.fields(visit).config, "no_3ds")

    form.check_token(token, visit)
    with pytest.raises(TokenRejected, match="3-D Secure"):
        form.check_token(token, replace(visit, wants_challenge=True))


def test_rejects_a_card_that_is_older_than_the_visit(form, visit, token):
    with pytest.raises(TokenRejected):
        form.check_token(token, replace(visit, opened_at=visit.opened_at + timedelta(minutes=10)))


def test_is_unavailable_if_stripe_cannot_be_read(stripe_provider, stripe, form, visit, token):
    for action in ("drop_before", "error_before", "empty", "rate_limited"):
        stripe.fault(
            action,
            account=stripe_provider.shop.account,
            method="GET",
            path="/v1/confirmation_tokens/*",
        )
        with pytest.raises(FormUnavailable):
            form.check_token(token, visit)


@pytest.mark.fast
def test_names_a_missing_permission(stripe_provider, stripe, form, visit, token):
    key = stripe.restricted_key(stripe_provider.shop.account, without=["confirmation_tokens:read"])
    client = client_for(key, stripe.base_url)

    with pytest.raises(FormUnavailable, match="rak_confirmation_token_read"):
        replace(form, get_client=lambda: client).check_token(token, visit)
    assert "Confirmation Tokens: read (for the buyer's page)" in check_key(client, key).problems[0]
