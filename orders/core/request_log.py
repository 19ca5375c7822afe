"""Read the logged requests for an idempotency key or a checkout."""

from __future__ import annotations

from dataclasses import dataclass

from django.db.models import Count

from idempotency.models import Arrival, IdempotencyRecord

MAX_REQUESTS = 500
# The route of a record that only holds the response to another record's request.
STORED_RESPONSE = "store_response"


@dataclass(frozen=True, slots=True, kw_only=True)
class Requests:
    """The first request for each key, and the most recent of the later requests.

    `records` are the idempotency records that the first requests created. `later_by_outcome` counts
    all later requests, including the `left_out` ones that are not in `shown`.
    """

    records: list[IdempotencyRecord]
    shown: list[Arrival]
    later_by_outcome: dict[str, int]
    left_out: int

    @property
    def keys(self) -> list[str]:
        """The idempotency keys, in order of first use."""
        return list(dict.fromkeys(request.key for request in self.shown if request.key))


def requests_about(merchant_id: str, **filters: str) -> Requests:
    """Return the requests with a `key`, or about a `subject`, oldest first."""
    rows = IdempotencyRecord.objects.filter(merchant=merchant_id, **filters)
    records = list(rows.defer("answer_body", "answer_headers").order_by("id")[:MAX_REQUESTS])
    logged_requests = Arrival.objects.filter(merchant=merchant_id, **filters)
    counts = dict(logged_requests.order_by().values_list("outcome").annotate(Count("id")))
    first = [first_request(record) for record in records]
    later = list(logged_requests.order_by("-id")[:MAX_REQUESTS])
    return Requests(
        records=records,
        shown=sorted([*first, *later], key=lambda request: request.arrived_at),
        later_by_outcome=counts,
        left_out=sum(counts.values()) - len(later),
    )


def first_request(record: IdempotencyRecord) -> Arrival:
    """Build a log entry for a key's first request. Never save it: only the record is stored."""
    return Arrival(
        merchant=record.merchant,
        key=record.key,
        route=record.route,
        subject=record.subject,
        actor=record.actor,
        request_id=record.request_id,
        outcome="fresh",
        arrived_at=record.first_seen_at,
        sent_key=record.sent_key,
        platform=record.platform,
    )
