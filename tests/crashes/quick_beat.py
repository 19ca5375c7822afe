"""The scheduler, with frequent recovery tasks: `python -m tests.crashes.quick_beat FILE`."""

from __future__ import annotations

import sys

from sarvex.celery import app
from sarvex.config.garbage_collection import raise_gc_threshold

# Tests wait for these. The other tasks keep their pace: sped up, they take much of a core.
RECOVERY_TASKS = {"idempotency.deliver_due", "orders.reconcile_operations", "orders.sync_cards"}
SPEED_UP = 10

if __name__ == "__main__":
    raise_gc_threshold()
    for entry in app.conf.beat_schedule.values():
        if entry["task"] in RECOVERY_TASKS:
            entry["schedule"] /= SPEED_UP
    app.start(["beat", "--loglevel", "WARNING", "--schedule", sys.argv[1]])
