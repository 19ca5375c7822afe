"""Real server processes for tests: the provider simulators and Sarvex's web server."""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import requests

from sarvex.dev.servers import CHECKOUT
from sarvex.dev.tether import tethered
from tests.support.database.databases import database_url_of
from tests.support.runner.timeouts import TEST_TIMEOUT

# For servers that take fifty requests at once: on a slow machine the queue outlasts five seconds.
LONG_DATABASE_WAITS = {
    "DJANGO_SETTINGS_MODULE": "tests.sarvex.waiting_settings",
    "WAITS_FOR_DATABASE": "60",
}


def api_bases(sandbox_url: str) -> dict[str, str]:
    """Return the settings that point every handler at the sandbox."""
    return {
        "STRIPE_API_BASE": sandbox_url,
        "PAYPAL_API_BASE": f"{sandbox_url}/paypal",
        "ADYEN_API_BASE": f"{sandbox_url}/adyen",
        "BRAINTREE_API_BASE": f"{sandbox_url}/braintree",
        "SHOPIFY_API_BASE": f"{sandbox_url}/shop_pay",
    }


def free_port() -> int:
    """Return a port that is currently unused."""
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port: int = probe.getsockname()[1]
        return port


def wait_until_up(url: str, process: subprocess.Popen[bytes], log: Path) -> None:
    """Wait for a 200 from the URL; fail with the log if the process exits or times out."""
    deadline = time.monotonic() + TEST_TIMEOUT
    while time.monotonic() < deadline:
        if process.poll() is not None:
            break
        try:
            if requests.get(url, timeout=2).status_code == 200:
                return
        except requests.RequestException:
            pass
        time.sleep(0.05)
    raise AssertionError(f"{url} did not come up:\n{log.read_text(errors='replace')[-4000:]}")


@contextmanager
def started(
    command: list[str], log: Path, *, tether: int = signal.SIGTERM, **options: Any
) -> Iterator[subprocess.Popen[bytes]]:
    """Run a command in a process group of its own until the block, or this process, ends."""
    with log.open("ab") as output:
        process = subprocess.Popen(
            command,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            start_new_session=True,
            preexec_fn=tethered(tether),
            **options,
        )
    try:
        yield process
    finally:
        end(process)


@contextmanager
def running(
    command: list[str], *, url: str, log: Path, env: dict[str, str] | None = None
) -> Iterator[subprocess.Popen[bytes]]:
    """Start a server, and wait until it responds at `url`."""
    with started(command, log, cwd=CHECKOUT, env={**os.environ, **(env or {})}) as process:
        wait_until_up(url, process, log)
        yield process


def end(process: subprocess.Popen[bytes]) -> None:
    """Stop a server and its child processes."""
    for number in (signal.SIGTERM, signal.SIGKILL):
        try:
            os.killpg(process.pid, number)
        except ProcessLookupError:
            break
        try:
            process.wait(10)
            break
        except subprocess.TimeoutExpired:
            continue
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait(10)


@contextmanager
def sandbox_process(folder: Path) -> Iterator[str]:
    """Run the sandbox Stripe and yield its base URL."""
    port = free_port()
    url = f"http://127.0.0.1:{port}"
    # Loading Django would triple the start-up time. `running_sandbox` uses the real command.
    program = (
        "import asyncio; from orders.sandbox.app import run;"
        f" asyncio.run(run(host='127.0.0.1', port={port}))"
    )
    command = [sys.executable, "-c", program]
    with running(command, url=f"{url}/healthz", log=folder / "sandbox.log"):
        yield url


@contextmanager
def web_process(
    folder: Path,
    *,
    database: str,
    stripe: str,
    workers: int = 2,
    wsgi: str = "sarvex.wsgi",
    **env: str,
) -> Iterator[str]:
    """Run Sarvex's web server, as `make run` does, against one database; yield its base URL."""
    port = free_port()
    url = f"http://127.0.0.1:{port}"
    command = [
        *(sys.executable, "-P", "sarvex/preloaded_granian.py"),
        "--interface",
        "wsgi",
        "--host",
        "127.0.0.1",
        "--port",
        str(port),
        "--workers",
        str(workers),
        "--blocking-threads",
        env.get("SARVEX_WEB_THREADS", "256"),
        "--runtime-mode",
        "st",
        "--respawn-failed-workers",
        "--workers-kill-timeout",
        "40",
        "--no-ws",
        f"{wsgi}:application",
    ]
    environment = {"DATABASE_URL": database_url_of(database), **api_bases(stripe), **env}
    with running(command, url=f"{url}/readyz", log=folder / f"web-{port}.log", env=environment):
        yield url
