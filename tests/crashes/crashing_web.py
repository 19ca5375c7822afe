"""The web server with crash points: `python -m tests.crashes.crashing_web PORT`.

The server exits if one of its processes dies twice within seconds, so this module restarts it.
"""

from __future__ import annotations

import sys
from typing import NoReturn

from granian import Granian
from granian.constants import Interfaces, RuntimeModes
from granian.server.mp import WorkerProcess

from tests.crashes import crashing_wsgi
from tests.crashes.respawn import respawn

TARGET = f"{crashing_wsgi.__name__}:application"


def serve(port: int) -> NoReturn:
    """Run the Procfile's web server, sized for tests."""
    WorkerProcess._spawn_method = "fork"
    Granian(
        TARGET,
        interface=Interfaces.WSGI,
        port=port,
        workers=2,
        blocking_threads=32,
        runtime_mode=RuntimeModes.st,
        websockets=False,
        respawn_failed_workers=True,
        respawn_interval=0.1,
        workers_kill_timeout=5,
    ).serve()
    sys.exit()


if __name__ == "__main__":
    respawn(lambda: serve(int(sys.argv[1])))
