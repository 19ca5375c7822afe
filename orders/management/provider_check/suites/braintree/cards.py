"""Nonces, 3-D Secure, the page and saved cards."""

from __future__ import annotations

from functools import partial
from typing import cast

from django.utils import timezone

from orders.handlers.base import (
    PAYMENT_METHOD_UNUSABLE,
)
from orders.handlers.braintree.nonces import read_card_nonce
from orders.handlers.braintree.outcomes import charge_outcome
from orders.handlers.braintree.vault import global_ids_of
from orders.handlers.payment_forms import CardForm
from orders.management.provider_check.attempts import Attempt
from orders.management.provider_check.browser import approve_saved, pay_on_page, require_browser
from orders.management.provider_check.probes import (
    Feature,
    NotCheckable,
    Stage,
    Suite,
    expect,
)
from orders.management.provider_check.run import Run, describe
from orders.management.provider_check.suites.braintree import sandbox

FAILED_NONCE = "fake-three-d-secure-visa-failed-authentication-nonce"
LEGACY_ID = "query ($id: ID!) { node(id: $id) { ... on PaymentMethod { legacyId } } }"

suite = Suite()


@suite.probe(
    Feature.BUYER_PAGE, "A nonce reads as a new single-use card, before and after 3-D Secure."
)
def read_nonce(run: Run) -> str:
    visit = run.visit()
    cast("CardForm", run.form).fields(visit)
    run.form.check_token(sandbox.tokenize(run), visit)
    token = sandbox.page_nonce(run)
    run.form.check_token(token, visit)
    nonce = read_card_nonce(sandbox.client(run), token)
    run.succeeded(run.charge("after_reading", token))
    age = "has" if nonce and nonce.created_at else "lacks"
    return f"The nonce pays after it was read, and {age} its time of creation."


@suite.probe(Feature.THREE_D_SECURE, "An authenticated payment reports its liability shift.")
def liability_shift(run: Run) -> str:
    sandbox.require_3ds(run)
    return _shifted(run, run.charge("authenticated", partial(sandbox.good_nonce, run)))


@suite.probe(Feature.THREE_D_SECURE, "A card that skipped a required authentication is rejected.")
def skipped_authentication(run: Run) -> str:
    sandbox.require_3ds(run)
    return _needs_buyer(run, run.charge("skipped", partial(sandbox.tokenize, run)))


@suite.probe(Feature.THREE_D_SECURE, "A card that failed authentication is rejected.")
def failed_authentication(run: Run) -> str:
    sandbox.require_3ds(run)
    return _needs_buyer(run, run.charge("failed", FAILED_NONCE))


@suite.probe(
    Feature.BUYER_PAGE,
    "Hosted Fields work under the page's content security policy.",
    Stage.BROWSER,
)
def hosted_fields(run: Run) -> str:
    real = sandbox.FRICTIONLESS if sandbox.has_3ds(run) else sandbox.PLAIN
    charge = pay_on_page(run, "page", _instruction("4242424242424242" if run.sandbox else real))
    return f"Charged as {run.succeeded(charge).outcome.reference}."


@suite.probe(
    Feature.THREE_D_SECURE,
    "A challenge can be passed on the page, with the cardholder's name, address and IP address.",
    Stage.BROWSER,
)
def challenge(run: Run) -> str:
    sandbox.require_3ds(run)
    card = _instruction("4000000000003220" if run.sandbox else "4000000000002503")
    return _shifted(
        run, pay_on_page(run, "challenge", f"{card} Pass the challenge.", challenge=True)
    )


@suite.probe(Feature.SAVED_METHODS, "A card that a payment saved can pay without the buyer.")
def saved_card(run: Run) -> str:
    first = run.succeeded(run.charge("saving", saves=True))
    later = run.succeeded(run.charge_saved("later", run.saved_method(first)))
    return f"Charged again as {later.outcome.reference}."


@suite.probe(
    Feature.SAVED_METHODS,
    "A saved card's GraphQL ID encodes its legacy token, so Sarvex can refuse both to agents.",
)
def legacy_token(run: Run) -> str:
    method = run.saved_method(run.given(run.charge("saving", saves=True)))
    if run.remover_of(method):
        raise NotCheckable("The saved card has been removed. Start a new check.")
    token = sandbox.client(run).read(LEGACY_ID, "node.legacyId", id=method.token)
    expect(method.token in global_ids_of(token), "Sarvex would not recognise the legacy token.")
    return "Sarvex recognises the legacy token."


@suite.probe(Feature.SAVED_METHODS, "A deleted card cannot pay, and deleting it again is harmless.")
def deleted_card(run: Run) -> str:
    method = run.saved_method(run.given(run.charge("to_delete", saves=True)))
    run.remove(method)
    run.remove(method)
    outcome = run.declined(run.charge_saved("deleted", method))
    expect(outcome.code == PAYMENT_METHOD_UNUSABLE, f"It has another error. {describe(outcome)}")
    return "Deleted twice, and then unusable."


@suite.probe(
    Feature.ONE_TAP,
    "A saved card pays without its security code. With 3-D Secure, a client token takes the"
    " customer's GraphQL ID, and the verified nonce still names that customer.",
    Stage.BROWSER,
)
def one_tap(run: Run) -> str:
    if "one_tap" not in run.attempts:
        if sandbox.has_3ds(run):
            require_browser(run)
        # Each command removes the cards that it saved, so `--resume` needs a new one.
        saving = run.given(run.charge(f"tap_card:{run.row.version}", saves=True))
        approve_saved(run, "one_tap", run.saved_method(saving))
    return f"Charged again as {run.succeeded(run.charge('one_tap')).outcome.reference}."


suite.not_checkable(
    "vaulted_nonce",
    Feature.THREE_D_SECURE,
    "A nonce made from a vaulted card names its customer, which exempts off-session charges from"
    " `require_three_d_secure`.",
    "The check cannot create such a nonce.",
)


def _instruction(number: str) -> str:
    return f"Pay with the card {number}, expiry 01/{timezone.now().year % 100 + 3}, code 123."


def _shifted(run: Run, charge: Attempt) -> str:
    reference = run.succeeded(charge).outcome.reference
    outcome = charge_outcome(sandbox.client(run).transaction(reference))
    expect(outcome.response.get("liability_shifted"), f"{reference} has no liability shift.")
    return f"{reference} has a liability shift."


def _needs_buyer(run: Run, charge: Attempt) -> str:
    outcome = run.declined(charge)
    is_named = outcome.code == "authentication_required"
    expect(is_named, f"The decline does not name 3-D Secure. {describe(outcome)}")
    return "Declined with authentication_required."
