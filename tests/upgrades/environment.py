"""The clock, simulators and webhook receiver that belong to a release's data.

Stored data must not age, and its timestamps are hashed and signed, so they cannot be rewritten.
Instead, Sarvex, its database and the simulators run at the time of the recording.
"""

from __future__ import annotations

import sys
import time
from contextlib import contextmanager
from dataclasses import dataclass, replace

from orders.sandbox.client import SandboxControl
from tests.orders.webhooks.receivers import Receiver, receiver
from tests.support.deployment.processes import free_port, running

SANDBOX = """
import asyncio, pathlib, time, time_machine
from orders.sandbox.app import run
time_machine.travel(time.time() + {offset}).start().time_ns()  # it ticks from its first reading
asyncio.run(run(host="127.0.0.1", port={port}, state=pathlib.Path({journal!r})))
"""


@dataclass(frozen=True)
class Environment:
    stripe: SandboxControl
    receiver: Receiver
    offset: float = 0  # seconds ahead of the system clock

    def time(self):
        return time.time() + self.offset

    @contextmanager
    def later(self, *, hours):
        self.stripe.shift_clock(hours * 3600)
        try:
            yield replace(self, offset=self.offset + hours * 3600)
        finally:
            self.stripe.reset_clock()


@contextmanager
def environment_at(timestamp, journal):
    """Start a clock at this Unix time, with simulators that keep their state in `journal`."""
    port, offset = free_port(), timestamp - time.time()
    url, log = f"http://127.0.0.1:{port}", journal.with_suffix(".log")
    command = [sys.executable, "-c", SANDBOX.format(offset=offset, port=port, journal=str(journal))]
    with running(command, url=f"{url}/healthz", log=log), receiver() as endpoint:
        yield Environment(SandboxControl(url), endpoint, offset)
