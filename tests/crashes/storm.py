"""Everything dies at random while many purchases are made; then the same keys are sent again."""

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
from tests.patience import PATIENCE
from tests.protocols.mcp import result_of
from tests.shop import Reply, Shop, new_key

AT_ONCE_AFTERWARDS = 20
# Hundreds of requests at once on a few cores take seconds to come to sending; what comes to it
# later than half of this is not sent, and would be tried again and again.
DURATIONS = {
    "SARVEX_PROVIDER_TIMEOUT": "8",
    "SARVEX_STALE_AFTER": "16",
    "SARVEX_DUPLICATE_WAIT": "2",
    "SARVEX_OUTBOX_LEASE": "16",
}


@dataclass
class Sea:
    """A stack of its own on servers of its own, which may all be killed."""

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
                reply = self.agent.send(self.checkout, self.key, "pm_card_visa")
            else:
                reply = self.shop.complete(self.checkout, self.key)
        except requests.RequestException:
            return None
        if self.agent and reply.status == 200:
            result = result_of(reply)
            if result.get("status") == "completed":
                return reply
            assert result.get("status") == "pending" or result["error"]["retryable"], result
        elif self.agent:
            assert reply.status == 503, reply.content
        elif reply.status == 200:
            return reply
        else:
            assert reply.status == 202 or reply.json()["retryable"], reply.content
        return None

    def send_until_final(self) -> Reply:
        deadline = time.monotonic() + PATIENCE
        while not (reply := self.send()):
            assert time.monotonic() < deadline, f"no final response for {self.key}"
            time.sleep(0.2)
        return reply


Strike = Callable[[Sea, random.Random], None]


@dataclass(frozen=True, kw_only=True)
class Aftermath:
    """What a storm left: each of charges, orders and equal answers is to be one for each key."""

    requests: int
    struck: int
    heard: int  # answers of 200 while the storm blew
    charges: int
    orders: int
    equal: int  # keys whose every 200, whenever it was heard, is the same byte for byte
    seconds: float

    @property
    def held(self) -> bool:
        """Whether every key came to one charge, one order and one answer."""
        return self.charges == self.orders == self.equal == self.requests


@contextmanager
def open_sea(folder: Path, stripe_url: str) -> Iterator[Sea]:
    """Start PostgreSQL, Valkey, web, worker and beat for the storms alone."""
    home = folder / "home"
    home.mkdir(parents=True, exist_ok=True)
    found = servers.start(home, kept=False)
    env = {**os.environ, "DATABASE_URL": found.database_url, "REDIS_URL": found.redis_url}

    def manage(*words: str) -> str:
        command = [sys.executable, "manage.py", *words]
        return subprocess.run(
            command, cwd=CHECKOUT, env=env, check=True, capture_output=True, text=True
        ).stdout

    name = new_key("sea")
    key = "sk_test_" + name.replace("-", "")
    try:
        manage("migrate", "--verbosity", "0")
        told = json.loads(
            manage("create_merchant", name, "--name", "Sea", "--currency", "usd",
                   "--stripe-secret-key", key, "--json", "--skip-key-check")
        )  # fmt: skip
        with crash_stack(
            folder,
            database_url=found.database_url,
            redis_url=found.redis_url,
            stripe=stripe_url,
            durations=DURATIONS,
        ) as stack:
            shop = Shop(name, told["api_keys"], stack.url, {"account": key})
            yield Sea(stack, shop, home, CartBuyer(shop))
    finally:
        servers.stop(home)


def kill_processes(sea: Sea, dice: random.Random) -> None:
    """Kill one or several processes of the service, whichever the dice name, with their own."""
    roots = [sea.stack.web.pid, sea.stack.worker.pid]
    found = [one for root in roots for one in psutil.Process(root).children(recursive=True)]
    for victim in dice.sample(found, k=min(len(found), dice.randint(1, 3))):
        with suppress(psutil.NoSuchProcess):
            for one in (victim, *victim.children(recursive=True)):
                with suppress(psutil.NoSuchProcess):
                    one.kill()


def kill_postgres(sea: Sea, dice: random.Random) -> None:
    """Kill PostgreSQL as a power cut would, and start it again."""
    known = endpoints.read(sea.home)
    assert known is not None
    os.kill(known.postgres_pid, signal.SIGKILL)
    time.sleep(dice.random())
    servers.start(sea.home, kept=False)


def kill_redis(sea: Sea, dice: random.Random) -> None:
    """Flush, hang or kill Redis, and bring it back."""
    known = endpoints.read(sea.home)
    assert known is not None
    choice = dice.choice(["flush", "hang", "kill"])
    if choice == "flush":
        redis.Redis.from_url(known.redis_url).flushall()
    elif choice == "hang":
        os.kill(known.valkey_pid, signal.SIGSTOP)
        time.sleep(1 + dice.random())
        os.kill(known.valkey_pid, signal.SIGCONT)
    else:
        os.kill(known.valkey_pid, signal.SIGKILL)
        time.sleep(dice.random())
        servers.start(sea.home, kept=False)


def kill_anything(sea: Sea, dice: random.Random) -> None:
    """Kill whatever the dice name: processes of the service, PostgreSQL or Redis."""
    dice.choice([kill_processes, kill_processes, kill_postgres, kill_redis])(sea, dice)


def blow(
    sea: Sea, stripe: SandboxControl, strike: Strike, *, requests: int, dice: random.Random
) -> Aftermath:
    """Make so many purchases at once while something dies, and send every key twice afterwards.

    Half of them are an agent's carts, all of one product and under one mandate.
    Must be called by the main thread: servers end with the thread that started them.

    Raises:
        AssertionError: a key gets no final answer, or one that is neither success nor "try again";
            or the stock or the mandate does not count each cart once.
    """
    began = time.monotonic()
    shop, account, struck = sea.shop, sea.shop.headers["account"], 0
    sea.stack.wait_until_up()
    before = stripe.summary(account).charges
    purchases = [
        Purchase(shop, agent, agent.open() if agent else shop.checkout(), new_key("storm"))
        for agent in islice(cycle([sea.agent, None]), requests)
    ]
    with ThreadPoolExecutor(requests) as pool:
        sent = [pool.submit(purchase.send) for purchase in purchases]
        while not all(one.done() for one in sent):
            time.sleep(0.3 + dice.random() / 2)
            strike(sea, dice)
            struck += 1
    heard = [one.result() for one in sent]
    sea.stack.wait_until_up()
    with ThreadPoolExecutor(AT_ONCE_AFTERWARDS) as pool:
        after = list(pool.map(Purchase.send_until_final, purchases))
        again = list(pool.map(Purchase.send_until_final, purchases))
    sea.carts += sum(purchase.agent is not None for purchase in purchases)
    sea.agent.check_counted(sea.carts)
    orders = _orders(shop, {purchase.checkout for purchase in purchases})
    answers = zip(heard, after, again, strict=True)
    return Aftermath(
        requests=requests,
        struck=struck,
        heard=sum(one is not None for one in heard),
        charges=stripe.summary(account).charges - before,
        orders=len(orders) if len(orders) == len(set(orders)) else -1,
        equal=sum(len({one.content for one in told if one}) == 1 for told in answers),
        seconds=time.monotonic() - began,
    )


def _orders(shop: Shop, checkouts: set[str]) -> list[str]:
    """Return the order ids of the checkouts, page by page."""
    found, cursor = [], ""
    while True:
        document = shop.get(f"{{m}}/orders?limit=100{cursor}").json()
        found += [
            one["order_id"] for one in document["data"] if one["checkout_session_id"] in checkouts
        ]
        if document["next_cursor"] is None:
            return found
        cursor = f"&cursor={document['next_cursor']}"
