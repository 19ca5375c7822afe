"""A trace covers the agent's request, the provider call and background work."""

from __future__ import annotations

import secrets
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.proto.trace.v1.trace_pb2 import Span

from orders.sandbox.client import SandboxControl
from tests.metrics.conftest import Installation, installed
from tests.orders.webhooks.receivers import receiver
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop, new_key, open_shop

REQUEST = "POST checkout/<checkout:checkout_id>/complete"
DELIVERY = "deliver serving.checkout.order_intent"
WEBHOOK = "webhook sync.order.created"


@dataclass
class Collector:
    """Receives spans over HTTP, like the OpenTelemetry Collector."""

    url: str = ""
    spans: list[Span] = field(default_factory=list)

    def trace(self, trace_id: str, *, names: set[str]) -> dict[str, Span]:
        """Wait for the named spans, and return the trace's spans by name."""
        deadline = time.monotonic() + TEST_TIMEOUT
        while True:
            spans = {span.name: span for span in self.spans if span.trace_id.hex() == trace_id}
            if names <= spans.keys():
                return spans
            assert time.monotonic() < deadline, sorted(spans)
            time.sleep(0.05)


@pytest.fixture(scope="module")
def collector() -> Iterator[Collector]:
    collector = Collector()

    class Receiver(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["Content-Length"]))
            for resource in ExportTraceServiceRequest.FromString(body).resource_spans:
                for scope in resource.scope_spans:
                    collector.spans.extend(scope.spans)
            self.send_response(200)
            self.send_header("Content-Length", "0")
            self.end_headers()

        def log_message(self, *_: object) -> None:
            """Suppress the access log."""

    with ThreadingHTTPServer(("127.0.0.1", 0), Receiver) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        collector.url = f"http://127.0.0.1:{server.server_port}"
        yield collector
        server.shutdown()


@pytest.fixture(scope="module")
def traced(
    collector: Collector,
    stripe_url: str,
    tmp_path_factory: pytest.TempPathFactory,
    worker_id: str,
) -> Iterator[Installation]:
    """Run an installation that sends its traces."""
    with installed(
        tmp_path_factory.mktemp("traced"),
        name=f"sarvex_traced_{worker_id}",
        stripe=stripe_url,
        OTEL_EXPORTER_OTLP_ENDPOINT=collector.url,
        OTEL_BSP_SCHEDULE_DELAY="100",
        SARVEX_WEBHOOK_ALLOW_PRIVATE="1",
    ) as installation:
        yield installation


@pytest.fixture
def shop(traced: Installation, stripe: SandboxControl) -> Shop:
    return open_shop("acme").at(traced.url)


def buy(shop: Shop, **headers: str) -> tuple[str, str]:
    """Make a purchase within an agent's trace, and return the trace id and parent span id."""
    trace_id, span_id = secrets.token_hex(16), secrets.token_hex(8)
    headers["traceparent"] = f"00-{trace_id}-{span_id}-01"
    response = shop.complete(shop.checkout(), new_key(), headers=headers)
    assert response.status in (200, 202)
    return trace_id, span_id


class TestATrace:
    def test_goes_from_the_agent_to_the_provider(self, shop: Shop, collector: Collector) -> None:
        trace_id, agent = buy(shop)

        spans = collector.trace(trace_id, names={REQUEST, "stripe charge"})

        assert spans[REQUEST].parent_span_id.hex() == agent
        assert spans["stripe charge"].parent_span_id == spans[REQUEST].span_id

    @pytest.mark.extended
    def test_continues_in_the_worker(self, shop: Shop, collector: Collector) -> None:
        trace_id, agent = buy(shop, Prefer="respond-async")

        spans = collector.trace(trace_id, names={REQUEST, DELIVERY, "stripe charge"})

        assert spans[DELIVERY].parent_span_id.hex() == agent
        assert spans["stripe charge"].parent_span_id == spans[DELIVERY].span_id

    def test_propagates_to_the_merchants_webhook(self, shop: Shop, collector: Collector) -> None:
        with receiver() as server:
            endpoint = {"url": server.url, "events": ["sync.order.created"]}
            path = f"/merchants/{shop.id}/webhook-endpoints"
            assert shop.call("POST", path, endpoint, role="merchant").status == 201
            trace_id, agent = buy(shop)
            spans = collector.trace(trace_id, names={WEBHOOK})

            (received,) = server.received
        span = spans[WEBHOOK]
        assert span.parent_span_id.hex() == agent
        assert received.headers["traceparent"] == f"00-{trace_id}-{span.span_id.hex()}-01"

    @pytest.mark.extended
    def test_starts_in_sarvex_without_a_traceparent(self, shop: Shop, collector: Collector) -> None:
        shop.complete(shop.checkout(), new_key(), headers={"Prefer": "respond-async"})
        (traceparent,) = {entry["traceparent"] for entry in shop.mutations(mutation_type="create")}

        spans = collector.trace(
            traceparent.split("-")[1], names={REQUEST, DELIVERY, "stripe charge"}
        )

        assert spans[REQUEST].parent_span_id == b""
        assert spans[DELIVERY].parent_span_id == spans[REQUEST].span_id

    @pytest.mark.extended
    def test_contains_no_error_text(self, shop: Shop, collector: Collector) -> None:
        trace_id, _ = buy(shop)
        spans = collector.trace(trace_id, names={REQUEST, "stripe charge"})

        attributes = {attribute.key for span in spans.values() for attribute in span.attributes}

        assert attributes == {
            "http.route",
            "http.response.status_code",
            "sarvex.request_id",
            "sarvex.operation",
            "sarvex.outcome",
        }
        assert not any(span.events for span in spans.values())
