"""GET /metrics: all metrics in Prometheus' text format, behind a bearer token."""

from __future__ import annotations

import hmac
from collections.abc import Iterator

from django.conf import settings
from django.http import HttpRequest, HttpResponse
from prometheus_client import CONTENT_TYPE_LATEST, Metric, generate_latest
from prometheus_client.registry import Collector

from orders.api.problems import response_for_code
from sarvex.metrics import installation, processes, workers


class _AllMetrics(Collector):
    def collect(self) -> Iterator[Metric]:
        yield from processes.read()
        yield from installation.read()
        yield from workers.read()


def metrics(request: HttpRequest) -> HttpResponse:
    """Serve a scrape. If no token is configured, allow it only in development."""
    if not _may_read(request):
        return response_for_code(
            "unauthenticated", "Send SARVEX_METRICS_TOKEN as a bearer token.", request
        )
    return HttpResponse(generate_latest(_AllMetrics()), content_type=CONTENT_TYPE_LATEST)


def _may_read(request: HttpRequest) -> bool:
    token = settings.SARVEX_METRICS_TOKEN
    if not token:
        return bool(settings.SARVEX_INSECURE_HTTP or settings.DEBUG)
    authorization = request.META.get("HTTP_AUTHORIZATION", "")
    return hmac.compare_digest(authorization.encode(), f"Bearer {token}".encode())
