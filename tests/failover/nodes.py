"""Two Sarvex nodes with their poolers and proxies, and the provider simulator."""

from __future__ import annotations

import fcntl
import os
import secrets
import subprocess
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from urllib.parse import urlsplit

from sarvex.dev import spawning
from sarvex.dev.servers import CHECKOUT
from tests.failover.client import request
from tests.failover.cluster import MEMBERS, ROLE, Cluster, Leader
from tests.failover.rig import HOST, TIMEOUT, Failed, Rig, program
from tests.support.deployment.processes import api_bases

NODES = ("a", "b")
MERCHANT = "failover"
STRIPE_KEY = "sk_test_failover"
STRIPE_WEBHOOK_SECRET = "whsec_failover"


class Nodes:
    def __init__(self, rig: Rig, cluster: Cluster, settings: Mapping[str, str]) -> None:
        self._rig, self._cluster = rig, cluster
        self.sandbox_url = f"http://{HOST}:{rig.port('sandbox')}"
        self.journal = rig.home / "sandbox.jsonl"
        # Neither the caller's variables nor a `.env` may point a process at a real service.
        self._environment = {
            **spawning.environment(),
            "LC_ALL": "C.UTF-8",
            "PYTHONPATH": os.pathsep.join(filter(None, [str(CHECKOUT), os.getenv("PYTHONPATH")])),
            "SARVEX_STARTED_IN": str(rig.home),
            "SECRET_KEY": secrets.token_hex(32),
            "SARVEX_INSECURE_HTTP": "1",
            "SARVEX_WEBHOOK_ALLOW_PRIVATE": "1",
            **api_bases(self.sandbox_url),
            **settings,
        }

    def start_sandbox(self) -> None:
        port = self._rig.port("sandbox")
        code = (
            "import asyncio, pathlib, sys; from orders.sandbox.app import run;"
            f" asyncio.run(run(host={HOST!r}, port={port}, state=pathlib.Path(sys.argv[1])))"
        )
        command = (sys.executable, "-c", code, str(self.journal))
        self._rig.start("sandbox", *command, cwd=self._rig.home, env=self._environment)

    def start(self, node: str, processes: Mapping[str, Sequence[str]], redis_url: str) -> None:
        rig, redis = self._rig, urlsplit(redis_url)
        self._start_proxies(node, redis_address=f"{redis.hostname}:{redis.port}")
        home = rig.home / node
        home.mkdir()
        proxied = f":{redis.password}@{HOST}:{rig.port(f'{node}-redis')}"
        environment = {
            **self._environment,
            "SARVEX_HOME": str(home),
            "PORT": str(self.port(node)),
            "DATABASE_URL": self._cluster.url(rig.port(f"{node}-pgbouncer")),
            "SARVEX_DATABASE_POOLER": "transaction",
            "REDIS_URL": redis._replace(netloc=proxied).geturl(),
        }
        for name, arguments in processes.items():
            command = (sys.executable, "-m", "sarvex", *arguments)
            rig.start(f"{node}-{name}", *command, cwd=home, env=environment)

    def port(self, node: str) -> int:
        return self._rig.port(f"{node}-web")

    def wait_until_ready(self) -> None:
        rig = self._rig
        rig.wait_for("the simulator", lambda: request(rig.port("sandbox"), "/healthz").status)
        rig.wait_for(
            "/readyz",
            lambda: all(request(self.port(node), "/readyz").status == 200 for node in NODES),
        )
        rig.wait_for("schedulers", lambda: all(self._schedule_lock(n).exists() for n in NODES))

    def require_schedulers(self) -> None:
        """Fail unless both nodes run a scheduler. Each holds a lock for as long as it runs."""
        for node in NODES:
            with self._schedule_lock(node).open("rb") as lock, suppress(BlockingIOError):
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                raise Failed(f"the scheduler of node {node} has stopped")

    def administer(self, leader: Leader, task: str) -> str:
        """Run a task of `tests.failover.admin` directly on the primary, and return its output."""
        result = subprocess.run(
            [sys.executable, "-m", "tests.failover.admin", task],
            cwd=self._rig.home,
            env={
                **self._environment,
                "SARVEX_HOME": str(self._rig.home / "admin"),
                "DATABASE_URL": self._cluster.url(self._rig.port(leader.name)),
            },
            capture_output=True,
            text=True,
            timeout=TIMEOUT,
            check=False,
        )
        if result.returncode:
            raise Failed(f"{task} failed: {result.stderr[-2000:]}")
        return result.stdout.splitlines()[-1]

    def _schedule_lock(self, node: str) -> Path:
        return self._rig.home / node / "celerybeat-schedule.lock"

    def _start_proxies(self, node: str, *, redis_address: str) -> None:
        rig = self._rig
        folder = rig.server_folder(f"{node}-proxies")
        values: dict[str, object] = {"redis_address": redis_address}
        for name in ("haproxy", "pgbouncer", "redis"):
            values[f"{name}_port"] = rig.port(f"{node}-{name}")
        for member in MEMBERS:
            values[f"{member}_address"] = f"{HOST}:{rig.port(member)}"
            values[f"{member}_api_port"] = self._cluster.api_port(member)
        rig.write(folder / "userlist.txt", f'"{ROLE}" "{self._cluster.password}"\n')
        haproxy = rig.configure(folder, "haproxy.cfg", **values)
        rig.start_server(f"{node}-haproxy", program("haproxy"), "-db", "-f", haproxy)
        pgbouncer = rig.configure(folder, "pgbouncer.ini", **values)
        rig.start_server(f"{node}-pgbouncer", program("pgbouncer"), pgbouncer)
