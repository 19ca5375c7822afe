"""The Celery application."""

from __future__ import annotations

import os
import sys
from pathlib import Path

from celery import Celery, Task
from celery.signals import setup_logging, task_postrun, task_success, worker_init
from django.db import close_old_connections

from sarvex import heartbeats
from sarvex.logging import mask_standard_error

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "sarvex.settings")

# Celery puts the current folder first on the import path, where a user's stripe.py or orders.py
# would replace the real package. Put it last instead; Celery then leaves it there.
_import_path = [*sys.path, str(Path.cwd())]
app = Celery("sarvex")
sys.path[:] = _import_path
app.config_from_object("django.conf:settings", namespace="CELERY")
app.autodiscover_tasks()


@setup_logging.connect
def _keep_our_logging(**_: object) -> None:
    """Stop Celery from replacing the logging configuration when a worker or beat starts."""
    mask_standard_error()


@worker_init.connect
def _watch_for_lost_commits(**_: object) -> None:
    from orders.core import lost_commits

    lost_commits.watch()


@task_postrun.connect
def _release_connections(task: Task[..., object], **_: object) -> None:
    """Return the task's database connection to the pool. Celery would close the pool too.

    An eager task shares its caller's connection, so that one stays open.
    """
    if not task.request.is_eager:
        close_old_connections()


@task_success.connect
def _record_success(sender: Task[..., object], **_: object) -> None:
    """Record a heartbeat, so that `/metrics` shows that the task's queue has a worker."""
    heartbeats.record(sender.name)
