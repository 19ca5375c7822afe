"""The Celery app with crash points."""

from __future__ import annotations

import fcntl
import os
import time
from pathlib import Path

import django
from celery import signals

from sarvex.celery import app
from sarvex.config.garbage_collection import raise_gc_threshold

raise_gc_threshold()
django.setup()

from tests.crashes import points  # noqa: E402 (Django must be set up first)

points.install()

PAUSE, SERIAL, TURN = (points.ARMED.with_suffix(name) for name in (".pause", ".serial", ".turn"))
_locks: list[int] = []


@signals.task_prerun.connect
def wait_while_paused(**_: object) -> None:
    """Hold the locks for `CrashStack.pause_worker` and `working_until_crash` during a task."""
    while True:
        _lock(PAUSE, fcntl.LOCK_SH)
        if not SERIAL.exists():
            return
        _lock(TURN, fcntl.LOCK_EX)
        if points.ARMED.exists():
            return
        release_locks()
        time.sleep(0.02)


@signals.task_postrun.connect
def release_locks(**_: object) -> None:
    while _locks:
        os.close(_locks.pop())


def _lock(path: Path, mode: int) -> None:
    _locks.append(os.open(path, os.O_CREAT | os.O_RDWR))
    fcntl.flock(_locks[-1], mode)


__all__ = ["app"]
