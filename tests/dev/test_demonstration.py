"""`make run` end to end: real processes, the demos and the printed keys."""

from __future__ import annotations

import asyncio
import json
import os
import re
import signal
import socket
from dataclasses import replace
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import pytest
import requests
from django.conf import settings

from orders.sandbox.client import SandboxControl
from sarvex.dev import demo
from sarvex.dev.burst import PAYMENT, Api
from sarvex.dev.samples.purchase import Clients, Purchase
from sarvex.dev.samples.stories import STORIES
from tests.dev.conftest import copy_home
from tests.dev.stacks import RunningStack
from tests.dev.test_manage import manage
from tests.protocols.mcp import buy_with_official_client
from tests.support.deployment.processes import free_port
from tests.support.providers.stripe_fields import enter_card
from tests.support.runner.timeouts import TEST_TIMEOUT, eventually
from tests.support.shops.users import filled_in


def table(stack: RunningStack) -> dict[str, list[int]]:
    """The counts that are the same in every run: all but the replays."""
    rows = [re.findall(r"\w+", line) for line in stack.lines if line.startswith("  ")]
    return {row[0]: [int(n) for n in row[1:5]] for row in rows if row and row[0] in _ROWS}


HANDLERS = list(settings.API_BASE_SETTINGS)
_ROWS = {"naive", "sarvex", "cart", "errand"}
ADDRESS = {
    "name": "Ada Lovelace",
    "line1": "1 Market Street",
    "city": "San Francisco",
    "state": "CA",
    "postal_code": "94105",
    "country": "US",
}
ONE_CHARGE = [50, 50, 1, 1]
TABLE = {"naive": [50, 50, 50, 50], "sarvex": ONE_CHARGE, "cart": ONE_CHARGE, "errand": ONE_CHARGE}

SAMPLE_STATES = {
    *("to_ship", "shipped", "authorized", "cancelled", "authorization_lapsed"),
    *("partially_refunded", "refunded", "refund_pending", "refund_failed"),
    *("disputed", "dispute_lost", "inquiry", "fraud_warning"),
    *("refused", "waiting_for_buyer", "being_checked"),
    *("unpaid", "checkout_canceled", "checkout_expired"),
}


def api_keys(stack: RunningStack) -> dict[str, str]:
    """The keys that were printed, by role."""
    return dict(re.findall(r"API key +(\w+) +(\S+)", stack.printed))


def woo_values(stack):
    """The second merchant's keys by role, and its shop's credentials."""
    return dict(re.findall(r"^    (?:Sarvex key|shop) +(\w+) +(\S+)", stack.details, re.MULTILINE))


def buy(agent, sku, payment=PAYMENT, **fields):
    """Buy two of a product at the store's price, and return the order."""
    cart = agent.create("/checkout", {"line_items": [{"sku": sku, "quantity": 2}], **fields})
    return agent.create(f"/checkout/{cart['id']}/complete", payment)


def sandbox_of(stack):
    return SandboxControl(re.search(r"controlled at (\S+)/_sandbox/", stack.printed)[1])


def submit_form(url, **fields):
    """Open a page, submit its form and return the page that follows."""
    with requests.Session() as browser:
        form = browser.get(url, timeout=TEST_TIMEOUT)
        return browser.post(form.url, filled_in(form.text) | fields, timeout=TEST_TIMEOUT)


@pytest.mark.timeout(900)
class TestDemonstration:
    @pytest.mark.extended
    def test_shows_one_charge_and_completes_an_interrupted_start(self, home, migrated):
        copy_home(migrated, home)  # tests/wheel starts in an empty home
        first = RunningStack(home).await_ready()
        try:
            assert table(first) == TABLE
            self.shows_the_cart_and_its_order(first)
        finally:
            assert first.end() == 0, first.printed
        # As if it had stopped before it saved the API keys.
        demo.write(home, replace(demo.read(home), complete=False, api_keys={}, has_samples=False))

        stack = RunningStack(home, DEMO="0").await_ready()
        try:
            assert table(stack) == {}
            assert set(api_keys(stack)) == {"merchant", "agent", "operator"}
            self.adds_samples_without_disturbing_a_client(stack)
            self.shows_every_state(stack)
            self.takes_a_card_from_stripes_form_under_a_mandate(stack)
            reconciled = manage(home, "reconcile_provider", "demo")
            assert reconciled.returncode == 0, reconciled.stderr
            endpoints = sandbox_of(stack).webhooks()["endpoints"]
            others = [("stripe", f"demo-{name}") for name in ("woo", "failures", "errand")]
            assert {(endpoint["handler"], endpoint["url"]) for endpoint in endpoints} == {
                (handler, f"{stack.url}/handlers/{handler}/{merchant}/events")
                for handler, merchant in [*((h, "demo") for h in HANDLERS), *others]
            }
            assert all(endpoint["account"] for endpoint in endpoints)
            for name in ("demo.json", "details.txt"):
                assert oct((home / name).stat().st_mode)[-3:] == "600"
            self.prints_later_emails(stack)

            self.offers_a_cart_at_four_providers(stack)
            self.sells_from_the_catalogue(stack)
            self.sells_to_the_official_mcp_client(stack)
            self.sells_from_the_woocommerce_shop(stack)
            self.survives_a_killed_web_worker(stack)
        finally:
            assert stack.end() == 0, stack.printed
        assert stack.processes() == []

    @pytest.mark.full_proof
    def test_skips_a_given_provider_and_adds_it_later_with_the_same_keys(self, home: Path) -> None:
        skipped = HANDLERS[-1]
        overrides: dict[str, Any] = {
            settings.API_BASE_SETTINGS[skipped]: f"http://127.0.0.1:{free_port()}"
        }
        first = RunningStack(home, **overrides).await_ready()
        assert first.end() == 0, first.printed
        first_handlers = demo.read(home).handlers
        second = RunningStack(home).await_ready()
        assert second.end() == 0, second.printed

        assert f"skipping the demo for {skipped}" in first.printed
        assert (first_handlers, demo.read(home).handlers) == (HANDLERS[:-1], HANDLERS)
        assert table(first) == table(second) == TABLE
        assert api_keys(first) == api_keys(second)

    @pytest.mark.full_proof
    def test_starts_after_the_spending_controls_were_turned_on(self, home):
        first = RunningStack(home).await_ready()
        changes = [
            manage(home, "set_agent", "demo", "default", "--mandate=required"),
            manage(home, "set_merchant", "demo", "--confirmations=required"),
        ]
        assert first.end() == 0, first.printed
        assert [change.returncode for change in changes] == [0, 0]

        second = RunningStack(home).await_ready()

        assert second.end() == 0, second.printed
        assert "skipping the purchase demo" in second.printed
        assert "skipping the cart demo: confirmation_required" in second.printed

    @pytest.mark.full_proof
    def test_adds_the_stores_to_an_older_home_once_and_follows_the_sandboxs_port(self, home):
        first = RunningStack(home, STRIPE_API_BASE=f"http://127.0.0.1:{free_port()}").await_ready()
        emptied = manage(home, "shell", "-c", "Product.objects.all().delete()")
        assert (first.end(), emptied.returncode) == (0, 0), first.printed
        assert "demo-woo" not in first.details
        older = json.loads((home / "demo.json").read_text())
        del older["has_catalogue"], older["woo"]
        (home / "demo.json").write_text(json.dumps(older))

        second = RunningStack(home).await_ready()
        try:
            self.sells_from_the_catalogue(second)
            merchant = Api(second.url, api_keys(second)["merchant"])
            assert merchant.request("DELETE", "/merchants/demo/products/MUG").status < 300
        finally:
            assert second.end() == 0, second.printed
        old_url, old_key = woo_values(second)["url"], woo_values(second)["agent"]

        with socket.create_server(("127.0.0.1", urlsplit(old_url).port)):
            third = RunningStack(home).await_ready()
        try:
            assert woo_values(third)["url"] != old_url
            assert woo_values(third)["agent"] == old_key
            self.sells_from_the_woocommerce_shop(third)
            merchant = Api(third.url, api_keys(third)["merchant"])
            assert merchant.request("GET", "/merchants/demo/products/MUG").status == 404
        finally:
            assert third.end() == 0, third.printed

    @pytest.mark.full_proof
    def test_completes_an_interrupted_gallery(self, home):
        first = RunningStack(home).await_ready()
        eventually(lambda: len(demo.read(home).gallery.finished) >= 24)
        assert first.end() == 0, first.printed
        # As if every step had been carried out, and none of them recorded.
        saved = demo.read(home)
        saved.gallery.finished, saved.has_samples = [], False
        demo.write(home, saved)

        second = RunningStack(home).await_ready()
        try:
            self.shows_every_state(second)
        finally:
            assert second.end() == 0, second.printed
        assert demo.read(home).has_samples

    def shows_the_cart_and_its_order(self, stack):
        url = f"{stack.url}/orders/{demo.read(stack.home).cart_order}"
        assert re.search(r"^  cart +50 +50 +1 +1 +\d+$", stack.printed, re.MULTILINE), stack.printed
        assert "mandate spent 30.00 of 100.00 USD" in stack.printed
        assert sum(map(int, re.findall(r"(\d+) got ", stack.printed))) == 50
        [password] = re.findall(r"member +demo-manager +(\S+)", stack.printed)

        page = submit_form(url, username="demo-manager", password=password)

        assert "Black tee, medium" in page.text
        assert "mnd_" in page.text

    def offers_a_cart_at_four_providers(self, stack):
        page = requests.get(stack.await_line("Try first").split()[-1], timeout=TEST_TIMEOUT).text

        assert set(re.findall(r"\?method=(\w+)", page)) == set(HANDLERS) - {"shop_pay"}
        pictures = re.findall(rf'<img src="({stack.url}/.*?)"', page)
        assert [requests.get(url, timeout=TEST_TIMEOUT).status_code for url in pictures] == [
            200,
            200,
        ]

    def adds_samples_without_disturbing_a_client(self, stack):
        sandbox, merchant = sandbox_of(stack), Api(stack.url, api_keys(stack)["merchant"])

        def counts():
            products = merchant.read("GET", "/merchants/demo/products")
            return products, sandbox.call("GET", "charge-count?handler=stripe")

        before = counts()
        sandbox.fault("drop_after", kind=["charge", "refund"])
        assert "complete" in stack.await_line(" samples are ")

        assert counts() == before
        assert [fault["hits"] for fault in sandbox.faults()] == [0]
        sandbox.clear_faults()

    def takes_a_card_from_stripes_form_under_a_mandate(self, stack):
        merchant, agent = (Api(stack.url, api_keys(stack)[role]) for role in ("merchant", "agent"))
        terms = demo.OPTIONAL_MANDATE | {"max_total": 5000}
        mandate = merchant.create("/merchants/demo/mandates", terms)["id"]
        form = {"publishableKey": "pk_test_demo", "metadata": {}}
        payment = {"handler": "stripe", "token": enter_card(sandbox_of(stack).base_url, form)}

        order = buy(agent, "MUG", {"payment": payment, "mandate": mandate})

        eventually(lambda: f"order {order['order_id']} confirmed" in stack.details)

    def prints_later_emails(self, stack):
        eventually(lambda: "Dispute of" in (stack.home / "logs/mailbox.log").read_text())
        assert "mail to" not in stack.printed

        submit_form(f"{stack.url}/orders/password/forgot", email="demo-manager@example.com")

        assert stack.await_line("mail to demo-manager@example.com")

    def shows_every_state(self, stack):
        assert "complete" in stack.await_line(" samples are ")
        saved = demo.read(stack.home).gallery
        merchant = Api(stack.url, saved.api_keys["merchant"])
        clients = Clients(merchant, merchant, sandbox_of(stack), saved.stripe_secret_key)

        def state(number):
            purchase = Purchase(clients, number)
            STORIES[number].open(purchase)  # a replay, which returns the checkout
            path = f"/merchants/demo-failures/purchases/{purchase.checkout_id}"
            return merchant.read("GET", path)["status_detail"]

        eventually(lambda: set(map(state, STORIES)) >= SAMPLE_STATES)
        assert len(merchant.read("GET", "/merchants/demo-failures/orders?limit=100")["data"]) == 27
        counts = [len(clients.stripe_list(kind)) for kind in ("refunds", "disputes", "payouts")]
        assert counts == [5, 5, 2]

    def sells_from_the_catalogue(self, stack):
        agent = Api(stack.url, api_keys(stack)["agent"])

        assert buy(agent, "TEE-M")["amount_total"] == 3000
        assert buy(agent, "TEE-M", discount_codes=["WELCOME10"])["amount_total"] == 2700
        merchant = Api(stack.url, api_keys(stack)["merchant"])
        assert merchant.read("GET", "/merchants/demo/products/TEE-M")["options"]["Size"] == "M"
        assert not merchant.read("GET", "/merchants/demo/products/EBOOK")["requires_shipping"]

    def sells_to_the_official_mcp_client(self, stack):
        [server] = json.loads(re.search(".*mcpServers.*", stack.details)[0])["mcpServers"].values()

        for mode, expected in [("auto", "2026-07-28"), ("legacy", "2025-11-25")]:
            version, order = asyncio.run(
                buy_with_official_client(server["url"], server["headers"], mode=mode, sku="TEE-M")
            )
            assert (version, order["amount_captured"]) == (expected, 3000)

    def sells_from_the_woocommerce_shop(self, stack):
        printed = woo_values(stack)
        [dashboard] = re.findall(r"complete its orders at (\S+)", stack.details)
        details = {"buyer": {"email": "ada@example.com"}, "shipping_address": ADDRESS}
        order = buy(Api(stack.url, printed["agent"]), "MUG-1", **details)

        def page():
            return requests.get(dashboard, timeout=TEST_TIMEOUT).text

        eventually(lambda: "Complete order" in page())
        assert order["amount_total"] == 3754
        assert "37.54 USD" in page()
        [number] = re.findall(r"Complete order (\d+)", page())
        assert "completed" in requests.post(dashboard, {"order": number}, timeout=TEST_TIMEOUT).text
        synced = manage(stack.home, "sync_stores", "demo-woo")
        assert (synced.returncode, synced.stderr) == (0, "")
        merchant = Api(stack.url, printed["merchant"])

        def listed():
            return merchant.read("GET", "/merchants/demo-woo/orders")["data"][0]

        eventually(lambda: listed()["status"] == "shipped")
        assert listed()["merchant_order_id"] == number

    def survives_a_killed_web_worker(self, stack: RunningStack) -> None:
        """The web server starts a worker again, without the supervisor's help."""

        def web() -> list[int]:
            return [
                pid
                for pid in stack.processes()
                if "granian" in Path(f"/proc/{pid}/cmdline").read_text()
            ]

        main, *workers = sorted(web())
        assert len(workers) == 2

        os.kill(workers[0], signal.SIGKILL)

        eventually(lambda: len(set(web()) - {main, *workers}) == 1)
        assert requests.get(f"http://127.0.0.1:{stack.port}/readyz", timeout=TEST_TIMEOUT).ok
        assert "web ended" not in stack.printed
