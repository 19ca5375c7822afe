"""Restart a server whenever it exits, as a process supervisor would."""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Callable

from sarvex.dev.tether import set_parent_death_signal

RESTART_DELAY = 0.1  # seconds, so that a server that cannot start does not use a whole core


def respawn(serve: Callable[[], None]) -> None:
    """Run the server in a fork, and restart it until this process is stopped.

    The application is preloaded, so a killed server is back in milliseconds instead of seconds.
    Each fork still runs the real server.
    """
    while True:
        server = os.fork()
        if not server:
            set_parent_death_signal(signal.SIGTERM)
            serve()
            os._exit(0)
        os.waitpid(server, 0)
        time.sleep(RESTART_DELAY)
