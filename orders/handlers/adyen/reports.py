"""List payments for reconciliation, from the daily Payment accounting reports.

A row that reveals a lost webhook is stored as an event, so that later look-ups know it too.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from datetime import UTC, date, datetime, time, timedelta
from hashlib import sha256
from zoneinfo import ZoneInfo

import requests
from django.utils import timezone
from django.utils.functional import cached_property

from orders.clock import RemoteClock
from orders.handlers import transport
from orders.handlers.adyen import records, references
from orders.handlers.adyen.account import DEFAULT_TIME_ZONE, customer_area
from orders.handlers.adyen.look_ups import OVERDUE, WEBHOOK_DELAY
from orders.handlers.adyen.payments import by_payment, payment_of
from orders.handlers.adyen.records import Record, records_of
from orders.handlers.adyen.report_file import MalformedReport, parse_report
from orders.handlers.base import KeyCheck, ProviderPayment, ProviderUnreadable
from orders.handlers.history import EventHistory
from orders.handlers.look_up_request import CLOCK_SLACK

FILE_NAME = "payments_accounting_report_%Y_%m_%d.csv"
DAY, EPOCH = timedelta(days=1), datetime(2000, 1, 1, tzinfo=UTC)
# How far a webhook's arrival or a booking can be from the event's own time.
SLACK = timedelta(hours=1)
BATCH_SIZE = 1000
KEY_REJECTED = (
    "Adyen rejected the report API key (report_api_key), so payments are not reconciled."
    " Use the key of a report service user who may download this merchant account's reports."
)
KEY_NOT_CHECKED = "The report API key could not be checked at Adyen."


class Reports:
    """One merchant account's reports. An instance downloads each at most once."""

    def __init__(
        self,
        *,
        api_base: str,
        secrets: Mapping[str, str],
        history: EventHistory,
        clock: RemoteClock,
        is_after_restore: bool = False,
    ) -> None:
        self._api_base, self._secrets = api_base, secrets
        self._history, self._clock = history, clock
        self._is_after_restore = is_after_restore
        self.zone = ZoneInfo(secrets.get("time_zone", DEFAULT_TIME_ZONE))
        self._days: dict[date, list[Record]] = {}

    def check_key(self) -> KeyCheck:
        """Request a report that does not exist. Only an accepted key gets a 404."""
        newest = max(self._announced.values(), default=None)
        try:
            status = self.download(EPOCH.strftime(FILE_NAME), newest).status_code
        except ProviderUnreadable:
            status = None
        if status in (401, 403):
            return KeyCheck(problems=(KEY_REJECTED,))
        return KeyCheck(problems=() if status == 404 else (KEY_NOT_CHECKED,))

    def listed_until(self) -> datetime:
        """Return the end of the newest announced report."""
        if not self._announced:
            raise ProviderUnreadable(
                "Adyen has announced no Payment accounting report. Schedule it daily, as CSV."
            )
        return self._covered_until(max(self._announced))

    def payments_made(self, begin: datetime, end: datetime) -> Iterator[ProviderPayment]:
        """Yield the period's known payments, then raise if the reports do not cover it."""
        rows, problem = self._rows(begin, end)
        events = [*rows, *self._received([records.AUTHORISATION], begin - SLACK, end + SLACK)]
        wanted = {
            event.payment
            for event in events
            if event.code == records.AUTHORISATION and begin - SLACK <= event.at < end + SLACK
        }
        reported, listed = by_payment(rows), []
        for reference, stored in self._stored(wanted - {""}):
            known = stored | _missing(reported.get(reference, ()), stored)
            payment = payment_of(known, self._history.merchant_id)
            if payment.made_at and begin <= payment.made_at < end:
                listed.append((payment.made_at, payment))
        listed.sort(key=lambda entry: entry[0], reverse=True)
        yield from (payment for _, payment in listed)
        if problem:
            raise problem

    def changed(self, codes: Collection[str], begin: datetime, end: datetime) -> Iterator[str]:
        """Yield the payments with such events in the period, then raise if it is not covered."""
        rows, problem = self._rows(begin, end)
        booked = [row for row in rows if row.code in codes and begin <= row.at < end]
        yield from {
            event.payment
            for event in (*booked, *self._received(codes, begin, end))
            if event.payment
            and not (event.code == records.CAPTURE and event.sender.kind == references.SALE)
        }
        if problem:
            raise problem

    @cached_property
    def _announced(self) -> dict[date, Record]:
        """The latest announcement of each day's report, by the signed file name."""
        announced = {}
        for event in sorted(self._received([records.REPORT], EPOCH)):
            try:
                day = datetime.strptime(event.reference, FILE_NAME).replace(tzinfo=UTC).date()
            except ValueError:
                continue  # another kind of report
            if event.success:
                announced[day] = event
        return announced

    def _rows(
        self, begin: datetime, end: datetime
    ) -> tuple[list[Record], ProviderUnreadable | None]:
        """Return the readable rows of the period's days, and the reason if some are missing."""
        rows: list[Record] = []
        first = self._history.first_received_at() or timezone.now()
        first_day = min([self._day_of(first), *self._announced])
        # A restore can have lost the merchant's first events.
        day = self._day_of(begin) if self._is_after_restore else max(self._day_of(begin), first_day)
        try:
            listed_until = self.listed_until()
            while self._start_of(day) < min(end, listed_until):
                if day not in self._days:
                    self._days[day] = self._read(day)
                rows += self._days[day]
                day += DAY
        except ProviderUnreadable as problem:
            return rows, problem
        if listed_until < min(end, (self._clock.now() or timezone.now()) - CLOCK_SLACK):
            until = f"{listed_until.astimezone(UTC):%Y-%m-%d %H:%M} UTC"
            return rows, ProviderUnreadable(f"Adyen's reports only cover the time until {until}.")
        return rows, None

    def _read(self, day: date) -> list[Record]:
        name = day.strftime(FILE_NAME)
        response = self.download(name, self._announced.get(day))
        if response.status_code == 404 and self._had_no_activity(day):
            return []
        if response.status_code != 200:
            raise ProviderUnreadable(f"Adyen returned HTTP {response.status_code} for {name}.")
        try:
            rows = parse_report(
                response.content,
                merchant_account=self._secrets["merchant_account"],
                zone=self.zone,
                has_webhook=self._has_webhook,
            )
        except MalformedReport as error:
            raise ProviderUnreadable(f"Adyen's {name} is unreadable: {error}.") from error
        self._recover(rows, digest=sha256(response.content).hexdigest())
        return rows

    def _has_webhook(self, payment: str, code: str) -> bool:
        return any(event.code == code for event in records.about_payments(self._history, [payment]))

    def download(self, name: str, announcement: Record | None) -> requests.Response:
        """Request a file from the Customer Area. Raises `ProviderUnreadable`."""
        if "report_api_key" not in self._secrets:
            raise ProviderUnreadable("The Adyen credentials have no report_api_key.")
        announced_url = announcement.reason if announcement else ""
        base_url = self._api_base or report_host(announced_url, self._secrets)
        path = f"/reports/download/MerchantAccount/{self._secrets['merchant_account']}/{name}"
        try:
            return transport.session_at(base_url).get(
                f"{base_url}{path}", headers={"X-API-Key": self._secrets["report_api_key"]}
            )
        except OSError as error:
            raise ProviderUnreadable(f"Adyen's {name} could not be downloaded.") from error

    def _had_no_activity(self, day: date) -> bool:
        """Whether Adyen announced no report for a day, and sent no payment event on it either."""
        codes = (*records.MODIFICATIONS, *records.REVERSALS)
        events = self._received(codes, self._start_of(day), self._start_of(day + 2 * DAY))
        was_active = any(event.success and self._day_of(event.at) == day for event in events)
        return day not in self._announced and not was_active

    def _recover(self, rows: list[Record], *, digest: str) -> None:
        """Store the rows of our payments whose state the webhooks do not fully show."""
        merchant_id, reported = self._history.merchant_id, by_payment(rows)
        recovered: list[Record] = []
        # These may await a cancellation's result, which a capture's row also decides.
        late = self._authorised_late(rows)
        for reference, stored in self._stored(reported):
            missing = _missing(reported[reference], stored)
            known = stored | missing
            is_ours = any(event.sender.merchant_id(merchant_id) == merchant_id for event in known)
            if is_ours and (
                not stored
                or reference in late
                or payment_of(stored, merchant_id) != payment_of(known, merchant_id)
            ):
                recovered += sorted(missing)
        self._history.add(
            [row.to_event(merchant_id=merchant_id, body_sha256=digest) for row in recovered]
        )

    def _authorised_late(self, rows: list[Record]) -> set[str]:
        """Return the payments whose authorisation webhook came late enough for a cancellation."""
        booked = {row.payment: row.at for row in rows if row.code == records.AUTHORISATION}
        if not booked:
            return set()
        begin = min(booked.values())
        return {
            event.payment
            for event in self._history.received([records.AUTHORISATION], begin, begin + OVERDUE)
            if event.payment in booked
            and event.received_at >= booked[event.payment] + WEBHOOK_DELAY
        }

    def _stored(self, payments: Iterable[str]) -> Iterator[tuple[str, set[Record]]]:
        ordered = sorted(payments)
        for start in range(0, len(ordered), BATCH_SIZE):
            batch = ordered[start : start + BATCH_SIZE]
            groups = by_payment(records.about_payments(self._history, batch))
            yield from ((reference, groups.get(reference, set())) for reference in batch)

    def _received(
        self, codes: Collection[str], begin: datetime, end: datetime | None = None
    ) -> set[Record]:
        return records_of(self._history.received(codes, begin, end))

    def _covered_until(self, day: date) -> datetime:
        return min(self._start_of(day + DAY), self._announced[day].at)

    def _day_of(self, moment: datetime) -> date:
        return moment.astimezone(self.zone).date()

    def _start_of(self, day: date) -> datetime:
        return datetime.combine(day, time(), self.zone).astimezone(UTC)


def report_host(announced_url: str, secrets: Mapping[str, str]) -> str:
    """Return the host that gets the report API key. The URL is unsigned: only its region counts."""
    pattern = rf"(https://ca-{secrets['environment']}-[a-z]+\.adyen\.com)/"
    match = re.match(pattern, announced_url)
    return match[1] if match else customer_area(secrets)


def _missing(rows: Iterable[Record], stored: set[Record]) -> set[Record]:
    """Return the rows that have no stored counterpart."""
    known = {(event.code, event.reference, event.success) for event in stored}
    return {row for row in rows if (row.code, row.reference, row.success) not in known}
