"""Send webhooks from a thread pool, without holding database connections during requests."""

from __future__ import annotations

import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from threading import Event

import structlog
from django.db import DatabaseError, connection
from django.utils import timezone
from opentelemetry.trace import SpanKind

from idempotency.traces import span, traceparent_of
from orders.core import lost_commits
from orders.models import WebhookAttempt, WebhookDelivery
from orders.webhooks.claims import MAX_PER_ENDPOINT, claim_due, release_leases
from orders.webhooks.outcomes import record_delivered, record_outcome
from orders.webhooks.platform_formats import NotSendable
from orders.webhooks.platform_messages import prepare
from orders.webhooks.post import Outcome, post
from orders.webhooks.publish import Round, publish_round
from orders.webhooks.signature import common_headers, signed_headers

log = structlog.get_logger(__name__)

# The limits per process on all deliveries in flight, and on those that are not slow. A thread that
# waits for a response costs only memory; the others also need CPU and a database connection.
THREADS, MAX_ACTIVE = 256, 64
SLOW = 2.0  # seconds
FAILING_THREADS = 16  # for endpoints that fail
BUSY, IDLE = 0.05, 0.5  # polling intervals in seconds
# A round costs about as much for one event as for ten, so let events collect after a small one.
BATCH_DELAY = 0.1  # seconds
# The grace period at shutdown, in seconds. Deliveries that take longer are sent again.
SHUTDOWN_TIMEOUT = 2.0


@dataclass(frozen=True, slots=True)
class InFlight:
    """A delivery in flight, with its start time."""

    delivery: WebhookDelivery
    since: float

    @property
    def is_slow(self) -> bool:
        return time.monotonic() - self.since > SLOW

    @property
    def is_failing(self) -> bool:
        return self.delivery.endpoint.failing_since is not None


class Sender:
    """One process's delivery loop. Any number of senders can run concurrently."""

    def __init__(self, wait_for_work: Callable[[], None] = lambda: None) -> None:
        self._wait_for_work = wait_for_work
        self._in_flight: dict[Future[WebhookAttempt | None], InFlight] = {}

    def run(
        self, stop: Event, *, once: bool = False, each_round: Callable[[], None] | None = None
    ) -> int:
        """Publish events and send due deliveries until `stop` is set. Return the number sent.

        With `once`, return when nothing is due. `each_round` shares the loop's database connection.
        """
        sent = 0
        threads = ThreadPoolExecutor(THREADS, "webhooks")
        while not stop.is_set():
            try:
                lost_commits.check()
                if each_round:
                    each_round()
                events, claimed = publish_round(), self._claim()
            except DatabaseError:
                # Deliveries stay due until the database is available again.
                log.exception("webhooks_not_claimed")
                events, claimed = Round(), []
                connection.close()
            now = time.monotonic()
            self._in_flight |= {
                threads.submit(_send, item): InFlight(item, now) for item in claimed
            }
            sent += len(claimed)
            if once and not (events.published or self._in_flight):
                break
            is_sending = any(not item.is_slow for item in self._in_flight.values())
            is_busy = is_sending or events.has_more
            is_small = (
                0 < len(self._in_flight) < MAX_PER_ENDPOINT and events.published < MAX_PER_ENDPOINT
            )
            self._wait(stop, BUSY if is_busy else IDLE)
            if is_small and not (self._in_flight or once):
                stop.wait(BATCH_DELAY)
        threads.shutdown(wait=False)
        self._release_leases()
        return sent

    @property
    def is_waiting(self) -> bool:
        """Whether a thread is still waiting for a response, which would delay shutdown."""
        return not all(sending.done() for sending in self._in_flight)

    def _claim(self) -> list[WebhookDelivery]:
        in_flight = self._in_flight.values()
        active = sum(not item.is_slow for item in in_flight)
        capacity = min(MAX_ACTIVE - active, THREADS - len(in_flight))
        failing = sum(item.is_failing for item in in_flight)
        probes = claim_due(failing=True, limit=min(capacity, FAILING_THREADS - failing))
        return probes + claim_due(failing=False, limit=capacity - len(probes))

    def _wait(self, stop: Event, seconds: float) -> None:
        """Wait up to `seconds` for the deliveries in flight."""
        if self._in_flight:
            self._record(wait(self._in_flight, timeout=seconds).done)
        else:
            stop.wait(seconds)
            self._wait_for_work()

    def _record(self, done: set[Future[WebhookAttempt | None]]) -> None:
        """Record successes in one batch, because individual commits would dominate the cost."""
        for sent in done:
            del self._in_flight[sent]
        if delivered := [attempt for sent in done if (attempt := sent.result())]:
            record_delivered(delivered)

    def _release_leases(self) -> None:
        """Wait briefly, then release unfinished deliveries to other senders."""
        self._record(wait(self._in_flight, timeout=SHUTDOWN_TIMEOUT).done)
        with suppress(DatabaseError):  # the leases then expire by themselves
            release_leases([item.delivery for item in self._in_flight.values()])
        connection.close()


def send(delivery: WebhookDelivery) -> None:
    """Send a claimed delivery once, and record the outcome."""
    if attempt := _send(delivery):
        record_delivered([attempt])
        connection.close()


def _send(delivery: WebhookDelivery) -> WebhookAttempt | None:
    """Send a claimed delivery once. Return a successful attempt for the caller to record.

    An outcome that also changes the endpoint's state is recorded here instead.
    """
    try:
        now = timezone.now()
        event = delivery.event
        with span(
            f"webhook {event.type}", SpanKind.CLIENT, traceparent=event.traceparent
        ) as client_span:
            headers, outcome = _post(delivery, now=now, traceparent=traceparent_of(client_span))
            if outcome is None:
                return None
            client_span.set_attribute("sarvex.webhook_delivery", delivery.id)
            if outcome.status:
                client_span.set_attribute("http.response.status_code", outcome.status)
        attempt = WebhookAttempt(
            delivery=delivery,
            attempted_at=now,
            request_headers=headers,
            duration_ms=outcome.duration_ms,
            response_status=outcome.status,
            response_body=outcome.body,
            error=outcome.error,
        )
        if attempt.is_delivered and delivery.endpoint.failing_since is None:
            return attempt
        record_outcome(attempt, retry_after=outcome.retry_after)
    except Exception:
        # It is resent when its lease expires. The receiver deduplicates by `webhook-id`.
        log.exception("webhook_not_sent", delivery=delivery.id)
    finally:
        connection.close()
    return None


def _post(
    delivery: WebhookDelivery, *, now: datetime, traceparent: str
) -> tuple[dict[str, str], Outcome | None]:
    """Return the request's headers and its outcome, which is None if nothing needs sending."""
    if not delivery.endpoint.platform:
        headers = signed_headers(delivery, now=now, traceparent=traceparent)
    else:
        try:
            signed = prepare(delivery, now=now)
        except NotSendable as error:
            return {}, Outcome(error=f"Not sent. {error}"[:200], duration_ms=0)
        if signed is None:
            return {}, None
        headers = common_headers() | signed
        connection.close()
    return headers, post(delivery.endpoint.url, delivery.request_body.encode(), headers)
