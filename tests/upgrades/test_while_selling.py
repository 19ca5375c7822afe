"""`migrate` runs while a release's web server and workers take purchases."""

from __future__ import annotations

import secrets
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager

import pytest
import redis
import requests
from django.conf import settings

from tests.support.database.databases import database_url_of
from tests.support.deployment.processes import free_port, started, wait_until_up
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import BASKET
from tests.upgrades.agent_scenario import PAYMENT
from tests.upgrades.releases import ROOT, only_releases
from tests.upgrades.scenario import Scenario
from tests.upgrades.stored_data import connect

pytestmark = pytest.mark.timeout(600)

CART = {"line_items": [{"sku": "MUG", "quantity": 1}]}
INTERVAL = 0.25  # seconds between a client's purchases


@contextmanager
def serving(installation, database, folder):
    """Run an installation's production processes, and yield its URL."""
    port = free_port()
    url = f"http://127.0.0.1:{port}"
    env = installation.env | {"DATABASE_URL": database_url_of(database)}
    with ExitStack() as stack:
        broker = stack.enter_context(redis.from_url(settings.REDIS_URL))
        broker.flushdb()
        stack.callback(broker.flushdb)
        for name, *options in (["worker"], ["beat"], ["webhooks"], ["web", f"--port={port}"]):
            command, log = [sys.executable, "-m", "sarvex", name, *options], folder / f"{name}.log"
            process = stack.enter_context(started(command, log, cwd=installation.tree, env=env))
        wait_until_up(f"{url}/readyz", process, log)
        yield url


class Client:
    """Buys one kind of checkout. It never retries, so any error fails the test."""

    def __init__(self, url, scenario, role, basket, *, asynchronous=False):
        self.url, self.scenario, self.role, self.basket = url, scenario, role, basket
        self.prefer = {"Prefer": "respond-async"} if asynchronous else {}
        self.purchases = 0

    def buy(self):
        buyer = {"email": f"{secrets.token_hex(6)}@example.com"}
        checkout = self._post("/checkout", self.basket | {"buyer": buyer}, 201)
        self._post(f"/checkout/{checkout['id']}/complete", PAYMENT, 202 if self.prefer else 200)
        self.purchases += 1

    def buy_until(self, done):
        while not done.wait(INTERVAL):
            self.buy()
        self.buy()

    def _post(self, path, body, status):
        headers = self.scenario.headers(secrets.token_hex(8), self.role) | self.prefer
        response = requests.post(self.url + path, json=body, headers=headers, timeout=TEST_TIMEOUT)
        assert response.status_code == status, response.text
        return response.json()


def wait_for_orders(connection, clients):
    expected, deadline = (
        sum(client.purchases for client in clients),
        time.monotonic() + TEST_TIMEOUT,
    )
    while (found := connection.execute("SELECT FROM orders_order").rowcount) != expected:
        assert time.monotonic() < deadline, f"{found} orders for {expected} purchases"
        time.sleep(0.2)
    return expected


@only_releases(lambda release: release.is_live and release.has_agent_features)
def test_no_purchase_fails(release, installed, installation_of, current_version, stripe, tmp_path):
    with installation_of(release).using(installed) as old:
        shop = Scenario(old, stripe)
        mug = {"sku": "MUG", "name": "Blue mug", "unit_amount": 1500, "stock": 100_000}
        terms = {"agent": "default", "currency": "usd", "max_total": 90_000_000}
        shop.post("product", f"{shop.base}/products", mug, status=201)
        shop.post("mandate", f"{shop.base}/mandates", terms, status=201)

    with serving(old, installed, tmp_path) as url, connect(installed) as connection:
        clients = [
            Client(url, shop, role, basket, asynchronous=asynchronous)
            for role, basket in (("merchant", BASKET), ("agent", CART))
            for asynchronous in (False, True)
        ]
        for client in clients:
            client.buy()
        wait_for_orders(connection, clients)  # the workers are running
        done = threading.Event()
        with ThreadPoolExecutor(len(clients)) as pool:
            buying = [pool.submit(client.buy_until, done) for client in clients]
            try:
                migration = subprocess.run(
                    [sys.executable, "manage.py", "migrate"],
                    cwd=ROOT,
                    env=current_version.env | {"DATABASE_URL": database_url_of(installed)},
                    capture_output=True,
                    text=True,
                )
            finally:
                done.set()

        assert migration.returncode == 0, migration.stdout + migration.stderr
        assert [str(future.exception()) for future in buying if future.exception()] == []
        purchases = wait_for_orders(connection, clients)

    assert all(client.purchases > 2 for client in clients)
    assert stripe.summary(shop.account).charges == purchases
    assert not [log for log in tmp_path.glob("*.log") if "deadlock detected" in log.read_text()]
    with current_version.using(installed) as current:
        assert all(order["number"] for order in shop.get(current, "orders?limit=100")["data"])
        current.command("verify_audit")
