"""`sarvex background`: the workers, the webhook sender and the scheduler as one service."""

from __future__ import annotations

import os
import socket
import sys
from argparse import ArgumentParser
from collections.abc import Callable
from functools import partial
from importlib import import_module

from django.conf import settings
from django.core.management.base import BaseCommand, SystemCheckError

from sarvex import processes
from sarvex.management.execute import execute
from sarvex.supervisor import Supervisor

QUEUES = {"urgent": "celery", "long": "long"}
# Seconds for a task to finish at shutdown, beyond the provider call that it may have just begun.
SHUTDOWN_MARGIN = 30
# Loaded before the fork, so that the parts share them.
SHARED_MODULES = (
    "celery.apps.beat",
    "celery.apps.worker",
    "celery.worker.consumer",
    "celery.worker.strategy",
    "kombu.transport.redis",
    "orders.management.commands.deliver_webhooks",
)


def background(arguments: list[str]) -> None:
    parser = ArgumentParser(
        prog="sarvex background",
        description="Run the workers, the webhook sender and the scheduler as one service.",
        allow_abbrev=False,
    )
    parser.add_argument(
        "-c",
        "--concurrency",
        type=int,
        default=2,
        help="worker processes for each of the two queues; default: %(default)s",
    )
    options = parser.parse_args(arguments)
    if options.concurrency < 1:
        parser.error("--concurrency must be at least 1")
    processes._load_settings("DATABASE_URL", "REDIS_URL")
    _load_application()
    parts: dict[str, Callable[[], object]] = {
        f"{name}-{number}": partial(_work, name, queue)
        for name, queue in QUEUES.items()
        for number in range(1, options.concurrency + 1)
    }
    parts["webhooks"] = partial(execute, ["sarvex", "deliver_webhooks", "--skip-checks"])
    parts["beat"] = _schedule
    timeout = settings.SARVEX_PROVIDER_TIMEOUT.total_seconds() + SHUTDOWN_MARGIN
    sys.exit(Supervisor(parts, stop_timeout=timeout).run())


def _load_application() -> None:
    """Import and check everything once. This must open no connection: the parts would share it."""
    from sarvex.celery import app
    from sarvex.logging import mask_standard_error

    mask_standard_error()
    try:
        BaseCommand().check()
    except SystemCheckError as error:
        sys.exit(str(error))
    os.environ["CELERY_SKIP_CHECKS"] = "1"
    app.loader.import_default_modules()
    for name in SHARED_MODULES:
        import_module(name)


def _work(name: str, queue: str) -> None:
    """Run one task at a time in this process. A busy worker reserves no other task."""
    from sarvex.celery import app

    worker = app.Worker(
        hostname=f"{name}-{os.getpid()}@{socket.gethostname()}",
        queues=[queue],
        pool_cls="solo",
        concurrency=1,
        without_gossip=True,
        without_mingle=True,
        without_heartbeat=True,
        loglevel="INFO",
        quiet=True,
    )
    worker.start()
    sys.exit(worker.exitcode)


def _schedule() -> None:
    from sarvex.celery import app

    schedule = settings.SARVEX_HOME / "celerybeat-schedule"
    app.Beat(schedule=str(schedule), loglevel="INFO", quiet=True).run()
