"""An operator follows docs/operators/upgrades.md while agents buy and browsers load pages."""

from __future__ import annotations

import os
import re
import secrets
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from functools import partial
from urllib.parse import urlsplit

import pytest
import redis
import requests
from django.conf import settings

from sarvex import __version__
from tests.support.database.databases import database_url_of
from tests.support.deployment.processes import api_bases, free_port
from tests.support.runner.timeouts import TEST_TIMEOUT, eventually
from tests.support.shops.shop import BASKET
from tests.upgrades.agent_scenario import PAYMENT
from tests.upgrades.host import Host, script_under, section
from tests.upgrades.releases import RELEASES, ROOT, only_releases
from tests.upgrades.scenario import PASSWORD, Scenario
from tests.upgrades.stored_data import connect

pytestmark = pytest.mark.timeout(600)

CART = {"line_items": [{"sku": "MUG", "quantity": 1}]}
INTERVAL = 0.25  # seconds between a client's rounds
INSTALL = """
python3.14 -m venv /opt/sarvex-$version
/opt/sarvex-$version/bin/pip install /path/to/sarvex
ln -sT /opt/sarvex-$version /opt/sarvex
"""
BACKGROUND = ("worker", "beat", "webhooks")


class Client:
    """Never retries, so any error fails the test."""

    def __init__(self, url, shop):
        self.url, self.shop, self.rounds = url, shop, 0

    def repeat_until(self, done):
        while not done.wait(INTERVAL):
            self.act()
            self.rounds += 1

    def post(self, path, body, status, *, role, **headers):
        headers |= self.shop.headers(secrets.token_hex(8), role)
        response = requests.post(self.url + path, json=body, headers=headers, timeout=TEST_TIMEOUT)
        assert response.status_code == status, response.text
        return response.json()


class Purchaser(Client):
    def __init__(self, url, shop, role, basket, *, asynchronous):
        super().__init__(url, shop)
        self.role, self.basket = role, basket
        self.mandate = {"mandate": shop.mandate} if role == "agent" else {}
        self.prefer = {"Prefer": "respond-async"} if asynchronous else {}

    def act(self):
        buyer = {"email": f"{secrets.token_hex(6)}@example.com"}
        post = partial(self.post, role=self.role, **self.prefer)
        checkout = post("/checkout", self.basket | {"buyer": buyer}, 201)
        payment = PAYMENT | self.mandate
        post(f"/checkout/{checkout['id']}/complete", payment, 202 if self.prefer else 200)


class Browser(Client):
    """Loads a manager's orders and a buyer's page, with their scripts and style sheets."""

    def __init__(self, url, shop, *, trees):
        super().__init__(url, shop)
        self.trees, self.loaded = trees, {}
        self.buyers_page = urlsplit(self.post("/checkout", CART, 201, role="agent")["buyer_url"])
        with requests.Session() as session:
            page = session.get(f"{url}/orders/", timeout=TEST_TIMEOUT)
            form = {"username": shop.manager, "password": PASSWORD}
            form["csrfmiddlewaretoken"] = session.cookies["csrftoken"]
            session.post(page.url, data=form, timeout=TEST_TIMEOUT)
            self.cookies = session.cookies.get_dict()

    def act(self):
        for page in ("/orders/", self.buyers_page.path):
            for path in re.findall(r'"/(static/sarvex/[\w.]+\.(?:js|css))"', self._get(page).text):
                content = self._get(f"/{path}").content
                assert content in {(tree / path).read_bytes() for tree in self.trees}, path
                self.loaded.setdefault(path, set()).add(content)

    def _get(self, path):
        response = requests.get(self.url + path, cookies=self.cookies, timeout=TEST_TIMEOUT)
        assert response.status_code == 200, f"{response.status_code} for {path}"
        assert "sign-in" not in response.url
        return response


@contextmanager
def traffic(clients):
    """Keep the clients busy. Yield a function that waits for a whole round of each."""
    done = threading.Event()
    with ThreadPoolExecutor(len(clients)) as pool:
        futures = [pool.submit(client.repeat_until, done) for client in clients]

        def wait_for_a_round():
            targets = {client: client.rounds + 2 for client in clients}
            eventually(
                lambda: (
                    any(future.done() for future in futures)
                    or all(client.rounds >= target for client, target in targets.items())
                )
            )
            for future in futures:
                assert future.running(), future.result()

        try:
            yield wait_for_a_round
        finally:
            done.set()
    for future in futures:
        future.result()


def wait_for_orders(database, count):
    with connect(database) as connection:
        eventually(lambda: connection.execute("SELECT FROM orders_order").rowcount == count)


class WithSystemd:
    @staticmethod
    def start(host, tree):
        units = "cp /path/to/sarvex/docs/deploy/*.service /etc/systemd/system/"
        host.shell(f"{units}\nsystemctl start sarvex-web sarvex-background", source=tree)

    @staticmethod
    def upgrade(host):
        host.shell(script_under("Install and migrate") + script_under("With systemd"))


class WithoutSystemd:
    @staticmethod
    def start(host, tree):
        for name in BACKGROUND:
            host.start(name, f"/opt/sarvex/bin/sarvex {name}")
        host.start("sarvex-web", "/opt/sarvex/bin/sarvex web")

    @staticmethod
    def upgrade(host):
        steps = section("Without systemd").replace("$version", __version__)
        web, background = re.findall(r"Start `(.*?)`", steps)
        host.shell(script_under("Install and migrate"))
        for name in BACKGROUND:
            host.stop(name)
        host.start("new-web", web)
        host.wait_for_log("new-web", re.search(r"logs `(.*?)`", steps)[1])
        host.on_change()
        host.stop("sarvex-web")
        host.start("background", background)
        host.shell(f"version={__version__}\n{script_under('Without systemd')}")


@pytest.fixture
def host(installed, stripe, tmp_path):
    env = os.environ | api_bases(stripe.base_url) | {"PORT": str(free_port())}
    env["DATABASE_URL"] = database_url_of(installed)
    env["DJANGO_SETTINGS_MODULE"] = "sarvex.settings"
    env["SARVEX_HOME"] = str(tmp_path / "home")
    env["SARVEX_URL"] = f"http://127.0.0.1:{env['PORT']}"
    with redis.from_url(settings.REDIS_URL) as broker:
        broker.flushdb()
        with closing(Host(tmp_path, env=env)) as host:
            yield host
        broker.flushdb()


@pytest.mark.extended
@only_releases(lambda release: release == RELEASES[-1])
@pytest.mark.parametrize("procedure", [WithSystemd, WithoutSystemd])
def test_no_request_fails(
    release, procedure, installed, installation_of, current_version, stripe, host
):
    with installation_of(release).using(installed) as old:
        shop = Scenario(old, stripe)
        shop.create_manager()
        shop.add_publishable_key()
        mug = {"sku": "MUG", "name": "Blue mug", "unit_amount": 1500, "stock": 100_000}
        terms = {"agent": "default", "currency": "usd", "max_total": 90_000_000}
        shop.post(
            "product", f"{shop.base}/products", mug | {"requires_shipping": False}, status=201
        )
        shop.mandate = shop.post("mandate", f"{shop.base}/mandates", terms, status=201)["id"]
    host.shell(f"version={release.version}\n{INSTALL}", source=old.tree)
    procedure.start(host, old.tree)
    host.wait_until_up("sarvex-web")
    browser = Browser(host.url, shop, trees=(old.tree, ROOT))
    purchasers = [
        Purchaser(host.url, shop, role, basket, asynchronous=asynchronous)
        for role, basket in (("merchant", BASKET), ("agent", CART))
        for asynchronous in (False, True)
    ]
    for purchaser in purchasers:
        purchaser.act()
    wait_for_orders(installed, len(purchasers))  # the workers are running
    with connect(installed) as connection:
        connection.execute("ANALYZE")  # tests run without autovacuum, and pages need statistics

    with traffic([browser, *purchasers]) as host.on_change:
        procedure.upgrade(host)

    purchases = sum(1 + purchaser.rounds for purchaser in purchasers)
    wait_for_orders(installed, purchases)
    assert host.path("/opt/sarvex").readlink().name == f"sarvex-{__version__}"
    assert len(host.processes) == 2
    script = "static/sarvex/pay.js"
    assert browser.loaded[script] == {(tree / script).read_bytes() for tree in browser.trees}
    assert stripe.summary(shop.account).charges == purchases
    assert not [log for log in host.root.glob("log/*") if "deadlock detected" in log.read_text()]
    with current_version.using(installed) as current:
        assert all(order["number"] for order in shop.get(current, "orders?limit=100")["data"])
        current.command("verify_audit")
