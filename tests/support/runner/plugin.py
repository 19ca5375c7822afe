"""An early pytest plugin that starts real servers before Django's settings are read.

Each run takes the first free slot under `.sarvex/test/` and starts its own servers, so concurrent
runs in one checkout are isolated. Later runs reuse the slot's data. The servers stop when the run
exits, even if it is killed.
"""

from __future__ import annotations

import fcntl
import gc
import os
import shutil
import sys
from collections.abc import Generator
from concurrent.futures import ThreadPoolExecutor
from itertools import count
from pathlib import Path
from unittest.mock import patch

import pytest
from _pytest.main import wrap_session
from xdist.remote import Producer

from sarvex.config.garbage_collection import raise_gc_threshold
from sarvex.dev import postgres, servers
from sarvex.dev.errors import DevError
from sarvex.home import metrics_folder
from tests.crashes import selection
from tests.support.database import databases
from tests.support.runner import distribution, proof
from tests.support.runner.timeouts import TEST_TIMEOUT

pytest_plugins = [
    "tests.support.runner.midnight",
    "tests.network.plugin",
    "tests.support.runner.deferred_fields",
    "tests.support.runner.tiers",
]

_SLOTS = servers.CHECKOUT / ".sarvex" / "test"
_started: list[Path] = []
# This server's data is disposable. Autovacuum would change query plans at random moments.
_POSTGRES_SETTINGS = {"fsync": "off", "full_page_writes": "off", "autovacuum": "off"}


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_load_initial_conftests() -> Generator[None, object, object]:
    """Prepare the environment before pytest-django, which reads the settings in this same hook."""
    raise_gc_threshold()
    _reserve_stack()
    worker = os.environ.get("PYTEST_XDIST_WORKER")
    if worker is None:
        _prepare_run()
    else:
        _take_own_redis_database(int(worker.removeprefix("gw")) + 1)
    try:
        return (yield)
    except BaseException:
        pytest_unconfigure()  # invalid settings end the run before it is configured
        raise


def pytest_report_header(config: pytest.Config) -> list[str]:
    return [] if config.option.tier == ["fast"] else [selection.description()]


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    items[:] = distribution.longest_first(items)


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Exclude collected modules and tests from garbage collection: they live for the whole run."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector: pytest.Collector) -> Generator[None, object, object]:
    """Let one worker at a time import a file, so that the others find its bytecode cached."""
    if not isinstance(collector, pytest.Module):
        return (yield)
    with collector.path.open("rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        return (yield)


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: Producer) -> distribution.WholeFiles:
    """Keep each file's tests in one process."""
    return distribution.WholeFiles(config, log)


@pytest.hookimpl(wrapper=True)
def pytest_runtestloop(session: pytest.Session) -> Generator[None, object, object]:
    """Migrate the template database while xdist's workers are still collecting tests."""
    with ThreadPoolExecutor(1) as background:
        if session.config.pluginmanager.has_plugin("dsession"):
            # If this fails, the workers migrate again and report the error.
            background.submit(databases.prepare_template)
        elif session.items and not session.config.option.collectonly:
            databases.prepare_template()  # before the first test's timeout begins
        return (yield)


def pytest_unconfigure() -> None:
    """Stop the servers that this run started."""
    while _started:
        servers.stop(_started.pop())


def _reserve_stack() -> None:
    """Run the session in one large chunk of CPython's frame stack.

    CPython maps a 16 KiB chunk whenever a call outgrows the current one, and unmaps it on return.
    Below pytest's own frames, that happens thousands of times in a test. A frame of just over
    512 KiB gets a 1 MiB chunk, whose other half holds all deeper calls.
    """
    wrap_session.__code__ = wrap_session.__code__.replace(co_stacksize=2**16)


def _prepare_run() -> None:
    """Start any server that the environment does not provide, and export the settings."""
    if proof.LEVEL not in {"quick", "full"}:
        raise pytest.UsageError(f"SARVEX_PROOF={proof.LEVEL!r} is neither quick nor full")
    # Some containers set this, and every subprocess would then compile Sarvex again.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    sys.dont_write_bytecode = False
    home = _free_slot()
    shutil.rmtree(metrics_folder(home), ignore_errors=True)  # old counts slow every process start
    configured = {name: bool(os.environ.get(name)) for name in ("DATABASE_URL", "REDIS_URL")}
    if not all(configured.values()):
        _started.append(home)
        try:
            with patch.dict(postgres.SETTINGS, _POSTGRES_SETTINGS):
                endpoints = servers.start(
                    home,
                    kept=False,
                    database=not configured["DATABASE_URL"],
                    redis=not configured["REDIS_URL"],
                )
        except DevError as error:
            raise pytest.UsageError(f"the tests' servers: {error}") from None
        if not configured["DATABASE_URL"]:
            databases.connect_cheaply(endpoints.database_url)
        os.environ.setdefault("DATABASE_URL", endpoints.database_url)
        os.environ.setdefault("REDIS_URL", endpoints.redis_url)
    os.environ.setdefault("PYTEST_TIMEOUT", str(TEST_TIMEOUT))
    os.environ["SARVEX_HOME"] = str(home)
    os.environ["SECRET_KEY"] = "only-for-tests-" + "0123456789abcdef" * 4
    os.environ["SARVEX_INSECURE_HTTP"] = "1"
    os.environ["SARVEX_WEBHOOK_ALLOW_PRIVATE"] = "1"
    # Tolerate a busy machine. Tests of a hung Redis set their own short timeout.
    os.environ["SARVEX_REDIS_TIMEOUT"] = "30"
    os.environ["SARVEX_DB_WAIT"] = "30"
    os.environ["SARVEX_DB_DEADLINE"] = "600"


def _free_slot() -> Path:
    """Return the first home whose lock we get; the lock lasts as long as this process."""
    for number in count():
        home = _SLOTS / str(number)
        home.mkdir(parents=True, exist_ok=True)
        lock = os.open(home / "run.lock", os.O_RDWR | os.O_CREAT, 0o600)
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            os.close(lock)
        else:
            return home
    raise AssertionError("count() does not end")


def _take_own_redis_database(number: int) -> None:
    """Give each xdist worker its own Redis database."""
    base, _, _ = os.environ["REDIS_URL"].rpartition("/")
    os.environ["REDIS_URL"] = f"{base}/{number}"
