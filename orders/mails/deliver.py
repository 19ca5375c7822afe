"""Send queued emails one at a time, in a background thread."""

from __future__ import annotations

from collections.abc import Callable
from datetime import timedelta
from threading import Event, Thread

import structlog
from django.conf import settings
from django.db import connection
from opentelemetry.trace import SpanKind

from idempotency.delivery import deliver_leased, record_failure
from idempotency.models import OutboxEvent
from idempotency.traces import span
from orders.mails.claims import Claim, claim_next, record_sent
from orders.mails.replies import NotSent
from orders.mails.send import submit_mail
from orders.mails.session import Session
from orders.mails.write import MAIL_QUEUED

log = structlog.get_logger(__name__)

IDLE = 1.0  # seconds between polls of the queue
# Emails that are not urgent wait this long, so that they are written in batches.
BATCH_DELAY = timedelta(seconds=1)
# Seconds to finish the current email at shutdown. An interrupted send has an unknown outcome.
SHUTDOWN_TIMEOUT = 5.0


class Mailer:
    """Sends queued emails until stopped or, with `once`, until none is due."""

    def __init__(
        self, stop: Event, *, once: bool, wait_for_work: Callable[[], None] = lambda: None
    ) -> None:
        self._stop, self._once, self._wait_for_work = stop, once, wait_for_work
        self._thread = Thread(target=self._run, name="mails", daemon=True)

    def start(self) -> None:
        if settings.SENDS_MAIL:
            self._thread.start()

    def finish(self) -> None:
        """Wait for the current email or, with `once`, for all that are due."""
        if settings.SENDS_MAIL:
            self._thread.join(None if self._once else SHUTDOWN_TIMEOUT)

    def _run(self) -> None:
        session = Session()
        try:
            while not self._stop.is_set():
                try:
                    self._send_due(session)
                except Exception:
                    # Usually a database outage. The emails stay queued.
                    log.exception("mails_not_claimed")
                    connection.close()
                session.close()
                if self._once:
                    break
                self._stop.wait(IDLE)
                self._wait_for_work()
        finally:
            connection.close()

    def _send_due(self, session: Session) -> None:
        sent, delay = None, timedelta(0) if self._once else BATCH_DELAY
        while not self._stop.is_set():
            claim = claim_next(sent=sent, batch_delay=delay)
            if claim is None:
                return
            sent = claim if _deliver(claim, session) else None
        if sent:
            record_sent(sent)


def _deliver(claim: Claim, session: Session) -> bool:
    """Return whether an email was sent and is still to be recorded."""
    failure = None
    if mail := claim.mail:
        name, email = claim.shop_name, claim.support_email
        try:
            with span(f"deliver {MAIL_QUEUED}", SpanKind.CONSUMER, traceparent=claim.traceparent):
                if submit_mail(mail, session, shop_name=name, support_email=email):
                    return True
        except NotSent as error:
            log.warning("mail_not_sent", mail=mail.id, reason=str(error))
            failure = error
    # The event is not found if its lease has passed to another process.
    for event in OutboxEvent.objects.filter(id=claim.event_pk, attempts=claim.attempts):
        if failure:
            record_failure(event, failure)
        else:
            deliver_leased(event)  # the subscriber does not send an email in a final status
    return False
