"""Likely duplicates as anomalies, from stored findings and from orders since the last scan."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime
from itertools import starmap
from typing import Any

import orjson
from django.db.models import QuerySet, TextField
from django.db.models.functions import Cast

from orders.anomalies.anomaly_kinds import LIKELY_DUPLICATE, LOOKBACK, Anomaly, Page
from orders.anomalies.findings import checked_until, without_intended
from orders.anomalies.likely_duplicates import buyer_name, known_repeats
from orders.anomalies.matching_orders import Earlier, Matches, find
from orders.currencies import format_amount
from orders.models import Finding, Order
from orders.models.compiled import rows_of, time_parameter
from orders.search.merchant_scope import Merchants, is_among


def likely_duplicates(page: Page) -> list[Anomaly]:
    """Return one page. Without a recent scan, this sorts a week of orders."""
    since = page.now - LOOKBACK
    checked = checked_until(page, LIKELY_DUPLICATE)
    if checked is None:
        return _repeats(page, _weeks_repeats(page))
    if page.before is None:
        merchants = None if page.merchant_id is None else [page.merchant_id]
        known = rows_of(_first_known, merchants, page.limit, since=since)
    else:
        known = list(_known(page, since))
    anomalies = {anomaly.subject: anomaly for anomaly in starmap(_from_finding, known)}
    recent = Matches(since=checked, merchant_id=page.merchant_id)
    latest = _repeats(page, find(recent, Matches.repeats))
    return list({**anomalies, **{anomaly.subject: anomaly for anomaly in latest}}.values())


def _first_known(merchants: Merchants, limit: int) -> QuerySet[Finding, Any]:
    merchant_id, now = merchants[0] if merchants else None, time_parameter("now")
    page = Page(merchant_id=merchant_id, now=now, before=None, limit=limit)
    return _known(page, time_parameter("since"))


def _known(page: Page, since: datetime) -> QuerySet[Finding, Any]:
    rows = known_repeats().filter(occurred_at__gt=since)
    rows = page.query(rows, kind=LIKELY_DUPLICATE, time="occurred_at", key="subject")
    evidence = Cast("evidence", TextField())
    return rows.values_list("subject", "merchant", "occurred_at", "detail", evidence)


def _from_finding(subject: str, merchant_id: str, at: datetime, detail: str, text: str) -> Anomaly:
    evidence = orjson.loads(text)
    return Anomaly(
        id=f"{LIKELY_DUPLICATE}:{subject}",
        kind=LIKELY_DUPLICATE,
        merchant_id=merchant_id,
        key=evidence["idempotency_key"],
        at=at,
        detail=detail,
        order_ids=evidence["order_ids"],
        checkout_ids=evidence["checkout_session_ids"],
    )


def all_likely_duplicates(*, now: datetime, size: int) -> Iterator[list[Anomaly]]:
    """Match the last week's orders once, and yield open and closed duplicates in batches."""
    page = Page(merchant_id=None, now=now, before=None, limit=size)
    repeats = list(_weeks_repeats(page).items())
    for start in range(0, len(repeats), size):
        yield without_intended(_repeats(page, dict(repeats[start : start + size])))


def _weeks_repeats(page: Page) -> dict[str, Earlier]:
    since = page.now - LOOKBACK
    return Matches(since=since, merchant_id=page.merchant_id, whole_day=True).repeats()


def _repeats(page: Page, earlier: dict[str, Earlier]) -> list[Anomaly]:
    if not earlier:
        return []
    rows = Order.objects.filter(is_among("id", earlier)).defer("search")
    return [
        Anomaly(
            id=f"{LIKELY_DUPLICATE}:{order.id}",
            kind=LIKELY_DUPLICATE,
            merchant_id=order.merchant_id,
            key=order.idempotency_key,
            at=order.created_at,
            detail=(
                f"{buyer_name(order)} bought the same items for"
                f" {format_amount(order.amount_total, order.currency)} less than 24 hours earlier,"
                " under another idempotency key."
            ),
            order_ids=[earlier[order.id].order_id, order.id],
            checkout_ids=[earlier[order.id].checkout_id, order.checkout_id],
        )
        for order in page.of(rows, kind=LIKELY_DUPLICATE, time="created_at")
    ]
