"""A page of anomalies, as the API shows it."""

from __future__ import annotations

import re
from datetime import datetime
from typing import Annotated, Any, Literal

from orders.anomalies import anomaly_kinds
from orders.anomalies.anomalies import anomalies
from orders.anomalies.anomaly_kinds import KINDS, Anomaly
from orders.base.json_documents import Document, source
from orders.core.paging import (
    decode_cursor,
    encode_cursor,
    in_utc,
    limit_of,
    translate_cursor_errors,
)

ORDER_KINDS = (
    anomaly_kinds.TWO_ORDERS,
    anomaly_kinds.TWO_PAYMENTS,
    anomaly_kinds.LIKELY_DUPLICATE,
    anomaly_kinds.PROVIDER_DIFFERS,
    anomaly_kinds.OVERCAPTURED,
    anomaly_kinds.REFUND_NEEDS_FUNDS,
    *anomaly_kinds.UNSYNCED,
)
OPERATION_KINDS = (
    anomaly_kinds.TWO_CHARGES,
    anomaly_kinds.CHARGE_WITHOUT_ORDER,
    anomaly_kinds.INDETERMINATE,
    anomaly_kinds.STUCK_SUBMITTING,
    anomaly_kinds.WAITING_TOO_LONG,
    anomaly_kinds.UNAPPROVED_CARD_SPENDING,
    anomaly_kinds.LATE_SPENDING,
    anomaly_kinds.LATE_PAYOUT,
    anomaly_kinds.LATE_WRITE,
)
OTHER_KINDS = (
    anomaly_kinds.EVENT_NOT_CONFIRMED,
    anomaly_kinds.OVERLAPPING_REFUND,
    anomaly_kinds.ORPHAN_CHARGE,
    anomaly_kinds.ORPHAN_PAYOUT,
    anomaly_kinds.STORE_NOT_SYNCING,
    anomaly_kinds.NEGATIVE_STOCK,
    *anomaly_kinds.RECONCILIATION_KINDS,
)
ANOMALY_ID = re.compile(
    rf"(?:{'|'.join(ORDER_KINDS)}):[0-9a-f]{{24}}"
    rf"|(?:{'|'.join(OPERATION_KINDS)}):op_[0-9a-f]{{32}}"
    rf"|(?:{'|'.join(OTHER_KINDS)}):[0-9]{{20}}"
    rf"|{anomaly_kinds.MANDATE_OVER_LIMIT}:mnd_[0-9a-f]{{32}}"
    rf"|{anomaly_kinds.LIKELY_DUPLICATE_PAYOUT}:pyt_[0-9a-f]{{32}}"
    rf"|{anomaly_kinds.CARD_WRITE_FAILING}:crd_[0-9a-f]{{32}}"
)


class AnomalyDocument(Document):
    """A possible problem that needs review, such as a duplicate charge."""

    object: Literal["anomaly"]
    id: str
    kind: Annotated[str, f"One of {', '.join(KINDS)}. New values may be added."]
    merchant_id: str
    idempotency_key: str = source("key")
    order_ids: list[str]
    operation_ids: list[str]
    checkout_session_ids: list[str] = source("checkout_ids")
    mandate_id: str | None
    detail: str
    at: datetime


def anomaly_page(merchant_id: str, *, parameters: dict[str, str], now: datetime) -> dict[str, Any]:
    """Return `{"data": […], "next_cursor": …}` for one page, newest first.

    `parameters` may hold `limit`, `cursor` and one `kind`.

    Raises:
        Invalid: the limit or the cursor is invalid.
    """
    page, cursor = anomalies_after(
        parameters.get("cursor", ""),
        merchant_id=merchant_id,
        kinds=(parameters["kind"],) if "kind" in parameters else KINDS,
        size=limit_of(parameters),
        now=now,
    )
    return {
        "data": [AnomalyDocument.of(anomaly) for anomaly in page],
        "next_cursor": cursor or None,
    }


def anomalies_after(
    cursor: str, *, merchant_id: str | None, kinds: tuple[str, ...], size: int, now: datetime
) -> tuple[list[Anomaly], str]:
    """Return one page, newest first, and the next cursor, which is "" on the last page.

    Raises:
        Invalid: the cursor is invalid.
    """
    before = _parse_cursor(cursor) if cursor else None
    rows = anomalies(merchant_id, now=now, kinds=kinds, before=before, limit=size + 1)
    page = rows[:size]
    if len(rows) == len(page):
        return page, ""
    return page, encode_cursor("anomaly", [page[-1].at.isoformat(), page[-1].id])


def _parse_cursor(cursor: str) -> tuple[datetime, str]:
    with translate_cursor_errors():
        at, anomaly_id = decode_cursor("anomaly", cursor)
        if not ANOMALY_ID.fullmatch(anomaly_id):
            raise ValueError("invalid anomaly id")
        return in_utc(datetime.fromisoformat(at)), anomaly_id
