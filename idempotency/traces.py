"""OpenTelemetry spans that follow an operation across requests, events and provider calls.

Without `OTEL_EXPORTER_OTLP_ENDPOINT`, spans cost almost nothing and are not exported.
"""

from __future__ import annotations

from contextlib import AbstractContextManager

from opentelemetry import trace
from opentelemetry.trace import Span, SpanKind
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator

_tracer = trace.get_tracer("sarvex")
_propagator = TraceContextTextMapPropagator()


def span(name: str, kind: SpanKind, *, traceparent: str) -> AbstractContextManager[Span]:
    """Start a child of the current span or, without one, of a request's or row's `traceparent`.

    Exceptions are not recorded, because their messages may contain sensitive data.
    """
    has_parent = trace.get_current_span().get_span_context().is_valid
    return _tracer.start_as_current_span(
        name,
        context=None if has_parent else _propagator.extract({"traceparent": traceparent}),
        kind=kind,
        record_exception=False,
        set_status_on_exception=False,
    )


def traceparent_of(span: Span) -> str:
    """Return the W3C `traceparent` value that continues the trace from this span."""
    carrier: dict[str, str] = {}
    _propagator.inject(carrier, trace.set_span_in_context(span))
    return carrier.get("traceparent", "")
