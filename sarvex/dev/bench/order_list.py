"""A large merchant's order list, served from one database by this checkout and by the release."""

from __future__ import annotations

import secrets
import time
from contextlib import ExitStack
from dataclasses import dataclass, replace
from statistics import median

import psycopg

from sarvex.dev.bench import pages, release, scale
from sarvex.dev.bench.page_requests import MERCHANT
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import Stack
from sarvex.dev.errors import DevError

PATH = "/orders/"
NEWEST = "SELECT order_id FROM orders_order WHERE merchant_id = %s ORDER BY created_at DESC LIMIT 1"


@dataclass(frozen=True)
class OrderList:
    """Median milliseconds over HTTP. `release` is None without the git history."""

    purchases: int
    current: float
    release: float | None = None


def measure(stack: Stack, size: Size) -> OrderList:
    """Request the page from each version in turn. The seeded database is kept for the next run."""
    kept = stack.kept(str(size.purchases))
    scale.seed(kept, size.purchases)
    stacks = {"web-list": kept}
    if tree := release.unpack(stack.home):
        stacks[f"web-list-{release.COMMIT}"] = replace(kept, tree=tree)
    username, password = f"manager-{secrets.token_hex(3)}", secrets.token_urlsafe(16)
    kept.manage("create_member", MERCHANT, username, f"--password={password}", "--role=manager")
    pages.catch_up(kept)
    with psycopg.connect(kept.database_url) as database:
        [(newest,)] = database.execute(NEWEST, [MERCHANT]).fetchall()
    times: dict[pages.UserSession, list[float]] = {}
    with ExitStack() as started:
        servers = [started.enter_context(own.running(name, "web")) for name, own in stacks.items()]
        for web in servers:
            web.wait("/readyz")
            times[pages.UserSession(web, "/orders/sign-in", username, password)] = []
        for number in range(size.page_warm_up + size.page_rounds):
            for reader in reversed(times) if number % 2 else times:
                times[reader].append(_time(reader, newest))
    return OrderList(size.purchases, *(median(ms[size.page_warm_up :]) for ms in times.values()))


def _time(reader: pages.UserSession, newest_order: str) -> float:
    started_at = time.perf_counter()
    response = reader.get(PATH, {})
    milliseconds = 1000 * (time.perf_counter() - started_at)
    if response.status_code != 200 or newest_order not in response.text:
        raise DevError(f"{response.url} returned {response.status_code} without the newest order")
    return milliseconds
