"""Stripe's card fields, wallets, 3-D Secure and saved cards."""

from __future__ import annotations

from orders.handlers.base import (
    CHALLENGE_MISSING,
    PAYMENT_METHOD_UNKNOWN,
    PAYMENT_METHOD_UNUSABLE,
    Result,
)
from orders.handlers.payment_forms import TokenRejected
from orders.handlers.stripe.form import NO_CHALLENGE
from orders.handlers.vaults import SavedMethod
from orders.management.provider_check import browser
from orders.management.provider_check.attempts import Attempt
from orders.management.provider_check.probes import (
    Contradicted,
    Feature,
    NotCheckable,
    NotEnabled,
    Pending,
    Stage,
    Suite,
    expect,
)
from orders.management.provider_check.run import Run, describe
from orders.management.provider_check.suites import card_checks
from orders.management.provider_check.suites.stripe.api import call

CHALLENGED = "pm_card_threeDSecure2Required"
NEEDS_CHALLENGE = {"needs_challenge": True}
DEVICE_WALLETS = {"apple_pay": "Apple Pay", "google_pay": "Google Pay"}
LINK = {"link": "Link"}

suite = Suite()


@suite.probe(
    Feature.BUYER_PAGE,
    "Under the page's content security policy, the Payment Element makes a token with metadata.",
    Stage.BROWSER,
)
def card_fields(run: Run) -> str:
    instruction = "Enter the card 4242 4242 4242 4242, with any future date and security code."
    charge = run.succeeded(browser.pay_on_page(run, "page", instruction))
    return f"Charged as {charge.outcome.reference}."


@suite.probe(
    Feature.WALLETS,
    "The page's button opens Apple Pay or Google Pay, which returns a new card.",
    Stage.BROWSER,
)
def page_wallet(run: Run) -> str:
    return f"Charged as {_pay_with_wallet(run, 'apple_pay', DEVICE_WALLETS).outcome.reference}."


@suite.probe(
    Feature.LINK,
    "On the page, Link returns a new card that names its wallet.",
    Stage.BROWSER,
)
def page_link(run: Run) -> str:
    return f"Charged as {_pay_with_wallet(run, 'link', LINK).outcome.reference}."


def _pay_with_wallet(
    run: Run, name: str, wallets: dict[str, str], *, saves: bool = False
) -> Attempt:
    label = " or ".join(wallets.values())
    setup = "turn it on at Stripe, and add Sarvex's HTTPS host to your payment method domains"
    instruction = f"Pay with a card in {label}. If it is missing, {setup}."
    charge = run.succeeded(browser.pay_on_page(run, name, instruction, saves=saves))
    if charge.outcome.payment_method.get("wallet") not in wallets:
        raise NotEnabled(f"The payment did not use {label}. To offer it, {setup}.")
    return charge


@suite.probe(Feature.THREE_D_SECURE, "A token says if its card lacks 3-D Secure.", Stage.BROWSER)
def no_three_d_secure(run: Run) -> str:
    visit = run.visit(challenge=True)
    instruction = "Enter the card 3782 822463 10005, with any future date and security code."
    try:
        run.form.check_token(browser.enter(run, visit, instruction)[0], visit)
    except TokenRejected as error:
        if str(error) != NO_CHALLENGE:
            raise
        return "The page rejects the card."
    raise Contradicted("The page accepts a card that cannot be challenged.")


@suite.probe(Feature.THREE_D_SECURE, "A charge shows if the bank skipped a requested challenge.")
def skipped_challenge(run: Run) -> str:
    # Stripe's Visa card is not enrolled, while the simulator's is.
    token = "pm_sandbox_attempted" if run.sandbox else "pm_card_visa"
    outcome = run.declined(run.charge("skipped", token, challenge=True, overrides=NEEDS_CHALLENGE))
    expect(outcome.code == CHALLENGE_MISSING, describe(outcome))
    return "The authorisation was cancelled."


@suite.probe(Feature.THREE_D_SECURE, "An error during authentication never counts as a challenge.")
def authentication_error(run: Run) -> str:
    token = "pm_card_threeDSecureOptionalProcessingError"  # noqa: S105
    charge = run.charge("errored", token, challenge=True, overrides=NEEDS_CHALLENGE)
    browser.authenticate(run, "errored")
    outcome = run.declined(charge)
    if outcome.code == PAYMENT_METHOD_UNKNOWN:
        raise NotCheckable("Stripe does not know the test card.")
    return describe(outcome)


@suite.probe(
    Feature.THREE_D_SECURE, "Without a return URL, a card that needs its holder is declined."
)
def no_return_url(run: Run) -> str:
    outcome = run.declined(run.charge("no_return_url", CHALLENGED, browser=None, return_url=""))
    expect(outcome.requires_action, describe(outcome))
    return describe(outcome)


@suite.probe(Feature.THREE_D_SECURE, "A challenge is a redirect, and can be cancelled.")
def cancelled_challenge(run: Run) -> str:
    charge = card_checks.handed_off(run, run.charge("abandoned", CHALLENGED))
    run.cancel(charge)
    if charge.outcome.result is Result.UNKNOWN:
        raise Pending(describe(charge.outcome))
    return describe(run.declined(charge))


@suite.probe(
    Feature.THREE_D_SECURE, "A passed challenge shows on the authorised charge.", Stage.BROWSER
)
def passed_challenge(run: Run) -> str:
    if "challenged" not in run.attempts:
        browser.require_browser(run)
    charge = run.charge("challenged", CHALLENGED, challenge=True, overrides=NEEDS_CHALLENGE)
    card_checks.handed_off(run, charge)
    browser.authenticate(run, "challenged")
    expect(run.outcome(charge).needs_capture, f"It shows no challenge. {describe(charge.outcome)}")
    run.succeeded(run.modify("challenged_capture", "capture", charge))
    return f"Captured {charge.outcome.reference} after its challenge."


@suite.probe(Feature.SAVED_METHODS, "A payment attaches its card, which then pays off session.")
def saved_card(run: Run) -> str:
    return card_checks.reuse(run, "reuse", _save(run, "save"))


@suite.probe(Feature.ONE_TAP, "A saved card pays on session without its security code.")
def one_tap(run: Run) -> str:
    return card_checks.one_tap(run, _save(run, "save"))


@suite.probe(Feature.SAVED_METHODS, "Detaching can be repeated, and a detached card cannot pay.")
def removed_card(run: Run) -> str:
    outcome = card_checks.remove_twice(run, _save(run, "save_to_remove"))
    expect(outcome.code == PAYMENT_METHOD_UNUSABLE, describe(outcome))
    return describe(outcome)


@suite.probe(
    Feature.SAVED_METHODS, "An off-session charge is declined if the bank wants the buyer."
)
def off_session_refusal(run: Run) -> str:
    customer = run.remember("customer", lambda: run.vault.create_customer("check"))
    method = SavedMethod(token="pm_card_authenticationRequired", customer=customer)  # noqa: S106
    outcome = run.declined(run.charge_saved("off_session_refusal", method))
    expect(outcome.requires_action, describe(outcome))
    return describe(outcome)


@suite.probe(
    Feature.SAVED_METHODS,
    "A card saved with a challenge has its token's fingerprint, and needs no other.",
    Stage.BROWSER,
)
def saved_on_page(run: Run) -> str:
    return card_checks.challenged_save(run, "4000 0025 0000 3155, with any future date and code")


@suite.probe(
    Feature.WALLET_BUDGETS,
    "A payment with Apple Pay or Google Pay saves a card, which then pays off session.",
    Stage.BROWSER,
)
def saved_wallet(run: Run) -> str:
    charge = _pay_with_wallet(run, "wallet_save", DEVICE_WALLETS, saves=True)
    return card_checks.reuse(run, "wallet_reuse", run.saved_method(charge))


@suite.probe(
    Feature.LINK_BUDGETS,
    "A payment with a card in Link saves it, and it then pays off session.",
    Stage.BROWSER,
)
def saved_link(run: Run) -> str:
    charge = _pay_with_wallet(run, "link_save", LINK, saves=True)
    return card_checks.reuse(run, "link_reuse", run.saved_method(charge))


def _save(run: Run, name: str) -> SavedMethod:
    card = {"type": "card", "card": {"token": "tok_visa"}}
    return card_checks.save(run, name, lambda: call(run, "post", "payment_methods", **card)["id"])
