"""A whole installation: the web server and the background work, on a database of its own."""

from __future__ import annotations

import secrets
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

import urllib3
from celery import Celery
from kombu import pools
from prometheus_client.parser import text_string_to_metric_families

from sarvex.dev import ports
from sarvex.dev.bench.goods import Workloads
from sarvex.dev.bench.mail_server import Inbox, mail_server
from sarvex.dev.bench.memory import MIB
from sarvex.dev.bench.stack import Process, Server, Stack
from sarvex.dev.errors import DevError

BACKGROUND = "background"
POLL_INTERVAL = 0.25  # seconds
TIMEOUT = 300.0  # seconds for a backlog to drain

# A purchase can leave a recovery event that is due a minute later. Its delivery is work too.
MAKE_DUE = """
UPDATE idempotency_outboxevent SET due_at = now()
WHERE delivered_at IS NULL AND attempts = 0 AND due_at > now()
"""
UNBOOKED = "SELECT FROM orders_unbookedorder"
# Each query returns a row until its backlog is empty.
BACKLOGS = {
    "the outbox": "SELECT FROM idempotency_outboxevent"
    " WHERE delivered_at IS NULL AND parked_at IS NULL ORDER BY due_at LIMIT 1",
    "search indexing": "SELECT FROM orders_order WHERE search IS NULL"
    " ORDER BY created_at DESC LIMIT 1",
    "indexing open checkouts": "SELECT FROM orders_checkoutsession WHERE search = ''::tsvector"
    " ORDER BY created_at DESC LIMIT 1",
    "audit sealing": "SELECT WHERE (SELECT max(id) FROM audit_mutationattempt)"
    " > (SELECT coalesce(max(last_id), 0) FROM audit_link)",
}


@dataclass(frozen=True)
class Installation:
    """Its one merchant has a new merchant's settings, so each buyer gets a receipt."""

    stack: Stack
    goods: Workloads
    web: Server
    background: Process
    inbox: Inbox

    def cpu(self) -> dict[str, float]:
        """Return the CPU seconds of each part, without the benchmark's own queries."""
        seconds = {
            "web": self.web.cpu(),
            BACKGROUND: self.background.cpu(),
            **{name: process.cpu() for name, process in self.stack.processes.items()},
        }
        seconds["PostgreSQL"] -= Process(self.goods.database.info.backend_pid).cpu()
        return seconds

    def pss_mib(self) -> dict[str, float]:
        """Return the memory of Sarvex's processes. A shared page counts once in all."""
        return {"web": self.web.pss() / MIB, BACKGROUND: self.background.pss() / MIB}

    def locking_paths(self) -> Counter[str]:
        """Count the accepts and settles so far that took locks, by phase and reason."""
        text = urllib3.request("GET", f"{self.web.url}/metrics").data.decode()
        return Counter(
            {
                "{phase}: {reason}".format_map(sample.labels): int(sample.value)
                for family in text_string_to_metric_families(text)
                for sample in family.samples
                if sample.name == "sarvex_locking_path_total"
            }
        )

    def drain(self) -> None:
        """Wait for the purchases' background work, including their emails."""
        self.goods.database.execute(MAKE_DUE)
        self._run("audit.seal_trail", until_empty=BACKLOGS)

    def book(self) -> int:
        """Write the journal, and return for how many orders."""
        count = self.goods.database.execute(UNBOOKED).rowcount
        self._run("orders.book_orders", until_empty={"the journal": UNBOOKED})
        return count

    def _run(self, task: str, *, until_empty: dict[str, str]) -> None:
        deadline = time.monotonic() + TIMEOUT
        with Celery(broker=self.stack.redis_url) as queue:  # beat would wait up to a minute
            queue.send_task(task, ignore_result=True)
        pools.reset()
        for name, query in until_empty.items():
            while self.goods.database.execute(query).rowcount:
                if time.monotonic() > deadline:
                    raise DevError(f"the background did not finish {name}: see {self.stack.logs}")
                time.sleep(POLL_INTERVAL)


@contextmanager
def running(stack: Stack) -> Iterator[Installation]:
    """Run `web` and `background` with their default settings, on a copy of the database."""
    with stack.copy("purchases") as copy, ExitStack() as started:
        inbox = started.enter_context(mail_server(ports.port_for(stack.home, "mail")))
        copy.environment.update(inbox.settings)
        web = started.enter_context(copy.running("web-purchases", "web"))
        background = started.enter_context(copy.running(BACKGROUND, BACKGROUND))
        # The id also names its account at the sandbox, which other measurements share.
        goods = Workloads(copy, f"bench-{secrets.token_hex(3)}")
        started.enter_context(goods.database)
        web.wait("/readyz")
        yield Installation(copy, goods, web, background, inbox)
