"""The probes of the handler contract, for every provider."""

from __future__ import annotations

from datetime import datetime, timedelta

from django.conf import settings
from django.utils import timezone

from orders.handlers.base import Result
from orders.handlers.look_up_request import CLOCK_SLACK
from orders.management.provider_check.attempts import Attempt, wait_for_outcome
from orders.management.provider_check.browser import authenticate, pay_on_page
from orders.management.provider_check.probes import (
    Feature,
    NotCheckable,
    NotEnabled,
    Pending,
    Stage,
    Suite,
    expect,
)
from orders.management.provider_check.run import NeedsToken, Run, describe
from orders.platforms.payment_settings import payment_forms_of

DEFINITE_STATUSES = (200, 400, 409, 422)

suite = Suite()


def payment(run: Run, name: str, *, capture: bool = True) -> Attempt:
    """Charge any good token, or else let the user pay on the page."""
    try:
        attempt = run.charge(name, capture=capture)
    except NeedsToken:
        if run.handler.name not in payment_forms_of(run.merchant):
            raise
    else:
        authenticate(run, name)  # an account can require 3-D Secure for every card
        return attempt
    return pay_on_page(run, name, "Pay with a test account or test card.", capture=capture)


def sale(run: Run) -> Attempt:
    """Return the captured payment that probes share. The `refund` probe refunds it."""
    attempt = run.given(first_charge(run))
    if not attempt.capture:
        run.given(run.modify("sale_capture", "capture", attempt))
    return attempt


def authorization(run: Run, name: str) -> Attempt:
    is_automatic = run.credentials.get("capture_mode") == "automatic"
    if is_automatic or not run.handler.capabilities.manual_capture:
        raise NotEnabled("This account captures every payment at once.")
    return run.succeeded(payment(run, name, capture=False))


def first_charge(run: Run) -> Attempt:
    return payment(run, "sale", capture=run.credentials.get("capture_mode") != "manual")


@suite.probe(
    Feature.PAYMENTS,
    "A charge with an order, a buyer, an address, browser data and a return URL succeeds.",
)
def charge(run: Run) -> str:
    return f"Charged as {run.succeeded(first_charge(run)).outcome.reference}."


@suite.probe(Feature.PAYMENTS, "An agent's charge succeeds without browser data or a return URL.")
def agent_charge(run: Run) -> str:
    capture = run.credentials.get("capture_mode") != "manual"
    attempt = run.charge("agent_charge", capture=capture, browser=None, return_url="")
    return f"Charged as {run.succeeded(attempt).outcome.reference}."


@suite.probe(Feature.RECOVERY, "A charge that is repeated with its key makes no second payment.")
def replay(run: Run) -> str:
    if not run.handler.key_window:
        raise NotEnabled("This account has no idempotency keys, so nothing was resent.")
    first = run.given(first_charge(run))
    if first.browser is None:  # it is not stored, so the request would differ
        raise NotCheckable("Only the command that sent a charge can repeat it. Start a new check.")
    run.require_test_money()
    second = first.submit()
    # Some providers reject a used key instead of replaying the response.
    has_response = any(
        exchange.status in DEFINITE_STATUSES and exchange.json for exchange in run.exchanges[-1:]
    )
    if second.result is Result.UNKNOWN and has_response and not second.action_url:
        second = wait_for_outcome(
            first, second.reference, timeout=run.timeout, progress=run.progress
        )
    if second.result in (Result.UNKNOWN, Result.NOT_SENT):
        raise NotCheckable(f"The repeated request has no outcome. {describe(second)}")
    expect(second.result is Result.SUCCEEDED, f"The repeat looks declined. {describe(second)}")
    expect(second.reference == first.outcome.reference, f"{second.reference} is a second payment.")
    return "Both requests gave the same payment."


@suite.probe(Feature.RECOVERY, "A charge can be found without the provider's id.")
def look_up(run: Run) -> str:
    return _find_again(run, run.given(first_charge(run)))


@suite.probe(Feature.RECONCILIATION, "A payment keeps its amount and Sarvex's ids.")
def read_payment(run: Run) -> str:
    attempt = sale(run)
    found = run.read(attempt)
    expect(found.operation_id == attempt.id, "The payment does not name its operation.")
    expect(found.merchant_id in ("", run.merchant.id), "The payment names another merchant.")
    expect((found.amount, found.currency) == (run.amount, run.currency), "The amount differs.")
    return f"{found.reference} names its operation."


@suite.probe(Feature.REFUNDS, "A captured payment can be refunded.")
def refund(run: Run) -> str:
    return f"Refunded as {run.succeeded(sale_refund(run)).outcome.reference}."


@suite.probe(Feature.RECOVERY, "A refund can be found without the provider's id.")
def look_up_refund(run: Run) -> str:
    return _find_again(run, run.given(sale_refund(run)))


@suite.probe(Feature.MANUAL_CAPTURE, "An authorisation takes no money, and can be voided.")
def void(run: Run) -> str:
    attempt = authorization(run, "to_void")
    run.succeeded(run.modify("void", "void", attempt))
    return f"Voided {attempt.outcome.reference}."


@suite.probe(Feature.MANUAL_CAPTURE, "A capture takes the requested part of an authorisation.")
def capture(run: Run) -> str:
    attempt = authorization(run, "to_capture")
    part = run.amount - run.amount // 1000 * 100 * run.handler.supports_partial_capture
    run.succeeded(run.modify("capture", "capture", attempt, part))
    return f"Captured {part} of {run.amount}."


@suite.probe(Feature.WEBHOOKS, "A payment's webhook arrives and passes verification.", Stage.LATE)
def webhook(run: Run) -> str:
    reference = sale(run).outcome.reference
    subject = f"a webhook at /handlers/{run.handler.name}/{run.merchant.id}/events"
    return f"Received {run.wait_for(subject, lambda: run.events(payment=reference))[0].type}."


@suite.probe(
    Feature.RECONCILIATION, "The provider's list has the payment with its operation.", Stage.LATE
)
def listed(run: Run) -> str:
    attempt = sale(run)
    complete_until = run.handler.listed_until(timezone.now())
    for found in run.handler.payments_made(*period_of(attempt)):
        if found.reference == attempt.outcome.reference:
            expect(found.operation_id == attempt.id, "The listed payment lacks its operation.")
            return f"{found.reference} is listed."
    is_due = complete_until > attempt.sent_at + CLOCK_SLACK
    expect(not is_due, "The list should be complete by now, but lacks the payment.")
    raise Pending("The provider's list does not have the payment yet.")


suite.not_checkable(
    "server_errors",
    Feature.RECOVERY,
    "After a server error or under load, a request's effect shows within the assumed delay.",
    "A test account cannot produce an outage.",
)


def period_of(attempt: Attempt) -> tuple[datetime, datetime]:
    """Return a period that contains the attempt by the provider's clock."""
    now = attempt.handler.clock.now() or timezone.now()
    sent_at = now - (timezone.now() - attempt.sent_at)
    return sent_at - CLOCK_SLACK, min(sent_at + CLOCK_SLACK, now + timedelta(seconds=2))


def sale_refund(run: Run) -> Attempt:
    attempt = sale(run)
    if run.sandbox and "refund" not in run.attempts:
        run.sandbox.settle(attempt.outcome.reference)
    return run.modify("refund", "refund", attempt)


def _find_again(run: Run, attempt: Attempt) -> str:
    found = wait_for_outcome(attempt, "", timeout=run.timeout, progress=run.progress)
    if found.result is Result.UNKNOWN:
        proof = run.handler.proof
        age = timezone.now() - attempt.sent_at
        if (
            attempt.type in proof.absence
            and age > settings.SARVEX_STALE_AFTER + proof.absence_delay
        ):
            is_absent = attempt.look_up().absent_at
            expect(
                not is_absent, f"Sarvex would report this successful {attempt.type} as not sent."
            )
        raise Pending(found.message)
    is_same = (found.result, found.reference) == (Result.SUCCEEDED, attempt.outcome.reference)
    expect(is_same, f"The look-up found another outcome. {describe(found)}")
    return f"Found {found.reference}."
