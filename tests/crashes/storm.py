"""Kill processes and servers at random during many purchases, then retry with the same keys."""

from __future__ import annotations

import json
import os
import random
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from itertools import cycle, islice
from pathlib import Path

import psutil
import redis
import requests

from orders.sandbox.client import SandboxControl
from sarvex.dev import endpoints, servers
from sarvex.dev.servers import CHECKOUT
from tests.crashes.carts import CartBuyer
from tests.crashes.stack import CrashStack, crash_stack
from tests.protocols.mcp import result_of
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Reply, Shop, new_key

RETRY_CONCURRENCY = 20
# Hundreds of concurrent requests on a few cores take seconds to reach submission. A request that
# takes more than half of the timeout is not sent, and would be retried indefinitely.
DURATIONS = {
    "SARVEX_PROVIDER_TIMEOUT": "8",
    "SARVEX_STALE_AFTER": "16",
    "SARVEX_DUPLICATE_WAIT": "2",
    "SARVEX_OUTBOX_LEASE": "16",
}


@dataclass
class StormStack:
    """A stack with dedicated servers, all of which can be killed."""

    stack: CrashStack
    shop: Shop
    home: Path
    agent: CartBuyer
    carts: int = 0  # bought in all storms so far


@dataclass(frozen=True)
class Purchase:
    """A merchant-priced checkout to complete over REST, or an `agent`'s cart."""

    shop: Shop
    agent: CartBuyer | None
    checkout: str
    key: str

    def send(self) -> Reply | None:
        """Return the response if it has the order, and None if it is lost or asks for a retry."""
        try:
            if self.agent:
                response = self.agent.send(self.checkout, self.key, "pm_card_visa")
            else:
                response = self.shop.complete(self.checkout, self.key)
        except requests.RequestException:
            return None
        if self.agent and response.status == 200:
            result = result_of(response)
            if result.get("status") == "completed":
                return response
            assert result.get("status") == "pending" or result["error"]["retryable"], result
        elif self.agent:
            assert response.status == 503, response.content
        elif response.status == 200:
            return response
        else:
            assert response.status == 202 or response.json()["retryable"], response.content
        return None

    def send_until_final(self) -> Reply:
        deadline = time.monotonic() + TEST_TIMEOUT
        while not (response := self.send()):
            assert time.monotonic() < deadline, f"no final response for {self.key}"
            time.sleep(0.2)
        return response


Killer = Callable[[StormStack, random.Random], None]


@dataclass(frozen=True, kw_only=True)
class StormResult:
    """A storm's results. `charges`, `orders` and `equal` must each equal `requests`."""

    requests: int
    struck: int  # the number of kills
    heard: int  # successful responses during the storm
    charges: int
    orders: int
    equal: int  # keys whose successful responses were all byte-identical
    seconds: float

    @property
    def held(self) -> bool:
        """Whether every key has one charge, one order and identical responses."""
        return self.charges == self.orders == self.equal == self.requests


@contextmanager
def storm_stack(folder: Path, stripe_url: str) -> Iterator[StormStack]:
    """Start a dedicated PostgreSQL, Valkey, web server, worker and beat."""
    home = folder / "home"
    home.mkdir(parents=True, exist_ok=True)
    running = servers.start(home, kept=False)
    env = {**os.environ, "DATABASE_URL": running.database_url, "REDIS_URL": running.redis_url}

    def manage(*arguments: str) -> str:
        command = [sys.executable, "manage.py", *arguments]
        return subprocess.run(
            command, cwd=CHECKOUT, env=env, check=True, capture_output=True, text=True
        ).stdout

    name = new_key("sea")
    key = "sk_test_" + name.replace("-", "")
    try:
        manage("migrate", "--verbosity", "0")
        merchant = json.loads(
            manage("create_merchant", name, "--name", "Sea", "--currency", "usd",
                   "--stripe-secret-key", key, "--json", "--skip-key-check")
        )  # fmt: skip
        with crash_stack(
            folder,
            database_url=running.database_url,
            redis_url=running.redis_url,
            stripe=stripe_url,
            durations=DURATIONS,
        ) as stack:
            shop = Shop(name, merchant["api_keys"], stack.url, {"account": key})
            yield StormStack(stack, shop, home, CartBuyer(shop))
    finally:
        servers.stop(home)


def kill_processes(site: StormStack, rng: random.Random) -> None:
    """Kill up to three random web or worker processes, and their children."""
    roots = [site.stack.web.pid, site.stack.worker.pid]
    processes = [
        process for root in roots for process in psutil.Process(root).children(recursive=True)
    ]
    for victim in rng.sample(processes, k=min(len(processes), rng.randint(1, 3))):
        with suppress(psutil.NoSuchProcess):
            for child in (victim, *victim.children(recursive=True)):
                with suppress(psutil.NoSuchProcess):
                    child.kill()


def kill_postgres(site: StormStack, rng: random.Random) -> None:
    """Kill PostgreSQL as a power cut would, and start it again."""
    running = endpoints.read(site.home)
    assert running is not None
    os.kill(running.postgres_pid, signal.SIGKILL)
    time.sleep(rng.random())
    servers.start(site.home, kept=False)


def kill_redis(site: StormStack, rng: random.Random) -> None:
    """Flush, hang or kill Redis, and bring it back."""
    running = endpoints.read(site.home)
    assert running is not None
    choice = rng.choice(["flush", "hang", "kill"])
    if choice == "flush":
        redis.Redis.from_url(running.redis_url).flushall()
    elif choice == "hang":
        os.kill(running.valkey_pid, signal.SIGSTOP)
        time.sleep(1 + rng.random())
        os.kill(running.valkey_pid, signal.SIGCONT)
    else:
        os.kill(running.valkey_pid, signal.SIGKILL)
        time.sleep(rng.random())
        servers.start(site.home, kept=False)


def kill_anything(site: StormStack, rng: random.Random) -> None:
    """Kill service processes, PostgreSQL or Redis, at random."""
    rng.choice([kill_processes, kill_processes, kill_postgres, kill_redis])(site, rng)


def run_storm(
    site: StormStack, stripe: SandboxControl, kill: Killer, *, requests: int, rng: random.Random
) -> StormResult:
    """Make concurrent purchases while `kill` ends processes, then retry every key twice.

    Half of the purchases are an agent's carts, all of one product and under one mandate. Call this
    from the main thread: servers exit with the thread that started them.

    Raises:
        AssertionError: a key gets no final response or a non-retryable error, or the stock or the
            mandate does not count each cart once.
    """
    began = time.monotonic()
    shop, account, kills = site.shop, site.shop.headers["account"], 0
    site.stack.wait_until_up()
    before = stripe.summary(account).charges
    purchases = [
        Purchase(shop, agent, agent.open() if agent else shop.checkout(), new_key("storm"))
        for agent in islice(cycle([site.agent, None]), requests)
    ]
    with ThreadPoolExecutor(requests) as pool:
        sent = [pool.submit(purchase.send) for purchase in purchases]
        while not all(future.done() for future in sent):
            time.sleep(0.3 + rng.random() / 2)
            kill(site, rng)
            kills += 1
    during = [future.result() for future in sent]
    site.stack.wait_until_up()
    with ThreadPoolExecutor(RETRY_CONCURRENCY) as pool:
        after = list(pool.map(Purchase.send_until_final, purchases))
        again = list(pool.map(Purchase.send_until_final, purchases))
    site.carts += sum(purchase.agent is not None for purchase in purchases)
    site.agent.check_counted(site.carts)
    orders = _orders(shop, {purchase.checkout for purchase in purchases})
    responses = zip(during, after, again, strict=True)
    return StormResult(
        requests=requests,
        struck=kills,
        heard=sum(response is not None for response in during),
        charges=stripe.summary(account).charges - before,
        orders=len(orders) if len(orders) == len(set(orders)) else -1,
        equal=sum(
            len({response.content for response in replies if response}) == 1
            for replies in responses
        ),
        seconds=time.monotonic() - began,
    )


def _orders(shop: Shop, checkouts: set[str]) -> list[str]:
    """Return the order ids of the checkouts, page by page."""
    order_ids, cursor = [], ""
    while True:
        document = shop.get(f"{{m}}/orders?limit=100{cursor}").json()
        order_ids += [
            order["order_id"]
            for order in document["data"]
            if order["checkout_session_id"] in checkouts
        ]
        if document["next_cursor"] is None:
            return order_ids
        cursor = f"&cursor={document['next_cursor']}"
