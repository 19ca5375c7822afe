"""Checks that Stripe's and Adyen's probes share."""

from __future__ import annotations

from collections.abc import Callable

from orders.handlers.base import (
    BUYER,
    Outcome,
    Reversal,
)
from orders.handlers.vaults import SavedMethod
from orders.management.provider_check import browser
from orders.management.provider_check.attempts import Attempt
from orders.management.provider_check.probes import (
    Contradicted,
    NotCheckable,
    NotEnabled,
    expect,
)
from orders.management.provider_check.purchase import sample_browser
from orders.management.provider_check.run import Run, describe


def save(run: Run, name: str, token: str | Callable[[], str]) -> SavedMethod:
    """Save a card without asking for a challenge, which would need a browser."""
    charge = run.charge(name, token, saves=True, browser=sample_browser(run.suite.risk))
    if charge.outcome.code == "saving_not_enabled":
        raise NotEnabled("The account cannot save cards.")
    browser.authenticate(run, name)
    return run.saved_method(run.succeeded(charge))


def reuse(run: Run, name: str, method: SavedMethod) -> str:
    return f"Charged again as {run.succeeded(run.charge_saved(name, method)).outcome.reference}."


def one_tap(run: Run, method: SavedMethod) -> str:
    charge = run.charge_saved("one_tap", method, is_present=True)
    browser.authenticate(run, "one_tap")
    return f"Charged again as {run.succeeded(charge).outcome.reference}."


def remove_twice(run: Run, method: SavedMethod) -> Outcome:
    """Return the decline of a charge with the removed method."""
    run.remove(method)
    run.remove(method)
    return run.declined(run.charge_saved("after_removal", method))


def handed_off(run: Run, charge: Attempt) -> Attempt:
    if not charge.was_redirected:
        outcome = run.outcome(charge)
        if outcome.waiting_for == BUYER:
            raise NotCheckable("The response with the redirect was lost.")
        raise Contradicted(f"The buyer was not sent to the bank. {describe(outcome)}")
    return charge


def challenged_save(run: Run, card: str) -> str:
    instruction = f"Enter the card {card}. It is saved, charged again and removed."
    charge = browser.pay_on_page(run, "page_save", instruction, saves=True)
    if charge.outcome.code == "saving_not_enabled":
        raise NotEnabled("The account cannot save cards.")
    return reuse(run, "page_reuse", run.saved_method(run.succeeded(charge)))


def wait_for_reversal(run: Run, charge: Attempt, kind: str, status: str = "") -> Reversal:
    def find() -> Reversal | None:
        reversals = run.read(charge).reversals
        return next((r for r in reversals if r.kind == kind and status in ("", r.status)), None)

    return run.wait_for(" ".join(f"a {status} {kind}".split()), find)


def dispute(run: Run, token: str) -> str:
    charge = run.given(run.charge("disputed", token))
    found = wait_for_reversal(run, charge, "dispute")
    expect((found.amount, found.currency) == (run.amount, run.currency), "The amount differs.")
    run.wait_for("the dispute's webhook", lambda: run.events(reference=found.reference))
    return f"{found.reference} is {found.status}."


def failed_refund(run: Run, token: str) -> str:
    charge = run.given(run.charge("refund_fails", token))
    refund = run.modify("failing_refund", "refund", charge)
    if not refund.outcome.reference:  # the provider has not accepted it yet
        run.outcome(refund)
    found = wait_for_reversal(run, charge, "refund", "failed")
    expect(found.operation_id == refund.id, "The failed refund does not name its operation.")
    expect(not run.read(charge).refunded_amount, "The failed refund still counts as refunded.")
    return f"{found.reference} failed, and can be refunded again."
