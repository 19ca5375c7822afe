"""The workers' way in, with crash points and a quick beat."""

from __future__ import annotations

import fcntl
import os

import django
from celery import signals
from django.conf import settings

from sarvex.celery import app

django.setup()

from tests.crashes import points  # noqa: E402 (the apps must be there first)

points.install()
# Nobody waits seconds for a regular task when time passes by the tests' own clock.
QUICKER = 10
app.conf.beat_schedule = {
    name: {**entry, "schedule": entry["schedule"] / QUICKER}
    for name, entry in settings.CELERY_BEAT_SCHEDULE.items()
    if isinstance(entry["schedule"], float)
}

_locks: list[int] = []


@signals.task_prerun.connect
def wait_while_paused(**_: object) -> None:
    """Hold a shared lock during each task: see `CrashStack.pause_worker`."""
    _locks.append(os.open(points.ARMED.with_suffix(".pause"), os.O_CREAT | os.O_RDWR))
    fcntl.flock(_locks[-1], fcntl.LOCK_SH)


@signals.task_postrun.connect
def allow_pause(**_: object) -> None:
    os.close(_locks.pop())


__all__ = ["app"]
