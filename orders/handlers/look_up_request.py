"""The input of a handler's look-up methods."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any

from orders.clock import Stopwatch

# The maximum error of our estimate of the provider's time.
CLOCK_SLACK = timedelta(minutes=5)
# The maximum delay between sending a request and its arrival.
MAX_TRANSIT_TIME = timedelta(minutes=10)


@dataclass(frozen=True, slots=True, kw_only=True)
class Span:
    """A period by the provider's clock. Without `end`, it lasts until now."""

    begin: datetime
    end: datetime | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class LookUpRequest:
    """An operation to find at the provider."""

    operation_id: str  # metadata `sarvex_operation`
    reference: str  # the provider's id, if known
    amount: int
    currency: str
    # The periods in which an attempt can have reached the provider, newest first.
    spans: tuple[Span, ...] = ()
    sent_at: datetime | None = None  # of the last attempt, by the provider's clock, if known
    payment: str = ""  # the provider's id of the payment; empty for a charge
    # Metadata `sarvex_request`. A match under another operation id is an attempt lost in a restore.
    request_digits: str = ""
    # The charge was sent with a return URL, so the buyer may hold the means to pay it.
    hands_off: bool = False
    token: str = ""  # of a charge: the payment token, which some providers use as its id
    prepared: str = ""  # of a charge: the id that `prepare_charge` returned
    capture: bool = True  # of a charge: whether it was sent with automatic capture
    is_saved_method: bool = False  # of a charge, as in `ChargeRequest`
    credentials: str = ""  # the handler's `credentials` when it was sent
    handler_key: str = ""
    type: str = ""  # the operation's type
    # Of an operation on a card, beneficiary or payout: the stored request.
    details: dict[str, Any] = field(default_factory=dict)
    metadata: dict[str, str] = field(default_factory=dict)  # as it was sent
    # `cancel_charge` may have been called, so a success can still be undone by that request.
    cancel_requested: bool = False
    # Only with `continue_charge`: whether the charge returned an `action_url`, and the age of the
    # last call that may have continued it.
    was_redirected: bool = False
    continued_ago: timedelta | None = None
    # The ages of the last and the first attempt by the database's clock, measured at `at`. They
    # prove nothing about the provider.
    sent_ago: timedelta | None = None
    first_sent_ago: timedelta | None = None
    at: Stopwatch = field(default_factory=Stopwatch.now, compare=False)


def merge_spans(spans: Iterable[Span]) -> tuple[Span, ...]:
    """Merge overlapping spans, and return them newest first."""
    merged: list[Span] = []
    for span in sorted(spans, key=lambda span: span.begin):
        last = merged[-1] if merged else None
        if last is None or (last.end is not None and last.end < span.begin):
            merged.append(span)
            continue
        is_open = last.end is None or span.end is None
        end = None if is_open else max(last.end, span.end)  # type: ignore[type-var]
        merged[-1] = Span(begin=last.begin, end=end)
    return tuple(reversed(merged))
