"""Check that the background processes are running and keeping up."""

from __future__ import annotations

import time
from contextlib import suppress
from datetime import timedelta

from celery.exceptions import OperationalError
from django.conf import settings

from orders.anomalies.attention import queue_of
from orders.clock import database_now
from orders.due_work import TASKS
from sarvex import heartbeats
from sarvex.celery import app
from sarvex.doctor.findings import Finding, ok, problem
from sarvex.metrics.installation import QUEUES

# The queues that drain by themselves, and the age at which docs/alerts.yml reports most of them.
DRAINED = (
    "accepted_operations",
    "outbox",
    "provider_events",
    "merchant_events",
    "webhooks",
    "store_syncs",
)
OVERDUE = timedelta(minutes=5)
POLL_INTERVAL = 0.2  # seconds
SCHEDULER = "the scheduler"


def check_heartbeats(*, wait: float) -> list[Finding]:
    """Wait for a new heartbeat of each process. An old one may be from a process that has died."""
    processes = _heartbeats_by_process()
    silent = list(processes)
    deadline = time.monotonic() + wait
    first = latest = heartbeats.last_runs()
    while silent and time.monotonic() < deadline:
        time.sleep(POLL_INTERVAL)
        latest = heartbeats.last_runs()
        if first is None:
            first = latest
        elif latest is not None:
            renewed = {name for name, at in latest.items() if at != first.get(name)}
            if SCHEDULER in silent and heartbeats.BEAT in renewed:
                _send_held_tasks(TASKS.keys() & set().union(*processes.values()))
            silent = [process for process in silent if not processes[process] & renewed]
    if latest is None:
        fix = "Start Redis, or correct REDIS_URL. For a distant server, raise SARVEX_REDIS_TIMEOUT."
        return [problem("Redis does not respond, so no background task can be queued", fix)]
    if not silent:
        return [ok("the scheduler, the workers and the webhook sender are running")]
    return [
        problem(
            f"no heartbeat within {wait:g} seconds from {', '.join(silent)}",
            "Start `sarvex background` with the same REDIS_URL, or read its log. Workers need the"
            " scheduler. If one is busy with a long task, raise --wait.",
        )
    ]


def check_backlog() -> list[Finding]:
    now = database_now()
    findings = []
    for name in DRAINED:
        queue = queue_of(*QUEUES[name])
        if queue.oldest_at and now - queue.oldest_at > OVERDUE:
            minutes = (now - queue.oldest_at) // timedelta(minutes=1)
            findings.append(
                problem(
                    f"the {name} queue is {minutes} minutes behind (length: {queue.count})",
                    "Read the log of the background processes. If it shows no error, add workers"
                    " (docs/operators/deployment.md#processes).",
                )
            )
    return findings


def _send_held_tasks(tasks: set[str]) -> None:
    """Make idle workers record a heartbeat. The scheduler would send any of these that had work."""
    with suppress(OperationalError):  # the missing heartbeats are reported
        for task in tasks:
            app.send_task(task, retry=False, ignore_result=True)


def _heartbeats_by_process() -> dict[str, set[str]]:
    processes = {SCHEDULER: {heartbeats.BEAT}, "the webhook sender": {heartbeats.WEBHOOKS}}
    for entry in settings.CELERY_BEAT_SCHEDULE.values():
        task = str(entry["task"])
        queue = app.amqp.router.route({}, task)["queue"].name
        processes.setdefault(f"the worker of the {queue} queue", set()).add(task)
    return processes
