"""Run granian with Sarvex already imported, so that its forked workers share that memory.

`sarvex web` runs this file by its path, and passes granian's arguments.
"""

from __future__ import annotations

import gc
import os
import socket
import sys
import time
from pathlib import Path
from threading import Thread

# With these, each worker must read the code and the settings itself.
RELOADING_OPTIONS = ("--reload", "--env-files")
POLL_INTERVAL = 0.05  # seconds


def _preload() -> None:
    """Import the application. This must open no connection: the workers would share it."""
    sys.path.insert(0, str(Path(__file__).resolve().parent.parent))
    import django
    from django.conf import settings
    from django.urls import get_resolver
    from django.utils.module_loading import import_string
    from granian.server.mp import WorkerProcess

    from sarvex.config.garbage_collection import raise_gc_threshold
    from sarvex.preload import preload

    raise_gc_threshold()
    django.setup()
    preload()
    for path in settings.MIDDLEWARE:
        import_string(path)
    get_resolver().reverse_dict  # noqa: B018 (imports every view, and compiles the patterns)
    gc.freeze()
    WorkerProcess._spawn_method = "fork"  # noqa: SLF001 (granian has no option for this)


def _announce_in_background() -> None:
    if sys.platform == "linux":  # only there do two servers share a port's requests
        Thread(target=_announce_when_listening, name="readiness", daemon=True).start()


def _announce_when_listening() -> None:
    """Tell the operator and systemd that this worker listens, so that its predecessor can stop.

    granian has no hook for this. On a shared port, a probe could reach the other server.
    """
    while not any(_is_listening(int(file.name)) for file in Path("/dev/fd").iterdir()):
        time.sleep(POLL_INTERVAL)
    sys.stderr.write("[INFO] sarvex web: ready\n")  # like granian's own lines
    if address := os.environ.get("NOTIFY_SOCKET"):
        if address.startswith("@"):  # an abstract address: see sd_notify(3)
            address = f"\0{address[1:]}"
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            systemd.sendto(b"READY=1", address)


def _is_listening(descriptor: int) -> bool:
    try:
        borrowed = socket.socket(fileno=descriptor)
    except OSError:  # it is not a socket, or has been closed
        return False
    try:
        return bool(borrowed.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN))
    except OSError:
        return False
    finally:
        borrowed.detach()


if __name__ == "__main__":
    from granian.cli import entrypoint

    # On macOS, forking is unsafe.
    if sys.platform == "linux" and not any(word.startswith(RELOADING_OPTIONS) for word in sys.argv):
        _preload()
    os.register_at_fork(after_in_child=_announce_in_background)
    entrypoint()  # type: ignore[no-untyped-call]
elif __name__ == "__mp_main__":  # a worker that was started without forking
    _announce_in_background()
