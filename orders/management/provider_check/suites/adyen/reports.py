"""Adyen's webhooks and reports. The handler merges the two, so these probes read each alone."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from http import HTTPStatus
from typing import cast
from zoneinfo import ZoneInfo

from orders.handlers.adyen import records
from orders.handlers.adyen.account import DEFAULT_TIME_ZONE
from orders.handlers.adyen.balance import FILE_NAME as BATCH_NAME
from orders.handlers.adyen.handler import AdyenHandler
from orders.handlers.adyen.records import Record
from orders.handlers.adyen.report_file import MalformedReport, parse_report
from orders.handlers.adyen.reports import DAY, EPOCH, FILE_NAME, Reports
from orders.handlers.adyen.settlement_file import parse_batch
from orders.handlers.base import ProviderUnreadable
from orders.management.provider_check.probes import (
    Contradicted,
    Feature,
    NotEnabled,
    Pending,
    Stage,
    Suite,
    expect,
)
from orders.management.provider_check.run import Run
from orders.management.provider_check.suites import generic

suite = Suite()


@suite.probe(Feature.WEBHOOKS, "A modification's webhook carries its own reference.", Stage.LATE)
def webhook(run: Run) -> str:
    refund = generic.sale_refund(run)

    def find() -> list[Record]:
        events = records.about_payments(_handler(run).history, [refund.payment])
        return [event for event in events if event.code == records.REFUND and not event.from_report]

    event = run.wait_for(f"a webhook at /handlers/adyen/{run.merchant.id}/events", find)[0]
    expect(event.sender.operation_id == refund.id, "The refund's webhook has another reference.")
    return f"Received {event.code} for {event.reference}."


@suite.probe(Feature.RECONCILIATION, "A request for a missing report returns 404 with a valid key.")
def missing_report(run: Run) -> str:
    if not _reports(run).check_key().problems:
        return "Adyen returned 404."
    status = run.exchanges[-1].status
    expect(status not in (200, 400, 422), f"Adyen returned {status}.")
    raise ProviderUnreadable(f"Adyen's response with the report key: {status or 'none'}.")


@suite.probe(
    Feature.RECONCILIATION,
    "The Payment accounting report has a payment and its refund, with their webhooks' references.",
    Stage.LATE,
)
def listed(run: Run) -> str:
    charge, refund = generic.sale(run), run.given(generic.sale_refund(run))
    zone = _reports(run).zone
    first = charge.sent_at.astimezone(zone).strftime(FILE_NAME)
    last = (refund.sent_at + 2 * DAY).astimezone(zone).strftime(FILE_NAME)
    rows: dict[str, Record] = {}
    for announcement in _announced(run):
        if first <= announcement.reference <= last:
            with _parsing():
                report = parse_report(
                    _download(run, announcement),
                    merchant_account=run.credentials["merchant_account"],
                    zone=zone,
                    has_webhook=lambda _payment, _code: True,
                )
            rows |= {row.code: row for row in report if row.payment == refund.payment}
    if not rows.keys() >= {records.AUTHORISATION, records.REFUND}:
        raise Pending("No daily Payment accounting report has the payment and its refund yet.")
    for code, attempt in ((records.AUTHORISATION, charge), (records.REFUND, refund)):
        found = (rows[code].reference, rows[code].sender.operation_id, rows[code].amount)
        expected = (attempt.outcome.reference, attempt.id, attempt.amount)
        expect(found == expected, f"The {attempt.type}'s row has another reference or amount.")
    return f"{refund.payment} is listed with its refund."


@suite.probe(
    Feature.FEES, "A payout batch adds up to zero, and a charged fee is positive.", Stage.LATE
)
def settlement_report(run: Run) -> str:
    content = run.report
    if content is None:
        batches = [event for event in _announced(run) if BATCH_NAME.fullmatch(event.reference)]
        if not batches:
            raise Pending("No payout batch yet. Or pass a Settlement details report with --report.")
        content = _download(run, batches[-1])
    with _parsing():
        batch = parse_batch(
            content,
            0,
            merchant_account=run.credentials["merchant_account"],
            merchant_id=run.merchant.id,
            zone=ZoneInfo(run.credentials.get("time_zone", DEFAULT_TIME_ZONE)),
        )
    fees = [entry.fee for entry in batch.entries if entry.category == "Settled" and entry.fee]
    if not fees:
        raise Pending("The report has no settled payment with a fee for this merchant account.")
    expect(min(fees) > 0, "A settled payment has a negative fee.")
    return f"{len(batch.entries)} rows add up."


def _handler(run: Run) -> AdyenHandler:
    return cast("AdyenHandler", run.handler)


def _reports(run: Run) -> Reports:
    handler = _handler(run)
    if "report_api_key" not in handler.secrets:
        raise NotEnabled("The credentials have no report_api_key.")
    return Reports(
        api_base=handler.api_base,
        secrets=handler.secrets,
        history=handler.history,
        clock=handler.clock,
    )


def _announced(run: Run) -> list[Record]:
    events = records.records_of(_handler(run).history.received([records.REPORT], EPOCH))
    return sorted(event for event in events if event.success and event.reference.endswith(".csv"))


def _download(run: Run, announcement: Record) -> bytes:
    response = _reports(run).download(announcement.reference, announcement)
    if response.status_code != HTTPStatus.OK:
        raise ProviderUnreadable(f"Adyen returned {response.status_code} for an announced report.")
    return response.content


@contextmanager
def _parsing() -> Iterator[None]:
    try:
        yield
    except MalformedReport as error:
        raise Contradicted(f"The report is unreadable: {error}.") from error


suite.not_checkable(
    "batch_order",
    Feature.FEES,
    "Batches close in the order of their numbers, also with several currencies. A returned fee is"
    " negative.",
    "The check cannot close a batch.",
)
suite.not_checkable(
    "quiet_days",
    Feature.RECONCILIATION,
    "Adyen omits the daily report only for a day without transactions.",
    "It takes many days to observe.",
)
