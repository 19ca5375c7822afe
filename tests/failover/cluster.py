"""Three PostgreSQL nodes under Patroni, and their etcd."""

from __future__ import annotations

import secrets
import shutil
import socket
import struct
import sys
from base64 import b64encode
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import psycopg
from psycopg import sql

from sarvex.dev.errors import DevError
from tests.failover.client import request
from tests.failover.rig import HOST, Failed, Rig, program

MEMBERS = ("db1", "db2", "db3")
ROLE = DATABASE = "sarvex"
# The system's `patroni` program runs this release instead of its own.
LOCKED_PATRONI = Path(sys.prefix, "patroni")
SSL_REQUEST = struct.pack("!ii", 8, 80877103)
# As docs/operators/database.md prescribes behind PgBouncer.
ROLE_SETTINGS = {
    "lock_timeout": "5s",
    "statement_timeout": "15s",
    "idle_in_transaction_session_timeout": "15s",
}


@dataclass(frozen=True)
class Leader:
    name: str
    timeline: int

    def __str__(self) -> str:
        return f"{self.name} on timeline {self.timeline}"


class Cluster:
    def __init__(self, rig: Rig) -> None:
        self._rig = rig
        self._superuser_password = secrets.token_hex(16)
        self._configurations: dict[str, Path] = {}
        self.password = secrets.token_hex(16)

    def start(self) -> None:
        rig, bin_dir = self._rig, _postgres_programs()
        if not LOCKED_PATRONI.is_dir():
            raise DevError("the locked Patroni is not installed: run make failover")
        # The servers' account may be unable to read the checkout.
        shutil.copytree(LOCKED_PATRONI, rig.server_folder("patroni"), dirs_exist_ok=True)
        self._start_etcd()
        shared = {
            "host": HOST,
            "network": f"{HOST}/32",
            "bin_dir": bin_dir,
            "etcd_hosts": f"{HOST}:{rig.port('etcd')}",
            "superuser_password": self._superuser_password,
            "replication_password": secrets.token_hex(16),
            "api_password": secrets.token_hex(16),
        }
        for name in MEMBERS:
            self._configurations[name] = rig.configure(
                rig.server_folder(name),
                "patroni.yml",
                name=name,
                port=rig.port(name),
                api_port=self.api_port(name),
                **shared,
            )
            self.start_member(name)

    def start_member(self, name: str) -> None:
        path = f"PYTHONPATH={self._rig.places.root / 'patroni'}"
        command = (program("env"), path, program("patroni"), self._configurations[name])
        self._rig.start_server(name, *command)

    def pids(self, name: str) -> tuple[int, int]:
        """Return the ids of a member's Patroni and of its postmaster, which Patroni detaches."""
        pid_file = self._configurations[name].with_name("data") / "postmaster.pid"
        return self._rig.pid(name), int(pid_file.read_text("utf-8").partition("\n")[0])

    def is_unresponsive(self, name: str) -> bool:
        """Whether a member's PostgreSQL fails to respond to the first message of a connection."""
        try:
            with socket.create_connection((HOST, self._rig.port(name)), timeout=1) as connection:
                connection.sendall(SSL_REQUEST)
                return not connection.recv(1)
        except OSError:
            return True

    def api_port(self, name: str) -> int:
        return self._rig.port(f"{name}-api")

    def url(self, port: int) -> str:
        return f"postgresql://{ROLE}:{self.password}@{HOST}:{port}/{DATABASE}"

    def create_database(self, leader: Leader, schema: str) -> None:
        role = sql.Identifier(ROLE)
        with self.connect(leader, "postgres") as connection:
            connection.execute(
                sql.SQL("CREATE ROLE {} LOGIN PASSWORD {}").format(role, self.password)
            )
            for name, value in ROLE_SETTINGS.items():
                statement = sql.SQL("ALTER ROLE {} SET {} = {}")
                connection.execute(statement.format(role, sql.Identifier(name), value))
            statement = sql.SQL("CREATE DATABASE {} OWNER {}")
            connection.execute(statement.format(sql.Identifier(DATABASE), role))
        with self.connect(leader) as connection:
            connection.execute(sql.SQL("SET ROLE {}").format(role))
            connection.execute(schema.encode())

    def connect(self, leader: Leader, database: str = DATABASE) -> psycopg.Connection[Any]:
        return psycopg.connect(
            host=HOST,
            hostaddr=HOST,
            port=self._rig.port(leader.name),
            user="postgres",
            password=self._superuser_password,
            dbname=database,
            autocommit=True,
            connect_timeout=30,
        )

    def wait_until_healthy(self) -> Leader:
        """Wait until a primary streams to both standbys, one of which could take over."""
        return self._rig.wait_for("a primary with two standbys", self._healthy_leader)

    def wait_for_successor(self, former: Leader) -> Leader:
        def successor() -> Leader | None:
            for name in sorted(set(MEMBERS) - {former.name}):
                if (status := self._primary_status(name)) and status.get("timeline"):
                    return Leader(name, status["timeline"])
            return None

        return self._rig.wait_for("a new primary", successor)

    def expire_lease(self) -> None:
        """Delete the leader's key, as etcd does once `ttl` has passed."""
        key = b64encode(b"/service/sarvex/leader").decode()
        response = request(self._rig.port("etcd"), "/v3/kv/deleterange", {"key": key}, timeout=30)
        if response.status != 200:
            raise Failed(f"etcd did not delete the leader key: {response}")

    def _healthy_leader(self) -> Leader | None:
        for name in MEMBERS:
            status = self._primary_status(name) or {}
            standbys = [row for row in status.get("replication", ()) if row["state"] == "streaming"]
            # Patroni records the standby in etcd a loop later. Only then can it be promoted.
            if len(standbys) == 2 and any(
                request(self.api_port(row["application_name"]), "/synchronous").status == 200
                for row in standbys
                if row["sync_state"] == "sync"
            ):
                return Leader(name, status["timeline"])
        return None

    def _primary_status(self, name: str) -> dict[str, Any] | None:
        response = request(self.api_port(name), "/primary")
        is_promoted = response.status == 200 and response.json()["role"] in {"master", "primary"}
        return response.json() if is_promoted else None

    def _start_etcd(self) -> None:
        rig = self._rig
        clients, peers = (f"http://{HOST}:{rig.port(name)}" for name in ("etcd", "etcd-peers"))
        rig.start_server(
            "etcd",
            program("etcd"),
            "--name=etcd",
            f"--data-dir={rig.server_folder('etcd')}",
            f"--listen-client-urls={clients}",
            f"--advertise-client-urls={clients}",
            f"--listen-peer-urls={peers}",
            f"--initial-advertise-peer-urls={peers}",
            f"--initial-cluster=etcd={peers}",
        )
        rig.wait_for("etcd", lambda: request(rig.port("etcd"), "/health").status == 200)


def _postgres_programs() -> Path:
    """Return the folder of Debian's newest PostgreSQL server, or of the one on the PATH."""
    installed = Path("/usr/lib/postgresql").glob("*/bin/postgres")
    if newest := max(installed, key=lambda path: float(path.parts[-3]), default=None):
        return newest.parent
    try:
        return Path(program("postgres")).resolve().parent
    except DevError:
        raise DevError("PostgreSQL is not installed: run make failover") from None
