"""CSV exports for the merchant UI and the back office.

Each export is recorded in the audit log before its first row is sent.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from itertools import chain
from typing import Any, NamedTuple
from zoneinfo import ZoneInfo

from django import forms
from django.core.validators import MaxValueValidator, MinValueValidator
from django.db.models import QuerySet
from django.http import HttpRequest, HttpResponseBase, StreamingHttpResponse
from django.utils import timezone
from django.views.decorators.http import require_http_methods

from audit.queries import attempts_between
from idempotency.fingerprints import fingerprint
from idempotency.responses import Claim
from orders.core.mode_filters import IS_COUNTED
from orders.journal.book import book_for_report, unbooked_notice
from orders.models import JournalRow, Merchant, Operation, Order
from orders.reconciliation.read_balances import read_balance
from orders.reports.export_list import record_export
from orders.reports.exports import (
    CsvFormat,
    csv_lines,
    journal_rows,
    mutation_rows,
    operation_rows,
    order_rows,
)
from orders.reports.money_movements import (
    is_reported,
    known_until,
    movement_rows,
    movements,
    reading_errors,
    unreported_providers,
)
from orders.reports.provider_operations import provider_operations
from orders.reports.totals import start_of_day
from orders.reports.transaction_taxes import later_corrections
from orders.ui.merchant_choice import MerchantField, suggested_merchants
from orders.ui.viewer import NO_STORE, Viewer

MONTHS = 24  # in the period menu
# The bounds of an export's date range.
EARLIEST, LATEST = date(2000, 1, 1), date(2999, 12, 31)
COMMA = "comma"
NUMBER_FORMATS = [("point", "1234.56"), (COMMA, "1234,56")]
# How long an export waits for the provider's latest transactions before it is marked incomplete.
SYNC_TIMEOUT = timedelta(seconds=10)
# The last row of a file of search results, while the index is behind.
INCOMPLETE_SEARCH = (
    "Not complete: some purchases are still being indexed, so matches may be missing. Export"
    " again later."
)


@dataclass(frozen=True, slots=True, kw_only=True)
class ExportScope:
    """An export's merchants, time range and format. `end` is exclusive."""

    merchant: Merchant | None
    merchant_ids: list[str]
    begin: datetime
    end: datetime
    csv_format: CsvFormat

    def within(self, name: str) -> dict[str, Any]:
        """Return the conditions for rows whose time is in the column `name`."""
        return {
            "merchant__in": self.merchant_ids,
            f"{name}__gte": self.begin,
            f"{name}__lt": self.end,
        }

    @property
    def journal(self) -> QuerySet[JournalRow]:
        return JournalRow.objects.filter(
            IS_COUNTED,
            merchant__in=self.merchant_ids,
            booked_on__gte=self.begin.date(),
            booked_on__lt=self.end.date(),
        )


class File(NamedTuple):
    """An export type. Staff need `permission` to download it."""

    label: str
    permission: str
    rows: Callable[[ExportScope], Iterator[list[str]]]


def _movements(scope: ExportScope) -> Iterator[list[str]]:
    until = min(scope.end, timezone.now())
    if scope.merchant is not None and not _is_synced(scope, until):
        read_balance(scope.merchant, time_limit=SYNC_TIMEOUT)
    synced_until = known_until(scope.merchant_ids) or scope.begin
    note = _catch_up(scope)
    rows = movement_rows(
        movements(scope.merchant_ids, begin=scope.begin, end=scope.end),
        csv_format=scope.csv_format,
        complete_until=synced_until
        if synced_until < until and is_reported(scope.merchant_ids)
        else None,
        unreported=unreported_providers(scope.merchant_ids),
        corrections=later_corrections(
            scope.journal, first=scope.begin.date(), before=scope.end.date()
        ),
    )
    return chain(rows, note)


def _catch_up(scope: ExportScope) -> list[list[str]]:
    """Write the journal, and return the file's last row if that left orders out."""
    notice = unbooked_notice(book_for_report(scope.merchant_ids))
    return [[f"Not complete: {notice}"]] if notice else []


def _is_synced(scope: ExportScope, until: datetime) -> bool:
    synced_until = known_until(scope.merchant_ids)
    return synced_until is not None and synced_until >= until


def _orders(scope: ExportScope) -> Iterator[list[str]]:
    rows = Order.objects.filter(IS_COUNTED, **scope.within("created_at"))
    return order_rows(rows, csv_format=scope.csv_format)


def _operations(scope: ExportScope) -> Iterator[list[str]]:
    rows = Operation.objects.filter(IS_COUNTED, **scope.within("created_at"))
    external = provider_operations(IS_COUNTED, **scope.within("at"))
    return operation_rows(rows, csv_format=scope.csv_format, external=external)


def _journal(scope: ExportScope) -> Iterator[list[str]]:
    note = _catch_up(scope)
    return chain(journal_rows(scope.journal, csv_format=scope.csv_format), note)


def _audit_log(scope: ExportScope) -> Iterator[list[str]]:
    rows = attempts_between(scope.merchant_ids, begin=scope.begin, end=scope.end)
    return mutation_rows(rows, csv_format=scope.csv_format)


FILES = {
    "money-movements": File("Money movements", "orders.view_order", _movements),
    "journal": File("Journal, by tax rate", "orders.view_order", _journal),
    "orders": File("Orders", "orders.view_order", _orders),
    "operations": File(
        "Charges, refunds, supplier payouts and other operations",
        "orders.view_operation",
        _operations,
    ),
    "audit-log": File("Audit log", "audit.view_mutationattempt", _audit_log),
}


def date_field(label: str) -> forms.DateField:
    bounds = [MinValueValidator(EARLIEST), MaxValueValidator(LATEST)]
    widget = forms.DateInput({"type": "date"})
    return forms.DateField(label=label, required=False, widget=widget, validators=bounds)


class ExportForm(forms.Form):
    """The export type, date range and number format."""

    file = forms.ChoiceField(label="File")
    period = forms.ChoiceField(label="Period", required=False)
    numbers = forms.ChoiceField(
        label="Number format",
        choices=NUMBER_FORMATS,
        help_text="Choose the format that your spreadsheet uses.",
    )
    since = date_field("Start date")
    until = date_field("End date")

    def __init__(self, given: Any, *, viewer: Viewer, today: date) -> None:
        super().__init__(given, initial={"period": recent_months(today)[1][0]})
        fields: dict[str, Any] = self.fields
        fields["file"].choices = [(name, FILES[name].label) for name in files_for(viewer)]
        fields["period"].choices = recent_months(today)
        if viewer.merchant is None:
            help_text = "Leave empty to export all merchants, with dates in UTC."
            fields["merchant"] = MerchantField(required=False, help_text=help_text)

    def clean(self) -> dict[str, Any]:
        """Reject an incomplete or reversed date range."""
        data = self.cleaned_data
        since, until = data.get("since"), data.get("until")
        if since and until and until < since:
            self.add_error("until", "The end date is before the start date.")
        missing = "until" if since else "since"
        if (since or until) and not (since and until) and missing not in self.errors:
            self.add_error(missing, "Enter both dates.")
        if not (since or until or data.get("period") or self.errors):
            self.add_error("period", "Choose a period.")
        return data

    def days(self) -> tuple[date, date]:
        """Return the first and the last day: those that are given, or else the month's."""
        data = self.cleaned_data
        if data["since"]:
            return data["since"], data["until"]
        first = date.fromisoformat(f"{data['period']}-01")
        return first, next_month(first) - timedelta(days=1)


def files_for(viewer: Viewer) -> list[str]:
    """Return the exports that the viewer may download. Members may download all of them."""
    return [
        name
        for name, file in FILES.items()
        if viewer.merchant or viewer.has_permission(file.permission)
    ]


@require_http_methods(["GET", "HEAD", "POST"])
def exports(request: HttpRequest, viewer: Viewer) -> HttpResponseBase:
    """Show the export form, or send the requested file."""
    viewer.require("orders.export_lists")
    is_post = request.method == "POST"
    today = timezone.now().astimezone(viewer.clock.zone).date()
    form = ExportForm(request.POST if is_post else None, viewer=viewer, today=today)
    if is_post and form.is_valid():
        return _send(request, viewer, form)
    merchant_ids = None if viewer.is_staff else viewer.merchant_ids
    context = {
        "form": form,
        "merchants": suggested_merchants(viewer),
        "known_until": viewer.clock.brief(synced_until)
        if (synced_until := known_until(merchant_ids))
        else None,
        "reading_errors": reading_errors(merchant_ids),
        "is_reported": is_reported(merchant_ids),
        "unreported": unreported_providers(merchant_ids),
    }
    status = 400 if is_post else 200
    return viewer.page(request, "people/exports.html", context, section="exports", status=status)


def _send(request: HttpRequest, viewer: Viewer, form: ExportForm) -> HttpResponseBase:
    data = form.cleaned_data
    merchant = viewer.merchant or data["merchant"]
    zone = ZoneInfo(merchant.time_zone) if merchant else viewer.clock.zone
    first, last = form.days()
    csv_format = CsvFormat(zone=zone, has_decimal_comma=data["numbers"] == COMMA)
    scope = ExportScope(
        merchant=merchant,
        merchant_ids=[merchant.id] if merchant else viewer.merchant_ids,
        begin=start_of_day(first, zone),
        end=start_of_day(last + timedelta(days=1), zone),
        csv_format=csv_format,
    )
    merchant_id = merchant.id if merchant else ""
    filters = {"merchant": merchant_id, "since": f"{first}", "until": f"{last}"}
    return send_file(
        request,
        FILES[data["file"]].rows(scope),
        actor=viewer.actor,
        name=data["file"],
        label="-".join(filter(None, [data["file"], merchant_id, f"{first}", f"{last}"])),
        merchant_id=merchant_id,
        filters={name: value for name, value in filters.items() if value},
        csv_format=csv_format,
    )


def send_file(
    request: HttpRequest,
    rows: Iterator[list[str]],
    *,
    actor: str,
    name: str,
    label: str,
    merchant_id: str,
    filters: Mapping[str, str],
    csv_format: CsvFormat,
    is_search_incomplete: bool = False,
) -> StreamingHttpResponse:
    """Audit the export and stream its rows. `label` is the file name without `.csv`."""
    claim = Claim(
        merchant=merchant_id,
        key="",
        actor=actor,
        fingerprint=fingerprint(
            method="POST", route="export_list", path={"subject": name}, actor=actor, body={}
        ),
        route="export_list",
        subject=name,
        request_id=getattr(request, "request_id", ""),
        traceparent=getattr(request, "traceparent", ""),
    )
    record_export(name=name, filters=dict(filters), claim=claim, now=timezone.now())
    return StreamingHttpResponse(
        csv_lines(rows, separator=csv_format.separator),
        content_type="text/csv; charset=utf-8",
        headers={
            "Content-Disposition": f'attachment; filename="{label}.csv"',
            "Cache-Control": NO_STORE,
            "X-Content-Type-Options": "nosniff",
            **({"Search-Incomplete": "true"} if is_search_incomplete else {}),
        },
    )


def recent_months(today: date) -> list[tuple[str, str]]:
    """Return choices for the current and previous months."""
    months: list[tuple[str, str]] = []
    first = today.replace(day=1)
    for _ in range(MONTHS):
        so_far = " so far" if not months else ""
        months.append((f"{first:%Y-%m}", f"{first:%B %Y}{so_far}"))
        first = (first - timedelta(days=1)).replace(day=1)
    return months


def next_month(first: date) -> date:
    return (first + timedelta(days=31)).replace(day=1)
