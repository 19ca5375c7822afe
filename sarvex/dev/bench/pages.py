"""Response times of the web UIs for a large merchant.

Signed-in users request every page over HTTP. Pages take turns, so that all meet the same
conditions, and each round is about another order.
"""

from __future__ import annotations

import re
import secrets
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from statistics import median
from typing import Any
from urllib.parse import quote

import psycopg
import requests
from psycopg.rows import dict_row

from sarvex.dev.bench import page_requests
from sarvex.dev.bench.page_requests import MERCHANT, MERCHANT_PAGES, SHIPPING_PAGE, STAFF_PAGES
from sarvex.dev.bench.sizes import Size
from sarvex.dev.bench.stack import Server, Stack
from sarvex.dev.console import print_status
from sarvex.dev.errors import DevError

PURCHASES_PER_SMALL_MERCHANT = 4
TIMEOUT = 120  # seconds for one page
TOKEN = re.compile(r'name="csrfmiddlewaretoken" value="(\w+)"')
STAFF_GROUPS = ("auditor", "finance")  # between them, they may open every page
# A worker does this every five minutes. Until it has, pages search a whole week for duplicates.
WATCH_ANOMALIES = "from orders.anomalies.watch_anomalies import watch_anomalies; watch_anomalies()"

Database = psycopg.Connection[dict[str, Any]]
Sample = dict[str, str]


@dataclass
class PageTiming:
    """One page's response times, in seconds."""

    name: str
    merchants: int
    times: list[float] = field(default_factory=list)

    @property
    def median(self) -> float:
        return median(self.times)

    @property
    def worst(self) -> float:
        return max(self.times)


class UserSession:
    """A signed-in user."""

    def __init__(self, web: Server, sign_in_path: str, username: str, password: str) -> None:
        self._url, self._http = web.url, requests.Session()
        page = self.submit(sign_in_path, username=username, password=password)
        if "Sign out" not in page.text:
            raise DevError(f"{username} cannot sign in at {sign_in_path}")

    def get(self, path: str, sample: Sample) -> requests.Response:
        return self._http.get(self._url + path.format_map(sample), timeout=TIMEOUT)

    def submit(self, path: str, **fields: str) -> requests.Response:
        """Open a form, send it, and follow its redirect."""
        token = TOKEN.search(self.get(path, {}).text)
        fields["csrfmiddlewaretoken"] = token[1] if token else ""
        return self._http.post(self._url + path, data=fields, timeout=TIMEOUT)

    def can_open(self, path: str, sample: Sample) -> bool:
        """Whether a route is a page of its own for this user, and not a redirect or an action."""
        response = self.get(path, sample)
        if response.status_code >= 500:
            raise DevError(f"{path} returned {response.status_code}")
        # A form redirects to itself, with the id of a new intent.
        stays = response.url.startswith(self._url + path.format_map(sample))
        return response.status_code == 200 and stays


Pages = dict[str, Callable[[Sample], requests.Response]]


def measure(stack: Stack, size: Size, *, only: str = "") -> list[PageTiming]:
    """Time every page whose path matches `only`; then the staff's again, with more merchants."""
    with (
        psycopg.connect(stack.database_url, autocommit=True, row_factory=dict_row) as database,
        stack.running("web", "web") as web,
    ):
        catch_up(stack)
        web.wait("/readyz")
        pages = _pages(stack, web, database, _samples(database, 1)[0], only)
        waits = _time(pages, database, size)
        if (missing := size.merchants - _merchants(database)) > 0:
            print_status(f"seeding {missing:,} small merchants")
            count = str(missing * PURCHASES_PER_SMALL_MERCHANT)
            stack.manage("seed_orders", count, f"--new-merchants={missing}", "--yes")
            stack.manage("shell", "-c", WATCH_ANOMALIES)
            staff = {name: page for name, page in pages.items() if name.startswith("/admin/")}
            waits += _time(staff, database, size)
    return waits


def catch_up(stack: Stack) -> None:
    """Run the vacuum and the anomaly scan that seeding skips."""
    with psycopg.connect(stack.database_url, autocommit=True) as database:
        database.execute("VACUUM ANALYZE")
    stack.manage("shell", "-c", WATCH_ANOMALIES)


def _pages(stack: Stack, web: Server, database: Database, sample: Sample, only: str) -> Pages:
    manager, staff = _sign_in(stack, web)
    routes = stack.call("routes.page_paths")
    listed = [*MERCHANT_PAGES, *STAFF_PAGES]
    pages: Pages = {}
    for path in sorted(path for path in {*routes, *listed} if re.search(only, path)):
        readers = staff if path.startswith("/admin/") else [manager]
        reader = next((each for each in readers if each.can_open(path, sample)), None)
        if reader or path in listed:  # a search may redirect to its only result
            pages[path] = partial((reader or readers[0]).get, path)
    unshipped = database.execute(page_requests.UNSHIPPED, {"merchant": MERCHANT}).fetchall()
    lines = [
        f"{order['merchant_order_id']},AB{n:09}GB,Royal Mail" for n, order in enumerate(unshipped)
    ]
    text = "\n".join(["Order,Tracking number,Carrier", *lines])
    if re.search(only, name := f"{SHIPPING_PAGE}, preview of {len(lines)} orders"):
        pages[name] = lambda _: manager.submit(SHIPPING_PAGE, lines=text)
    return pages


def _time(pages: Pages, database: Database, size: Size) -> list[PageTiming]:
    merchants = _merchants(database)
    print_status(f"timing {len(pages)} pages with {merchants:,} merchant{'s' * (merchants > 1)}")
    waits = [PageTiming(name, merchants) for name in pages]
    for number, sample in enumerate(_samples(database, size.page_warm_up + size.page_rounds)):
        for wait in waits:
            started_at = time.perf_counter()
            response = pages[wait.name](sample)
            elapsed = time.perf_counter() - started_at
            # A form for an action that this order does not allow explains that with a 409.
            if response.status_code not in {200, 409}:
                raise DevError(f"{response.url} returned {response.status_code}")
            if number >= size.page_warm_up:
                wait.times.append(elapsed)
    return waits


def _sign_in(stack: Stack, web: Server) -> tuple[UserSession, list[UserSession]]:
    """Create a manager and staff. Their names are new, because the database may be reused."""
    password, suffix = secrets.token_urlsafe(16), secrets.token_hex(3)
    manager = f"manager-{suffix}"
    stack.manage("create_member", MERCHANT, manager, f"--password={password}", "--role=manager")
    staff = []
    for group in STAFF_GROUPS:
        name = f"{group}-{suffix}"
        stack.manage("create_staff", name, f"--password={password}", f"--group={group}")
        staff.append(UserSession(web, "/admin/login/", name, password))
    return UserSession(web, "/orders/sign-in", manager, password), staff


def _merchants(database: Database) -> int:
    return int(database.execute("SELECT count(*) FROM orders_merchant").fetchall()[0]["count"])


def _samples(database: Database, rounds: int) -> list[Sample]:
    """Return the ids and names of random orders, quoted for URLs."""
    rows = database.execute(page_requests.SAMPLE, {"merchant": MERCHANT, "rounds": rounds})
    samples = [{name: quote(str(value), safe="") for name, value in row.items()} for row in rows]
    if len(samples) < rounds:
        raise DevError("too few purchases to measure: seed 100 or more")
    return samples
