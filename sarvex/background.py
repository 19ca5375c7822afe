"""`sarvex background`: the workers, the webhook sender and the scheduler as one service."""

from __future__ import annotations

import multiprocessing
import os
import signal
import socket
import sys
from argparse import ArgumentParser
from contextlib import closing
from functools import partial
from importlib import import_module
from threading import Event, Thread

import structlog
from django.conf import settings
from django.core.management.base import BaseCommand, SystemCheckError

from sarvex import processes
from sarvex.management.execute import execute
from sarvex.supervisor import run_forked

log = structlog.get_logger(__name__)

# Seconds for a task to finish at shutdown, beyond the provider call that it may have just begun.
SHUTDOWN_MARGIN = 30
SCHEDULER_GRACE = 2.0  # seconds to save the schedule; without a broker, the scheduler blocks
# Loaded before the fork, so that the child processes share them.
SHARED_MODULES = (
    "celery.app.amqp",
    "celery.app.control",
    "celery.apps.worker",
    "celery.backends.base",
    "celery.events.dispatcher",
    "celery.worker.components",
    "celery.worker.consumer",
    "celery.worker.strategy",
    "kombu.transport.redis",
    "orders.mails.automatic",
    "orders.management.commands.deliver_webhooks",
    "orders.subscribers.recovery",
)


def background_parser() -> ArgumentParser:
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
        help="worker threads for each of the two queues; default: %(default)s",
    )
    return parser


def background(arguments: list[str]) -> None:
    parser = background_parser()
    options = parser.parse_args(arguments)
    if options.concurrency < 1:
        parser.error("--concurrency must be at least 1")
    processes.load_settings("DATABASE_URL", "REDIS_URL")
    _load_application()
    children = {
        "urgent": partial(_work, "urgent", queue="celery", threads=options.concurrency),
        "long": partial(_work_and_schedule, threads=options.concurrency),
        "webhooks": partial(execute, ["sarvex", "deliver_webhooks", "--skip-checks"]),
    }
    timeout = settings.SARVEX_PROVIDER_TIMEOUT.total_seconds() + SHUTDOWN_MARGIN
    sys.exit(run_forked(children, stop_timeout=timeout))


def _load_application() -> None:
    """Import the shared modules. This must open no connection: the children would inherit it."""
    from sarvex.celery import app
    from sarvex.logging import mask_standard_error
    from sarvex.preload import preload

    mask_standard_error()
    # The checks import every view, which no child needs, so they run in their own process.
    checks = multiprocessing.get_context("fork").Process(target=_check)
    checks.start()
    os.environ["CELERY_SKIP_CHECKS"] = "1"
    preload()
    app.loader.import_default_modules()
    for name in SHARED_MODULES:
        import_module(name)
    checks.join()
    if checks.exitcode:
        sys.exit(1)


def _check() -> None:
    try:
        BaseCommand().check()
    except SystemCheckError as error:
        sys.exit(str(error))


def _work(name: str, *, queue: str, threads: int) -> None:
    from sarvex.celery import app

    worker = app.Worker(
        hostname=f"{name}-{os.getpid()}@{socket.gethostname()}",
        queues=[queue],
        pool_cls="threads",
        concurrency=threads,
        without_gossip=True,
        without_mingle=True,
        without_heartbeat=True,
        loglevel="INFO",
        quiet=True,
    )
    worker.start()
    sys.exit(worker.exitcode)


def _work_and_schedule(*, threads: int) -> None:
    """Run the long worker, and the scheduler in a thread beside it, which saves a process."""
    stop = Event()
    scheduler = Thread(target=_schedule, args=[stop], name="beat", daemon=True)
    scheduler.start()
    try:
        _work("long", queue="long", threads=threads)
    finally:
        stop.set()
        scheduler.join(SCHEDULER_GRACE)


def _schedule(stop: Event) -> None:
    from celery.beat import Service

    from sarvex.celery import app

    file = str(settings.SARVEX_HOME / "celerybeat-schedule")
    try:
        service = Service(app, scheduler_cls=app.conf.beat_scheduler, schedule_filename=file)
        with closing(service.scheduler) as scheduler:
            while not stop.wait(scheduler.tick()):
                pass
    except Exception:
        log.exception("scheduler_crashed")
        os.kill(os.getpid(), signal.SIGTERM)  # the supervisor restarts this process
