"""The requests that arrived for a key or about a checkout."""

from __future__ import annotations

from dataclasses import dataclass

from django.db.models import Count

from idempotency.models import Arrival, IdempotencyRecord

MOST = 500
# The route of a record that only holds the response to another record's request.
STORED_RESPONSE = "store_response"


@dataclass(frozen=True, slots=True, kw_only=True)
class Requests:
    """The requests that arrived: the first ones, and the newest of those that came after them.

    `records` hold what the first ones gave their keys to mean. `later_by_outcome` counts all that
    came after, also the `left_out` that are not `shown`.
    """

    records: list[IdempotencyRecord]
    shown: list[Arrival]
    later_by_outcome: dict[str, int]
    left_out: int

    @property
    def keys(self) -> list[str]:
        """The keys that were used, in the order in which they came."""
        return list(dict.fromkeys(request.key for request in self.shown if request.key))

    def differences(self, request: Arrival) -> list[str]:
        """Return what is known to differ from the first request of the key, in a mismatch.

        Requests are kept as fingerprints, so a difference of their bodies is known only by there
        being no other: method, route and body count as one.
        """
        of_key = [record for record in self.records if record.key == request.key]
        before = [record for record in of_key if record.first_seen_at <= request.arrived_at]
        if request.outcome != "mismatch" or not of_key:
            return []
        first = (before or of_key)[-1]
        differences = ["actor"] if request.actor != first.actor else []
        differences += ["subject"] if request.subject != first.subject else []
        return differences or ["body"]


def requests_about(merchant_id: str, **filters: str) -> Requests:
    """Return the requests with a `key`, or about a `subject`, oldest first."""
    rows = IdempotencyRecord.objects.filter(merchant=merchant_id, **filters)
    records = list(rows.defer("answer_body", "answer_headers").order_by("id")[:MOST])
    arrivals = Arrival.objects.filter(merchant=merchant_id, **filters)
    counts = dict(arrivals.order_by().values_list("outcome").annotate(Count("id")))
    first = [first_request(record) for record in records]
    later = list(arrivals.order_by("-id")[:MOST])
    return Requests(
        records=records,
        shown=sorted([*first, *later], key=lambda request: request.arrived_at),
        later_by_outcome=counts,
        left_out=sum(counts.values()) - len(later),
    )


def first_request(record: IdempotencyRecord) -> Arrival:
    """Return the request that gave a key its meaning. Only its record is stored: never save it."""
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
