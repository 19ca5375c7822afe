"""Export OpenTelemetry traces to `OTEL_EXPORTER_OTLP_ENDPOINT`.

The SDK reads its own variables. It exports from a thread, and drops spans that it cannot deliver.
"""

from __future__ import annotations

from multiprocessing.util import Finalize, register_after_fork

from django.core.exceptions import ImproperlyConfigured
from django.http import HttpRequest, HttpResponseBase
from opentelemetry import trace
from opentelemetry.trace import SpanKind

from idempotency.traces import span, traceparent_of
from sarvex.installation import extra_hint
from sarvex.middleware import GetResponse, route_of


def send_traces() -> None:
    """Start exporting this process's spans.

    Raises:
        ImproperlyConfigured: the packages for it are not installed.
    """
    try:
        from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
        from opentelemetry.sdk.resources import SERVICE_NAME, OTELResourceDetector, Resource
        from opentelemetry.sdk.trace import TracerProvider
        from opentelemetry.sdk.trace.export import BatchSpanProcessor
    except ImportError as error:
        raise ImproperlyConfigured(
            f"OTEL_EXPORTER_OTLP_ENDPOINT is set: {extra_hint('tracing')}"
        ) from error
    resource = Resource({SERVICE_NAME: "sarvex"}).merge(OTELResourceDetector().detect())
    provider = TracerProvider(resource=resource)
    provider.add_span_processor(BatchSpanProcessor(OTLPSpanExporter()))
    trace.set_tracer_provider(provider)

    def flush_at_exit(provider: TracerProvider) -> None:
        # Multiprocessing children, such as web processes, do not run atexit handlers.
        Finalize(None, provider.shutdown, exitpriority=0)

    flush_at_exit(provider)
    register_after_fork(provider, flush_at_exit)


class RequestSpans:
    """Record each request as a span of the caller's trace, or of a new trace."""

    def __init__(self, get_response: GetResponse) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponseBase:
        """Set `request.traceparent`, so that background work continues the same trace."""
        incoming: str = request.traceparent  # type: ignore[attr-defined]
        with span("request", SpanKind.SERVER, traceparent=incoming) as request_span:
            request.traceparent = incoming or traceparent_of(request_span)  # type: ignore[attr-defined]
            response = self.get_response(request)
            route = route_of(request)
            request_span.update_name(f"{request.method} {route}")
            request_span.set_attribute("http.route", route)
            request_span.set_attribute("http.response.status_code", response.status_code)
            request_span.set_attribute("sarvex.request_id", request.request_id)  # type: ignore[attr-defined]
        return response
