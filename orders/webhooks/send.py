"""Send events to merchants' endpoints: in threads, with no connection held while one answers."""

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
from orders.models import WebhookAttempt, WebhookDelivery
from orders.webhooks.claims import SHARE, claim_due, give_back
from orders.webhooks.outcomes import record_delivered, record_outcome
from orders.webhooks.platform_formats import NotSendable
from orders.webhooks.platform_messages import prepare
from orders.webhooks.post import Outcome, post
from orders.webhooks.publish import Round, publish_round
from orders.webhooks.signature import common_headers, signed_headers

log = structlog.get_logger(__name__)

# Webhooks that a process has in hand, and those among them that are not slow: threads that only
# wait for an answer cost memory, all others the processor and a connection to the database.
THREADS, AT_ONCE = 256, 64
SLOW = 2.0  # seconds
FAILING_THREADS = 16  # for endpoints that fail
BUSY, IDLE = 0.05, 0.5  # seconds between two looks at what is due
# A round costs about as much for one event as for ten, so let events collect after a small one.
BATCH_DELAY = 0.1  # seconds
# Seconds for what is in hand when the process is to end. What takes longer is sent again.
LAST_PATIENCE = 2.0


@dataclass(frozen=True, slots=True)
class InHand:
    """A delivery that one of our threads is sending, and since when."""

    delivery: WebhookDelivery
    since: float

    @property
    def is_slow(self) -> bool:
        return time.monotonic() - self.since > SLOW

    @property
    def is_failing(self) -> bool:
        """Whether its endpoint failed before."""
        return self.delivery.endpoint.failing_since is not None


class Sender:
    """What one process has in hand. Any number of processes may send at once, anywhere."""

    def __init__(self) -> None:
        self._in_hand: dict[Future[WebhookAttempt | None], InHand] = {}

    def run(
        self, stop: Event, *, once: bool = False, each_round: Callable[[], None] | None = None
    ) -> int:
        """Number events and send what is due, until told to stop; return how much was sent.

        With `once` it ends when nothing is due any more. `each_round` shares its connection.
        """
        sent = 0
        threads = ThreadPoolExecutor(THREADS, "webhooks")
        while not stop.is_set():
            try:
                if each_round:
                    each_round()
                events, claimed = publish_round(), self._claim()
            except DatabaseError:
                # It comes back, and everything that is due is still there.
                log.exception("webhooks_not_claimed")
                events, claimed = Round(), []
                connection.close()
            now = time.monotonic()
            self._in_hand |= {threads.submit(_send, one): InHand(one, now) for one in claimed}
            sent += len(claimed)
            if once and not (events.published or self._in_hand):
                break
            is_sending = any(not one.is_slow for one in self._in_hand.values())
            is_busy = is_sending or events.has_more
            is_small = 0 < len(self._in_hand) < SHARE and events.published < SHARE
            self._wait(stop, BUSY if is_busy else IDLE)
            if is_small and not (self._in_hand or once):
                stop.wait(BATCH_DELAY)
        threads.shutdown(wait=False)
        self._give_back()
        return sent

    @property
    def is_waiting(self) -> bool:
        """Whether a thread still waits for an answer, and would hold the process."""
        return not all(sending.done() for sending in self._in_hand)

    def _claim(self) -> list[WebhookDelivery]:
        in_hand = self._in_hand.values()
        prompt = sum(not one.is_slow for one in in_hand)
        room = min(AT_ONCE - prompt, THREADS - len(in_hand))
        failing = sum(one.is_failing for one in in_hand)
        probes = claim_due(failing=True, at_most=min(room, FAILING_THREADS - failing))
        return probes + claim_due(failing=False, at_most=room - len(probes))

    def _wait(self, stop: Event, seconds: float) -> None:
        """Wait until everything in hand is done, and no longer than so."""
        if self._in_hand:
            self._record(wait(self._in_hand, timeout=seconds).done)
        else:
            stop.wait(seconds)

    def _record(self, done: set[Future[WebhookAttempt | None]]) -> None:
        """Write down together what was delivered: a commit for each takes most of the time."""
        for sent in done:
            del self._in_hand[sent]
        if delivered := [attempt for sent in done if (attempt := sent.result())]:
            record_delivered(delivered)

    def _give_back(self) -> None:
        """Let other processes send at once what is not answered soon."""
        self._record(wait(self._in_hand, timeout=LAST_PATIENCE).done)
        with suppress(DatabaseError):  # then their leases run out
            give_back([one.delivery for one in self._in_hand.values()])
        connection.close()


def send(delivery: WebhookDelivery) -> None:
    """Send a claimed delivery once, and write down what came of it."""
    if attempt := _send(delivery):
        record_delivered([attempt])
        connection.close()


def _send(delivery: WebhookDelivery) -> WebhookAttempt | None:
    """Send a claimed delivery once. A success is returned, to be written down with others.

    What changes its endpoint too is written down here.
    """
    try:
        now = timezone.now()
        event = delivery.event
        with span(f"webhook {event.type}", SpanKind.CLIENT, traceparent=event.traceparent) as step:
            headers, outcome = _post(delivery, now=now, traceparent=traceparent_of(step))
            if outcome is None:
                return None
            step.set_attribute("sarvex.webhook_delivery", delivery.id)
            if outcome.status:
                step.set_attribute("http.response.status_code", outcome.status)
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
        # Its lease runs out, and it is sent again. The receiver knows it by its `webhook-id`.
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
