"""Find requests by the key that the caller sent, where they are stored under another key.

One sent key can name several requests: of other callers, on other routes, or about other checkouts.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple, Protocol

from django.db.models import Case, Q, Value, When

from idempotency.models import Arrival, IdempotencyRecord
from orders.base.inline import Inline

MAX_USES = 200  # applies separately to records and to later requests
MAX_LENGTH = 255
FRESH = "fresh"


class KeyUse(NamedTuple):
    """A request with a sent key. `key` is the stored key, and `subject` may be empty."""

    merchant: str
    key: str
    subject: str
    outcome: str

    @property
    def was_rejected(self) -> bool:
        return self.outcome == "mismatch" or self.outcome.startswith("refused:")


class SentRequest(Protocol):
    """An idempotency record, a logged request or a timeline entry."""

    @property
    def sent_key(self) -> str: ...
    @property
    def platform(self) -> str: ...


def sent_as(sent_key: str) -> Q:
    """Return a filter for records or logged requests that matches their partial indexes."""
    return ~Q(sent_key=Inline("")) & Q(sent_key=sent_key)


def uses_of(sent_key: str, *, merchants: Sequence[str] | None, actor: str = "") -> list[KeyUse]:
    """Return the requests with this key, in one query. With None, those of all merchants.

    If there are too many, the newest payments are kept.
    """
    if not 0 < len(sent_key) <= MAX_LENGTH:
        return []
    condition = sent_as(sent_key) & (Q(actor=actor) if actor else Q())
    if merchants is not None:
        condition &= Q(merchant__in=merchants)
    subject = Case(When(subject="", then="result_id"), default="subject")
    first = (
        IdempotencyRecord.objects.filter(condition)
        .order_by(Case(When(operation_id="", then=1), default=0), "-id")
        .values_list("merchant", "key", subject, Value(FRESH))
    )
    later = Arrival.objects.filter(condition).values_list(*KeyUse._fields).distinct()
    return [KeyUse(*row) for row in first[:MAX_USES].union(later[:MAX_USES], all=True)]


def sender_fields(request: SentRequest) -> dict[str, str]:
    """Return the request's `sent_key` and `platform`, where it has them."""
    fields = {"sent_key": request.sent_key, "platform": request.platform}
    return {name: value for name, value in fields.items() if value}
