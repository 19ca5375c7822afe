"""Braintree's payment-level fee report: one CSV file for each merchant account and day."""

from __future__ import annotations

import csv
import io
import re
from datetime import date

from orders.handlers import transport
from orders.handlers.base import ProviderUnreadable
from orders.handlers.braintree import queries
from orders.handlers.braintree.client import Client
from orders.handlers.braintree.errors import MALFORMED, Failure
from orders.handlers.braintree.transactions import AMOUNTS

OWN_URL = re.compile(
    r"(https://(?:[a-z0-9-]+\.)*"
    r"(?:braintreegateway|braintree-api|braintreepayments|paypal)\.com)/"
)
# The total under flat-rate pricing, and under interchange-plus.
TOTALS = ("Total Fee Amount", "Est. Total Fee Amount")
ADVICE = (
    "Give the API user the right to run reports, and ask Braintree whether the account has the"
    " transaction-level fee report."
)


class ReportUnavailable(ProviderUnreadable):
    """The account or its API user lacks the report."""


class Unusable(ProviderUnreadable):
    """The report has an unknown host or format."""


def read_fees(
    client: Client, merchant_account: str, day: date, *, api_base: str
) -> dict[tuple[str, str], int]:
    """Return the fees by legacy id and currency; empty if Braintree has no report.

    Raises `ProviderUnreadable`, or one of `READ_ERRORS`.
    """
    try:
        report = client.read(
            queries.FEE_REPORT,
            "report.paymentLevelFees",
            date=day.isoformat(),
            account=merchant_account,
        )
    except Failure as failure:
        if failure.has_class("NOT_FOUND"):
            return {}
        if failure.has_class("AUTHORIZATION") or failure.has_class("VALIDATION"):
            raise ReportUnavailable(f"Braintree refused its fee report. {ADVICE}") from None
        raise
    if not (report and report["url"]):
        return {}
    content = _download(report["url"], api_base)
    try:
        return _parse(content)
    except (*MALFORMED, csv.Error):
        raise Unusable(f"Braintree's fee report of {day} is unreadable.") from None


def own_origin(url: str, *, api_base: str) -> str:
    """Return the origin of a URL at Braintree, or at the simulator if there is one; else empty."""
    if api_base:
        return api_base if url.startswith(f"{api_base}/") else ""
    match = OWN_URL.match(url)
    return match[1] if match else ""


def _download(url: str, api_base: str) -> bytes:
    """The URL is its own credential, so no key is sent and no message quotes its path."""
    if not (origin := own_origin(url, api_base=api_base)):
        host = "".join(re.findall(r"^\w+://([\w.-]{1,100})", url))
        raise Unusable(
            f"The fee report's host {host} is not one of Braintree's, so it was not downloaded."
        )
    try:
        response = transport.session_at(origin).get(url)
    except OSError:
        raise ProviderUnreadable("Braintree's fee report could not be downloaded.") from None
    if response.status_code != 200:
        raise ProviderUnreadable(
            f"Braintree returned HTTP {response.status_code} for its fee report."
        )
    return response.content


def _parse(content: bytes) -> dict[tuple[str, str], int]:
    text = io.StringIO(content.decode("utf-8-sig", errors="replace"), newline="")
    fees: dict[tuple[str, str], int] = {}
    for row in csv.DictReader(text, strict=True):
        currency = row["Settlement Currency"].lower()
        totals = [row[column] for column in TOTALS if column in row]
        if totals[0] != "":  # a blank total states no fee
            key = row["Transaction ID"], currency
            fees[key] = fees.get(key, 0) + AMOUNTS.from_text(totals[0], currency)
    return fees
