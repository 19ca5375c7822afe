"""The periodic outbox task and its wake-up call. It takes no arguments and is never retried."""

from __future__ import annotations

from datetime import timedelta

from celery import shared_task

from idempotency.delivery import deliver_due as deliver

# The time budget of one run. It is shorter than a worker's shutdown timeout.
TIME_LIMIT = timedelta(seconds=10)
# A wake-up that has been queued this long is redundant. A worker whose clock is ahead drops all
# wake-ups, which only adds latency: the tasks that beat schedules do not expire.
WAKE_UP_EXPIRES = 10  # seconds


@shared_task(name="idempotency.deliver_due", ignore_result=True)
def deliver_due() -> None:
    """Deliver due events. Safe to run concurrently on any number of workers."""
    deliver(time_limit=TIME_LIMIT, for_senders=False)


def wake_worker() -> None:
    """Wake a worker to deliver events now. A broker outage only adds latency."""
    deliver_due.apply_async(retry=False, expires=WAKE_UP_EXPIRES, ignore_result=True)
