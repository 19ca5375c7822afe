"""Shutdown signal handlers do not deadlock under a burst of signals."""

from __future__ import annotations

import signal
import subprocess
import sys

import pytest

from sarvex.dev.servers import CHECKOUT
from tests.support.runner.timeouts import TEST_TIMEOUT

pytestmark = pytest.mark.slow

# Waits on the event as the supervisor and an idle webhook sender do, but far more often.
WAITING = """
from threading import Event
from signal import SIGHUP, SIGINT, SIGTERM
from idempotency.stopping import set_on_signals
stopping, forced = Event(), Event()
set_on_signals(stopping, forced, signals=(SIGINT, SIGTERM, SIGHUP))
print("ready", flush=True)
for _ in range(5000):
    stopping.wait(0.0001)
    stopping.clear()
print("ended", flush=True)
"""


class TestSignals:
    def test_can_arrive_while_a_handler_is_running(self) -> None:
        """A handler would deadlock if it waited for a lock held by the interrupted code."""
        for _ in range(3):
            command = [sys.executable, "-c", WAITING]
            with subprocess.Popen(command, cwd=CHECKOUT, stdout=subprocess.PIPE) as process:
                assert process.stdout is not None
                process.stdout.readline()
                for _ in range(2000):
                    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
                        process.send_signal(number)
                try:
                    assert process.communicate(timeout=TEST_TIMEOUT)[0] == b"ended\n"
                finally:
                    process.kill()
