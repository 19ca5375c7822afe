"""Traces for OpenTelemetry, where `OTEL_EXPORTER_OTLP_ENDPOINT` says who collects them.

The SDK reads its own variables. It sends from a thread, and drops what a collector does not take.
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
    """Have this process send its spans.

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
    named = Resource({SERVICE_NAME: "sarvex"}).merge(OTELResourceDetector().detect())
    provider = TracerProvider(resource=named)
    provider.add_span_processor(BatchSpanProcessor(OTLPSpanExporter()))
    trace.set_tracer_provider(provider)

    def flush_at_exit(provider: TracerProvider) -> None:
        # Not atexit alone: a web process ends without it, as all of multiprocessing's do.
        Finalize(None, provider.shutdown, exitpriority=0)

    flush_at_exit(provider)
    register_after_fork(provider, flush_at_exit)


class RequestSpans:
    """Tell of each request as a step of the caller's trace, or of a new one."""

    def __init__(self, get_response: GetResponse) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponseBase:
        """Answer the request; what it begins belongs to the same trace, whoever ends it."""
        given: str = request.traceparent  # type: ignore[attr-defined]
        with span("request", SpanKind.SERVER, traceparent=given) as step:
            request.traceparent = given or traceparent_of(step)  # type: ignore[attr-defined]
            response = self.get_response(request)
            route = route_of(request)
            step.update_name(f"{request.method} {route}")
            step.set_attribute("http.route", route)
            step.set_attribute("http.response.status_code", response.status_code)
            step.set_attribute("sarvex.request_id", request.request_id)  # type: ignore[attr-defined]
        return response
