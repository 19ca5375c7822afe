"""PayPal's transaction report, which is up to three hours late."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from django.utils import timezone

from orders.handlers.look_up_request import CLOCK_SLACK
from orders.handlers.paypal import reports
from orders.handlers.paypal.fields import text
from orders.management.provider_check.attempts import Attempt
from orders.management.provider_check.probes import (
    Feature,
    Pending,
    Stage,
    Suite,
    expect,
)
from orders.management.provider_check.run import Run
from orders.management.provider_check.suites import generic
from orders.management.provider_check.suites.balance import check_fee
from orders.management.provider_check.suites.paypal.calls import calling
from orders.management.provider_check.suites.paypal.payments import authorization

suite = Suite()


@suite.probe(Feature.RECONCILIATION, "The report's `account_number` is the merchant ID.")
def report_account(run: Run) -> str:
    with calling(run) as client:
        _, account = reports.read_status(client, timezone.now())
    expect(account == client.merchant_id, "The report names another account. Check merchant_id.")
    return "The report names the merchant's account."


@suite.probe(
    Feature.RECONCILIATION,
    "The report lists authorisations and voids with `custom_id`.",
    Stage.LATE,
)
def report_void(run: Run) -> str:
    charge = run.given(authorization(run, "to_void"))
    void = run.given(run.modify("void", "void", charge))
    for attempt, code in ((charge, reports.AUTHORIZATION), (void, reports.VOID)):
        _row(run, attempt, code, lambda row: reports.metadata_of(row).operation == charge.id)
    return "Both rows name the operation."


@suite.probe(
    Feature.RECONCILIATION,
    "The report lists a refund as `T1107`, with its capture's id.",
    Stage.LATE,
)
def report_refund(run: Run) -> str:
    sale = generic.sale(run)
    refund = run.given(run.modify("refund", "refund", sale))
    refund_id = refund.outcome.reference
    row = _row(run, refund, reports.REFUND, lambda row: text(row, "transaction_id") == refund_id)
    is_linked = text(row, "paypal_reference_id") == sale.outcome.response["id"]
    expect(is_linked, "The refund's row does not name its capture.")
    return "The row names the capture."


@suite.probe(
    Feature.FEES, "A sale's balance row has its amount, and leads to its order.", Stage.LATE
)
def fees(run: Run) -> str:
    return check_fee(run)


suite.not_checkable(
    "pending_refund_rows",
    Feature.RECONCILIATION,
    "The report also lists pending refunds.",
    "The check cannot make a refund wait.",
)
suite.not_checkable(
    "balance_rows",
    Feature.FEES,
    "A row listed as affecting the balance does so whatever its status, and never changes.",
    "This needs a live account's holds and statements.",
)
suite.not_checkable(
    "related_rows",
    Feature.FEES,
    "The rows of a dispute and of a conversion name the capture.",
    "The check creates neither.",
)


def _row(
    run: Run, attempt: Attempt, code: str, matches: Callable[[dict[str, Any]], bool]
) -> dict[str, Any]:
    complete_until = run.handler.listed_until(timezone.now())
    with calling(run) as client:
        if row := next(
            filter(matches, reports.rows(client, *generic.period_of(attempt), code)), None
        ):
            return row
    is_due = complete_until > attempt.sent_at + CLOCK_SLACK
    expect(not is_due, f"The report should be complete by now, but has no such {code} row.")
    raise Pending("The report can be three hours late.")
