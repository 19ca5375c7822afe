"""A process that is told to stop does so, however many signals come at once."""

from __future__ import annotations

import signal
import subprocess
import sys

import pytest

from sarvex.dev.servers import CHECKOUT
from tests.patience import PATIENCE

pytestmark = pytest.mark.slow

# Waits as a stack does that serves, and as a sender that has nothing to send, only more often.
WAITING = """
from threading import Event
from signal import SIGHUP, SIGINT, SIGTERM
from idempotency.stopping import set_on_signals
ending, impatient = Event(), Event()
set_on_signals(ending, impatient, signals=(SIGINT, SIGTERM, SIGHUP))
print("ready", flush=True)
for _ in range(5000):
    ending.wait(0.0001)
    ending.clear()
print("ended", flush=True)
"""


class TestSignals:
    def test_may_come_while_another_is_taken(self) -> None:
        """A handler that waits for what it has interrupted never ends."""
        for _ in range(3):
            command = [sys.executable, "-c", WAITING]
            with subprocess.Popen(command, cwd=CHECKOUT, stdout=subprocess.PIPE) as process:
                assert process.stdout is not None
                process.stdout.readline()
                for _ in range(2000):
                    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
                        process.send_signal(number)
                try:
                    assert process.communicate(timeout=PATIENCE)[0] == b"ended\n"
                finally:
                    process.kill()
