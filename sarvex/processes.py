"""Start the production processes. Each keeps this process id, so signals reach it directly."""

from __future__ import annotations

import os
import sys
from argparse import ArgumentParser
from contextlib import ExitStack

import django
from django.conf import settings
from django.core.exceptions import ImproperlyConfigured

from sarvex.config.garbage_collection import raise_gc_threshold
from sarvex.config.port import claim_port
from sarvex.database.stored_format import check_format_at_start
from sarvex.home import read_env
from sarvex.installation import IMPORT_ROOT

WEB_SHUTDOWN_TIMEOUT = 40  # seconds for the current requests to finish


def web_parser() -> ArgumentParser:
    parser = _parser("web", "Serve the API, the order pages and the back office.", "granian")
    parser.add_argument(
        "--host", default="127.0.0.1", help="IP address to listen on; default: %(default)s"
    )
    parser.add_argument("--port", type=int, help="port to listen on; default: PORT, or 8000")
    parser.add_argument(
        "--workers", type=int, default=2, help="number of processes; default: %(default)s"
    )
    parser.add_argument(
        "--share-port", action="store_true", help="start even if another server has the port"
    )
    return parser


def web(arguments: list[str]) -> None:
    parser = web_parser()
    options, extra = parser.parse_known_args(arguments)
    if options.port is not None and not 1 <= options.port <= 65535:
        parser.error("--port must be from 1 to 65535")
    load_settings("DATABASE_URL")
    from sarvex.checks import check_variable_names

    for warning in check_variable_names(None):  # the web server runs no system checks
        if not warning.is_silenced():
            sys.stderr.write(f"settings: {warning.msg}. {warning.hint}\n")
    port = options.port or settings.PORT
    command = [
        *(sys.executable, "-P", f"{IMPORT_ROOT}/sarvex/preloaded_granian.py"),
        *("--interface=wsgi", "--http=1", "--no-ws", "--runtime-mode=st"),
        f"--host={options.host}",
        f"--port={port}",
        f"--workers={options.workers}",
        f"--blocking-threads={settings.SARVEX_WEB_THREADS}",
        "--http1-header-read-timeout=10000",
        "--backpressure-timeout=10000",  # then a queued request gets granian's own 503
        "--respawn-failed-workers",
        f"--workers-kill-timeout={WEB_SHUTDOWN_TIMEOUT}",
        # With -P and the absolute target, this keeps the user's modules from shadowing ours.
        f"--working-dir={IMPORT_ROOT}",
        *extra,
        f"{IMPORT_ROOT}/sarvex/wsgi.py:application",
    ]
    with ExitStack() as held:
        if not os.environ.get("GRANIAN_UDS") and "--uds" not in (a.split("=")[0] for a in extra):
            wait = WEB_SHUTDOWN_TIMEOUT + 5
            held.enter_context(claim_port(options.host, port, wait=wait, share=options.share_port))
        os.execv(sys.executable, command)  # noqa: S606 no shell is wanted


def worker_parser() -> ArgumentParser:
    parser = _parser("worker", "Run background tasks.", "celery worker")
    parser.add_argument(
        "-Q", "--queues", help="queues to serve: celery (urgent tasks) or long; default: both"
    )
    parser.add_argument(
        "-c", "--concurrency", type=int, default=2, help="number of processes; default: %(default)s"
    )
    return parser


def worker(arguments: list[str]) -> None:
    parser = worker_parser()
    options, extra = parser.parse_known_args(arguments)
    load_settings("DATABASE_URL", "REDIS_URL")
    known = list(settings.CELERY_TASK_QUEUES)
    queues = [name.strip() for name in options.queues.split(",")] if options.queues else known
    # Celery would create a misspelt queue, and leave the real one unserved.
    if unknown := [name for name in queues if name not in known]:
        parser.error(f"unknown queue {unknown[0]!r}: choose from {', '.join(known)}")
    _celery(
        "worker",
        f"--queues={','.join(queues)}",
        f"--concurrency={options.concurrency}",
        *("--without-gossip", "--without-mingle", "--without-heartbeat"),
        *extra,
    )


def beat_parser() -> ArgumentParser:
    return _parser("beat", "Schedule periodic tasks.", "celery beat")


def beat(arguments: list[str]) -> None:
    _, extra = beat_parser().parse_known_args(arguments)
    load_settings("REDIS_URL")
    _celery("beat", f"--schedule={settings.SARVEX_HOME / 'celerybeat-schedule'}", *extra)


def _parser(name: str, description: str, program: str) -> ArgumentParser:
    return ArgumentParser(
        prog=f"sarvex {name}",
        description=description,
        epilog=f"Other options are passed to {program}.",
        allow_abbrev=False,
    )


def load_settings(*server_urls: str) -> None:
    """Exit with one line if a setting is invalid, a server is not named or the data is too new."""
    raise_gc_threshold()
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "sarvex.settings")
    try:
        django.setup()
        if "DATABASE_URL" in server_urls:
            check_format_at_start()
    except ImproperlyConfigured as error:
        sys.exit(f"settings: {error}")
    if settings.SETTINGS_MODULE != "sarvex.settings":
        return  # a custom settings module can name its servers itself
    embedded = read_env(settings.SARVEX_HOME / "env")
    for name in server_urls:
        if not os.environ.get(name) and name not in embedded:
            sys.exit(f"settings: {name} is not set: set it in the environment or in .env")


def _celery(command: str, *arguments: str) -> None:
    from celery.bin.celery import main

    sys.argv[1:] = ["--app=sarvex.celery", command, "--loglevel=INFO", *arguments]
    sys.exit(main())
