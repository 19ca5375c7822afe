"""Run the `webhooks` process, which syncs stores. Kill it, and let time pass for its work."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta
from pathlib import Path

import psutil
from django.db import connection
from django.db.models import F

from orders.models import Store, StoreOrder
from tests.crashes.stack import CrashStack
from tests.crashes.steps import wait_for
from tests.support.database.databases import database_url_of
from tests.support.deployment.processes import running

# No request times out and no wait ends by the real clock, however busy the machine is.
TIMEOUT, STALE_AFTER = timedelta(hours=1), timedelta(hours=10)


class StoreSender:
    def __init__(self, pid: int) -> None:
        self._restarter = psutil.Process(pid)

    @contextmanager
    def killed(self) -> Iterator[None]:
        """Kill the process with SIGKILL, and start another when the block ends."""
        wait_for(self._alive)
        self._restarter.suspend()
        try:
            for process in self._alive():
                _kill(process)
            wait_for(lambda: not self._alive())
            yield
        finally:
            self._restarter.resume()

    def _alive(self) -> list[psutil.Process]:
        try:
            return [p for p in self._restarter.children() if p.status() != psutil.STATUS_ZOMBIE]
        except psutil.NoSuchProcess:
            return []


def _kill(process: psutil.Process) -> None:
    """Also wait for its PostgreSQL backends, which may still run the last statement it sent."""
    process.suspend()
    # A local port is unique only among the connections to one server.
    server_port = int(connection.settings_dict["PORT"] or 5432)
    sockets = [socket for socket in process.net_connections() if socket.raddr]
    ports = {socket.laddr.port for socket in sockets if socket.raddr.port == server_port}
    backends = {pid for pid, port in _client_ports().items() if port in ports}
    process.kill()
    wait_for(lambda: backends.isdisjoint(_client_ports()))


def _client_ports() -> dict[int, int | None]:
    with connection.cursor() as cursor:
        cursor.execute("SELECT pid, client_port FROM pg_stat_activity")
        return dict(cursor.fetchall())


@contextmanager
def store_sender(stack: CrashStack, folder: Path) -> Iterator[StoreSender]:
    env = {
        "DATABASE_URL": database_url_of(connection.settings_dict["NAME"]),
        "SARVEX_PROVIDER_TIMEOUT": str(TIMEOUT.seconds),
        "SARVEX_STALE_AFTER": str(STALE_AFTER.seconds),
    }
    command = [sys.executable, "-m", "tests.crashes.crashing_sender"]
    with running(command, url=f"{stack.url}/readyz", log=folder / "sender.log", env=env) as process:
        yield StoreSender(process.pid)


def let_store_time_pass(merchant_id: str, time: timedelta) -> None:
    """Age a merchant's syncs. No sender may be running, since a real clock would stop it too."""
    columns = ("due_at", "lease_until", "unconfirmed_until")
    orders = StoreOrder.objects.filter(store__merchant_id=merchant_id)
    orders.update(**{column: F(column) - time for column in columns})
    Store.objects.filter(merchant_id=merchant_id).update(paused_until=F("paused_until") - time)
