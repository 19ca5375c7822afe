"""Stripe's bank payments, such as iDEAL."""

from __future__ import annotations

from typing import cast

from orders.base.bank_methods import BANK_METHODS
from orders.handlers.base import BUYER, Result
from orders.handlers.payment_forms import CardForm
from orders.management.provider_check import browser
from orders.management.provider_check.attempts import Attempt
from orders.management.provider_check.probes import (
    Feature,
    NotCheckable,
    NotEnabled,
    Stage,
    Suite,
    expect,
)
from orders.management.provider_check.run import Run, describe

suite = Suite()


def _start(run: Run, name: str) -> Attempt:
    """Return a charge with a method that sends the user to their bank's page."""
    offered = (BANK_METHODS[kind] for kind in cast("CardForm", run.form).bank_methods(run.visit()))
    if not (names := " or ".join(method.name for method in offered if method.has_page)):
        raise NotEnabled("Turn on a bank method at Stripe, and use --currency eur, pln or chf.")
    charge = browser.charge_on_page(run, name, f"Choose {names}.")
    if "method" not in charge.overrides:
        raise NotEnabled(f"The payment did not use {names}.")
    return charge


@suite.probe(
    Feature.BANK_PAYMENTS,
    "The page offers the enabled bank methods. One redirects, is paid, and can be refunded.",
    Stage.BROWSER,
)
def bank_payment(run: Run) -> str:
    charge = _start(run, "bank")
    browser.authenticate(run, "bank")
    paid = run.succeeded(charge).outcome
    expect(paid.was_challenged, "The charge does not name the bank method.")
    refund = run.modify("bank_refund", "refund", charge).outcome
    expect(refund.result is not Result.DECLINED, describe(refund))
    return f"Charged as {paid.reference}. Its refund is {refund.code or refund.result}."


@suite.probe(
    Feature.BANK_PAYMENTS,
    "A cancelled payment takes no money, even if the buyer approves it on a page that was open.",
    Stage.BROWSER,
)
def cancelled_bank_payment(run: Run) -> str:
    browser.require_browser(run)
    charge = _start(run, f"bank_cancelled_{len(run.attempts)}")  # both steps need one run
    expect(charge.outcome.waiting_for == BUYER, describe(charge.outcome))
    url = charge.outcome.action_url
    browser.in_other_tab(run, charge, url, "Open the bank's page, and leave it open. Do not pay.")
    run.cancel(charge)
    if charge.outcome.result is Result.SUCCEEDED:
        raise NotCheckable("The payment was approved before its cancellation.")
    run.declined(charge)
    browser.in_other_tab(run, charge, url, "Now authorise the payment on the bank's open page.")
    run.record(charge, charge.look_up(charge.outcome.reference))
    return describe(run.declined(charge))


suite.not_checkable(
    "bank_page_expiry",
    Feature.BANK_PAYMENTS,
    "A bank's page ends within two hours, and takes no money once Stripe reports a failure.",
    "A test account has no real bank.",
)
suite.not_checkable(
    "blik",
    Feature.BANK_PAYMENTS,
    "BLIK works on the page, although Stripe added that after Sarvex's API version.",
    "BLIK has no page to return from. Make a trial order in PLN.",
)
