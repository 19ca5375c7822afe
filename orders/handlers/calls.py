"""Metrics and tracing for provider calls that submit or look up an operation."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager

from opentelemetry.trace import SpanKind
from prometheus_client import Histogram

from idempotency.traces import span
from orders.handlers.base import Outcome
from orders.models import Operation

CALLS = Histogram(
    "sarvex_provider_call_duration_seconds",
    "Calls to payment providers, and the time until their outcome: succeeded, declined, not_sent"
    " (proven to have moved nothing), pending, unknown, or error (an exception in Sarvex).",
    ["handler", "verb", "outcome"],
    buckets=(0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 20, 40),
)


class ProviderCall:
    """A provider call in progress."""

    result = "error"

    def ended(self, outcome: Outcome) -> Outcome:
        """Record the call's outcome, and return it unchanged."""
        self.result = "pending" if outcome.waiting_for else outcome.result.value
        return outcome


@contextmanager
def provider_call(operation: Operation, *, is_look_up: bool = False) -> Iterator[ProviderCall]:
    """Time and trace a provider call."""
    call, started_at = ProviderCall(), time.perf_counter()
    call_name = f"look_up_{operation.type}" if is_look_up else operation.type
    name = f"{operation.handler} {call_name}"
    with span(name, SpanKind.CLIENT, traceparent=operation.traceparent) as call_span:
        try:
            yield call
        finally:
            CALLS.labels(operation.handler, call_name, call.result).observe(
                time.perf_counter() - started_at
            )
            call_span.set_attribute("sarvex.operation", operation.id)
            call_span.set_attribute("sarvex.outcome", call.result)
