"""A worker with crash points: `python -m tests.crashes.crashing_worker`."""

from __future__ import annotations

from tests.crashes.crashing_celery import app
from tests.crashes.respawn import respawn


def work() -> None:
    """Run the Procfile's worker."""
    options = ["--without-gossip", "--without-mingle", "--without-heartbeat"]
    app.worker_main(["worker", "--concurrency", "2", "--loglevel", "WARNING", *options])


if __name__ == "__main__":
    respawn(work)
