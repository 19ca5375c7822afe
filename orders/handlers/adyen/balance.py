"""Adyen's balance, from the Settlement details reports of consecutively numbered batches."""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Iterator, Mapping
from datetime import datetime, timedelta

from django.utils.functional import cached_property

from orders.handlers.adyen import records
from orders.handlers.adyen.records import Record, records_of
from orders.handlers.adyen.report_file import MalformedReport
from orders.handlers.adyen.reports import EPOCH, SLACK, Reports
from orders.handlers.adyen.settlement_file import Batch, parse_batch
from orders.handlers.balance import NO_PAYOUT_YET, BalanceCoverage, BalanceTransactionData
from orders.handlers.base import ProviderUnreadable
from orders.handlers.history import EventHistory

COVERAGE = BalanceCoverage(
    limits="Adyen reports fees with each payout, so they count on the day of the payout, which is"
    " some days after the sale. Invoices that Adyen does not deduct from a payout are missing."
)
FILE_NAME = re.compile(r"settlement_detail_report_batch_([0-9]{1,9})(_[\w-]+)?\.csv", re.ASCII)
REPORT_URL = re.compile(r"https://ca-(test|live)\b[^/]*/reports/download/MerchantAccount/([^/]+)/")
NOT_ANNOUNCED = (
    f"Adyen {NO_PAYOUT_YET}. Turn on automatic generation of the Settlement details"
    " report as CSV in the Customer Area, and the REPORT_AVAILABLE webhook."
)
KEY_REJECTED = (
    "Adyen refused the Settlement details report. Set report_api_key to the key of a report"
    " service user who may download this merchant account's reports."
)


class Settlements:
    """One merchant account's batches. An instance downloads each at most once."""

    def __init__(self, reports: Reports, secrets: Mapping[str, str], history: EventHistory) -> None:
        self._reports, self._secrets, self._history = reports, secrets, history
        self._batches: dict[int, Batch] = {}

    def listed_until(self) -> datetime:
        """Return the time just after the newest batch closed."""
        return self._closed_at(max(self._announced)) + timedelta(seconds=1)

    def transactions(self, begin: datetime, end: datetime) -> Iterator[BalanceTransactionData]:
        """Yield the entries of the batches that closed in the period, newest first."""
        numbers = range(self._first_candidate(begin), max(self._announced) + 1)
        first, last = (bisect_left(numbers, time, key=self._closed_at) for time in (begin, end))
        for number in reversed(numbers[first:last]):
            yield from reversed(self._batch(number).entries)

    def paid_out_with(self, payout: str) -> Iterator[str]:
        """Yield the references of a payout's batch."""
        _, number, currency = payout.split("-")
        entries = self._batch(int(number)).entries
        return (entry.reference for entry in entries if entry.currency == currency)

    @cached_property
    def _announced(self) -> dict[int, Record]:
        """The first announcement of each batch, by the signed file name."""
        announced: dict[int, Record] = {}
        for event in sorted(records_of(self._history.received([records.REPORT], EPOCH))):
            match = FILE_NAME.fullmatch(event.reference)
            if match and event.success and not self._is_other_account(event):
                announced.setdefault(int(match[1]), event)
        if not announced:
            raise ProviderUnreadable(NOT_ANNOUNCED)
        return announced

    def _is_other_account(self, event: Record) -> bool:
        """Each account numbers its own batches, such as the test account before the live one."""
        own = (self._secrets["environment"], self._secrets["merchant_account"].lower())
        match = REPORT_URL.match(event.reason)
        return match is not None and (match[1], match[2].lower()) != own

    def _first_candidate(self, begin: datetime) -> int:
        """Return a batch before which none with this merchant's payments closed since `begin`."""
        if earlier := [n for n, event in self._announced.items() if event.at < begin - SLACK]:
            return max(earlier) + 1
        # The report may have been turned on later than the payments began.
        number = min(self._announced)
        since = max(begin, self._history.first_received_at() or begin)
        while number > 1 and (self._batch(number).closed_at or since) >= since:
            number -= 1
        return number

    def _closed_at(self, number: int) -> datetime:
        """An empty batch has no time of its own, and takes that of the one before it."""
        while (closed_at := self._batch(number).closed_at) is None:
            if number <= min(self._announced):
                return EPOCH
            number -= 1
        return closed_at

    def _batch(self, number: int) -> Batch:
        if number not in self._batches:
            self._batches[number] = self._download(number)
        return self._batches[number]

    def _download(self, number: int) -> Batch:
        event = self._announced.get(number)
        name = event.reference if event else f"settlement_detail_report_batch_{number}.csv"
        response = self._reports.download(name, event or self._announced[max(self._announced)])
        if response.status_code in (401, 403):
            raise ProviderUnreadable(KEY_REJECTED)
        if response.status_code == 404:
            raise ProviderUnreadable(
                f"Adyen has no {name}. Generate the Settlement details report of batch {number}"
                " as CSV in the Customer Area."
            )
        if response.status_code != 200:
            raise ProviderUnreadable(f"Adyen returned HTTP {response.status_code} for {name}.")
        try:
            return parse_batch(
                response.content,
                number,
                merchant_account=self._secrets["merchant_account"],
                merchant_id=self._history.merchant_id,
                zone=self._reports.zone,
            )
        except MalformedReport as error:
            raise ProviderUnreadable(f"Adyen's {name} is unreadable: {error}.") from error
