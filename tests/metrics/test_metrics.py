"""`/metrics`: what several processes have counted, and how things stand."""

from __future__ import annotations

import os
import signal
import time

import psutil
import pytest
import requests
from django.conf import settings

from orders.sandbox.client import SandboxControl
from tests.mandates import new_mandate, purchase
from tests.metrics.conftest import Installation
from tests.patience import PATIENCE, eventually
from tests.shop import Shop, new_key, open_shop
from tests.threads import at_once

REQUESTS = "sarvex_http_request_duration_seconds_count"
CALLS = "sarvex_provider_call_duration_seconds_count"
DENIALS = "sarvex_mandate_denials_total"
COMPLETE = "checkout/<checkout:checkout_id>/complete"


@pytest.fixture
def shop(installation: Installation, stripe: SandboxControl) -> Shop:
    """Open a merchant of the installation."""
    return open_shop("acme").at(installation.url)


class TestProcesses:
    def test_count_together_by_what_their_answers_meant(
        self, installation: Installation, shop: Shop
    ) -> None:
        before = installation.scrape()
        checkout, key = shop.checkout(), new_key()
        at_once(*[lambda: shop.complete(checkout, key)] * 20)
        shop.complete(shop.checkout(), key)
        after = installation.scrape()

        def counted(**labels: object) -> float:
            labels = {"route": COMPLETE, "method": "POST", **labels}
            return after.value(REQUESTS, **labels) - before.value(REQUESTS, **labels)

        assert counted() == 21
        assert counted(status=200, idempotency="first") == 1
        assert counted(status=200, idempotency="replayed") == 19
        assert counted(status=409, idempotency="reused") == 1
        charged = {"handler": "stripe", "verb": "charge", "outcome": "succeeded"}
        assert after.value(CALLS, **charged) - before.value(CALLS, **charged) == 1

    def test_count_denials_by_code(self, installation: Installation, shop: Shop) -> None:
        mandate = new_mandate(shop, max_total=3500)
        before = installation.scrape()
        assert [purchase(shop, mandate).status for _ in range(2)] == [200, 409]
        after = installation.scrape()

        for labels in ({}, {"code": "mandate_limit_exceeded"}):
            assert after.value(DENIALS, **labels) - before.value(DENIALS, **labels) == 1

    def test_keep_their_counts_when_they_die(self, installation: Installation, shop: Shop) -> None:
        shop.bought()
        before = installation.scrape()

        for process in web_workers(installation):
            os.kill(process.pid, signal.SIGKILL)
            process.wait(PATIENCE)
        eventually(lambda: is_up(installation))
        shop.bought()
        after = installation.scrape()

        bought = {"route": COMPLETE, "status": 200}
        assert after.value(REQUESTS, **bought) == before.value(REQUESTS, **bought) + 1
        assert after.value("sarvex_charges_succeeded_total") == after.value(
            "sarvex_orders_created_total"
        )
        assert after.value("sarvex_charges_succeeded_total") > 1

    def test_count_what_workers_do(self, installation: Installation, shop: Shop) -> None:
        before = installation.scrape().value(CALLS, verb="charge")

        shop.complete(shop.checkout(), new_key(), headers={"Prefer": "respond-async"})

        eventually(lambda: installation.scrape().value(CALLS, verb="charge") == before + 1)

    def test_hold_no_more_connections_than_they_use(
        self, installation: Installation, shop: Shop
    ) -> None:
        shop.bought()
        # An event is listed once the webhooks process has started and connected.
        eventually(lambda: shop.get("{m}/events").json()["data"])

        eventually(lambda: installation.scrape().value("sarvex_database_connections_in_use") <= 1)
        assert installation.scrape().value("sarvex_database_connections_in_use") >= 0


class TestLabels:
    def test_are_bounded_whatever_is_sent(self, installation: Installation) -> None:
        for number in range(5):
            requests.request(f"BREW{number}", f"{installation.url}/pot/{number}", timeout=PATIENCE)

        found = installation.scrape()

        assert found.value(REQUESTS, method="other", route="(none)", status=404) == 5
        assert "BREW" not in found.text
        assert "/pot" not in found.text


class TestTheInstallation:
    def test_says_who_is_at_work(self, installation: Installation) -> None:
        def is_at_work() -> bool:
            found = installation.scrape()
            tasks = ("idempotency.deliver_due", "orders.reconcile_operations")
            series = "sarvex_task_last_success_timestamp_seconds"
            seen = [found.value(series, task=task) for task in tasks]
            seen.append(found.value("sarvex_beat_last_run_timestamp_seconds"))
            return all(time.time() - at < 60 for at in seen)

        eventually(is_at_work)
        assert installation.scrape().value("sarvex_redis_up") == 1

    def test_says_what_waits_and_for_how_long(
        self, installation: Installation, shop: Shop, stripe: SandboxControl
    ) -> None:
        queue = {"queue": "indeterminate_operations"}
        before = installation.scrape().value("sarvex_queue_length", **queue)

        shop.complete(shop.checkout(), new_key(), "pm_sandbox_wrong_amount")
        shop.let_time_pass(4000)

        def is_told() -> bool:
            found = installation.scrape()
            is_longer = found.value("sarvex_queue_length", **queue) == before + 1
            return is_longer and found.value("sarvex_queue_oldest_age_seconds", **queue) > 3600

        eventually(is_told)
        assert installation.scrape().value("sarvex_database_up") == 1


class TestAScraper:
    def test_needs_the_token(self, installation: Installation) -> None:
        refused = [
            requests.get(f"{installation.url}/metrics", headers=headers, timeout=PATIENCE)
            for headers in ({}, {"Authorization": "Bearer another"})
        ]
        assert [(one.status_code, one.json()["code"]) for one in refused] == [
            (401, "unauthenticated")
        ] * 2

    @pytest.mark.parametrize(("is_development", "status"), [(True, 200), (False, 401)])
    def test_needs_none_in_development_only(
        self,
        quiet: Shop,
        monkeypatch: pytest.MonkeyPatch,
        is_development: bool,
        status: int,
    ) -> None:
        monkeypatch.setattr(settings, "SARVEX_METRICS_TOKEN", "")
        monkeypatch.setattr(settings, "SARVEX_INSECURE_HTTP", is_development)

        assert quiet.call("GET", "/metrics").status == status


def web_workers(installation: Installation) -> list[psutil.Process]:
    """Return the processes that answer requests."""
    port = int(installation.url.rpartition(":")[2])
    return [
        child
        for process in psutil.process_iter()
        if f"{port}" in " ".join(_words(process)) and "granian" in " ".join(_words(process))
        for child in process.children()
    ]


def _words(process: psutil.Process) -> list[str]:
    try:
        return process.cmdline()
    except psutil.Error:
        return []


def is_up(installation: Installation) -> bool:
    """Whether requests are answered."""
    try:
        return requests.get(f"{installation.url}/healthz", timeout=2).ok
    except requests.RequestException:
        return False
