"""Disputes, searches and the fee report."""

from __future__ import annotations

from datetime import timedelta
from functools import partial

from django.utils import timezone

from orders.handlers.braintree import fee_report
from orders.handlers.transport import api_base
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
from orders.management.provider_check.run import Run
from orders.management.provider_check.suites import generic
from orders.management.provider_check.suites.braintree import sandbox
from orders.management.provider_check.suites.braintree.payments import partial_refund

REPORT_AGES = range(3, 15)  # in days

suite = Suite()


@suite.probe(Feature.DISPUTES, "A payment shows its dispute and the disputed amount.", Stage.LATE)
def dispute(run: Run) -> str:
    charge = _disputed(run)
    found = run.wait_for(
        "the dispute",
        lambda: [item for item in run.read(charge).reversals if item.kind != "refund"],
    )[0]
    expect((found.amount, found.currency) == (run.amount, run.currency), "The amount differs.")
    return f"Read the dispute {found.reference}."


@suite.probe(
    Feature.WEBHOOKS, "A dispute's webhook passes verification and names its payment.", Stage.LATE
)
def webhook(run: Run) -> str:
    reference = _disputed(run).outcome.reference
    subject = f"a dispute's webhook at /handlers/braintree/{run.merchant.id}/events"
    return f"Received {run.wait_for(subject, lambda: run.events(payment=reference))[0].type}."


@suite.probe(
    Feature.RECONCILIATION, "The API user can search for refunds, disputes and voids.", Stage.LATE
)
def listed_changes(run: Run) -> str:
    refund = run.given(partial_refund(run))
    void = run.given(run.modify("void", "void", run.given(run.charge("to_void", capture=False))))
    handler = run.handler
    for attempt, search in (
        (refund, handler.payments_reversed),
        (void, handler.reservations_ended),
    ):
        is_due = handler.listed_until(timezone.now()) > attempt.sent_at
        if attempt.payment not in set(search(*generic.period_of(attempt))):
            expect(not is_due, f"The search should have the {attempt.type} by now.")
            raise Pending(f"The search does not have the {attempt.type} yet.")
    return "The searches found the refund and the void."


@suite.probe(
    Feature.FEES,
    "The fee report is on a Braintree or PayPal host, and has the expected columns.",
    Stage.LATE,
)
def fees(run: Run) -> str:
    if run.credentials.get("fee_report") == "false":
        raise NotEnabled("fee_report is false in the credentials.")
    client, account = sandbox.client(run), sandbox.merchant_account(run)
    for age in REPORT_AGES:
        day = timezone.now().date() - timedelta(days=age)
        try:
            found = fee_report.read_fees(client, account, day, api_base=api_base("braintree"))
        except fee_report.ReportUnavailable as error:
            raise NotEnabled(f"{error} Until then, sales are imported without fees.") from None
        except fee_report.Unusable as error:
            raise Contradicted(str(error)) from None
        if found:
            return f"Read the fees of {day}."
    raise NotCheckable("The last two weeks have no fee report. A sandbox may never produce one.")


suite.not_checkable(
    "search_limits",
    Feature.RECONCILIATION,
    "A search returns all of its results, however many there are.",
    "It would take thousands of payments.",
)
suite.not_checkable(
    "disbursements",
    Feature.FEES,
    "A disbursed amount is before fees, a returned fee is negative, and a dispute's debit and"
    " credit have disbursement dates.",
    "The sandbox pays nothing out. Compare your first live month with Braintree's statement.",
)


def _disputed(run: Run) -> Attempt:
    # Without an order, `require_three_d_secure` does not apply to this card.
    nonce = partial(sandbox.tokenize, run, sandbox.DISPUTED)
    return run.given(run.charge("disputed", nonce, browser=None, overrides={"order": None}))
