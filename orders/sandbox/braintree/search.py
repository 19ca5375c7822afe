"""Search and pagination. Results come oldest first, since Braintree promises no order."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from datetime import UTC, datetime
from typing import Any

from ..simulator import Account
from .nodes import render
from .records import SUBMITTED, Record

MAX_PAGE = 50
TRANSITIONS = {"submittedForSettlementAt": SUBMITTED, "settledAt": "SETTLED", "voidedAt": "VOIDED"}
TEXT_TESTS: dict[str, Callable[[str, str], bool]] = {
    "is": str.__eq__,
    "startsWith": str.startswith,
    "endsWith": str.endswith,
}


def search(account: Account, kind: str, _: object, **arguments: Any) -> Record:
    criteria = arguments.pop("input")
    matches = [
        record
        for record in account[kind].records.values()
        if (record["is_indexed"] or not account.options["search_lags"])
        and all(_matches(record, name, value) for name, value in criteria.items())
    ]
    return page(matches, lambda record: render(account, record), **arguments)


def page(
    items: Sequence[Any],
    to_node: Callable[[Any], Record],
    first: int = MAX_PAGE,
    after: str | None = None,
) -> Record:
    begin = int(after or 0)
    end = begin + min(first, MAX_PAGE)
    return {
        "edges": [{"node": to_node(item)} for item in items[begin:end]],
        "pageInfo": {"hasNextPage": end < len(items), "endCursor": str(end)},
    }


def _matches(record: Record, name: str, condition: Record) -> bool:
    if name == "orderId":
        order_id = record["order_id"] or ""
        return all(TEXT_TESTS[test](order_id, text) for test, text in condition.items())
    if name == "status":
        return record["status"] in condition["in"]
    if name == "createdAt":
        return _is_within(record["created"], condition, unit=60)
    if name == "disbursementDate":
        day = record.get("disbursement", {}).get("date", "")
        return bool(condition["greaterThanOrEqualTo"] <= day <= condition["lessThanOrEqualTo"])
    if name == "effectiveDate":
        return any(_is_within(event["at"], condition, unit=86400) for event in record["history"])
    return all(
        any(
            event["status"] == TRANSITIONS[transition] and _is_within(event["at"], period, unit=60)
            for event in record["history"]
        )
        for transition, period in condition.items()
    )


def _is_within(seconds: int, period: Record, *, unit: int) -> bool:
    """Compare in whole minutes or days, as Braintree does."""

    def bound(name: str) -> float:
        if name not in period:
            return seconds // unit
        parsed = datetime.fromisoformat(period[name])
        return parsed.replace(tzinfo=parsed.tzinfo or UTC).timestamp() // unit

    return bound("greaterThanOrEqualTo") <= seconds // unit <= bound("lessThanOrEqualTo")
