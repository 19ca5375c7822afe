"""`/metrics` aggregates counters across processes and reports the installation's state."""

from __future__ import annotations

import os
import signal
import time

import psutil
import pytest
import requests
from django.conf import settings

from orders.sandbox.client import SandboxControl
from tests.metrics.conftest import Installation
from tests.support.database.threads import at_once
from tests.support.runner.timeouts import TEST_TIMEOUT, eventually
from tests.support.shops.shop import Shop, new_key, open_shop
from tests.support.spending.mandates import new_mandate, purchase

REQUESTS = "sarvex_http_request_duration_seconds_count"
CALLS = "sarvex_provider_call_duration_seconds_count"
DENIALS = "sarvex_mandate_denials_total"
COMPLETE = "checkout/<checkout:checkout_id>/complete"


@pytest.fixture
def shop(installation: Installation, stripe: SandboxControl) -> Shop:
    return open_shop("acme").at(installation.url)


class TestProcesses:
    def test_aggregate_requests_by_idempotency_outcome(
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

    @pytest.mark.extended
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
            process.wait(TEST_TIMEOUT)
        eventually(lambda: is_up(installation))
        shop.bought()
        after = installation.scrape()

        bought = {"route": COMPLETE, "status": 200}
        assert after.value(REQUESTS, **bought) == before.value(REQUESTS, **bought) + 1
        assert after.value("sarvex_charges_succeeded_total") == after.value(
            "sarvex_orders_created_total"
        )
        assert after.value("sarvex_charges_succeeded_total") > 1

    @pytest.mark.extended
    def test_count_provider_calls_by_workers(self, installation: Installation, shop: Shop) -> None:
        before = installation.scrape().value(CALLS, verb="charge")

        shop.complete(shop.checkout(), new_key(), headers={"Prefer": "respond-async"})

        eventually(lambda: installation.scrape().value(CALLS, verb="charge") == before + 1)

    @pytest.mark.extended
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
            requests.request(
                f"BREW{number}", f"{installation.url}/pot/{number}", timeout=TEST_TIMEOUT
            )

        metrics = installation.scrape()

        assert metrics.value(REQUESTS, method="other", route="(none)", status=404) == 5
        assert "BREW" not in metrics.text
        assert "/pot" not in metrics.text


@pytest.mark.extended
class TestTheInstallation:
    def test_reports_the_last_runs_of_tasks_and_beat(self, installation: Installation) -> None:
        def has_run_recently() -> bool:
            metrics = installation.scrape()
            tasks = ("idempotency.deliver_due", "orders.reconcile_operations")
            series = "sarvex_task_last_success_timestamp_seconds"
            last_runs = [metrics.value(series, task=task) for task in tasks]
            last_runs.append(metrics.value("sarvex_beat_last_run_timestamp_seconds"))
            return all(time.time() - at < 60 for at in last_runs)

        eventually(has_run_recently)
        assert installation.scrape().value("sarvex_redis_up") == 1

    def test_reports_queue_length_and_age(
        self, installation: Installation, shop: Shop, stripe: SandboxControl
    ) -> None:
        queue = {"queue": "indeterminate_operations"}
        before = installation.scrape().value("sarvex_queue_length", **queue)

        shop.complete(shop.checkout(), new_key(), "pm_sandbox_wrong_amount")
        shop.let_time_pass(4000)

        def is_reported() -> bool:
            metrics = installation.scrape()
            is_longer = metrics.value("sarvex_queue_length", **queue) == before + 1
            return is_longer and metrics.value("sarvex_queue_oldest_age_seconds", **queue) > 3600

        eventually(is_reported)
        assert installation.scrape().value("sarvex_database_up") == 1


class TestAScraper:
    def test_needs_the_token(self, installation: Installation) -> None:
        responses = [
            requests.get(f"{installation.url}/metrics", headers=headers, timeout=TEST_TIMEOUT)
            for headers in ({}, {"Authorization": "Bearer another"})
        ]
        assert [(response.status_code, response.json()["code"]) for response in responses] == [
            (401, "unauthenticated")
        ] * 2

    @pytest.mark.parametrize(("is_development", "status"), [(True, 200), (False, 401)])
    def test_token_is_optional_only_in_development(
        self,
        shared_shop: Shop,
        monkeypatch: pytest.MonkeyPatch,
        is_development: bool,
        status: int,
    ) -> None:
        monkeypatch.setattr(settings, "SARVEX_METRICS_TOKEN", "")
        monkeypatch.setattr(settings, "SARVEX_INSECURE_HTTP", is_development)

        assert shared_shop.call("GET", "/metrics").status == status


def web_workers(installation: Installation) -> list[psutil.Process]:
    """Return the web server's worker processes."""
    port = int(installation.url.rpartition(":")[2])
    return [
        child
        for process in psutil.process_iter()
        if f"{port}" in " ".join(_command_line(process))
        and "granian" in " ".join(_command_line(process))
        for child in process.children()
    ]


def _command_line(process: psutil.Process) -> list[str]:
    try:
        return process.cmdline()
    except psutil.Error:
        return []


def is_up(installation: Installation) -> bool:
    try:
        return requests.get(f"{installation.url}/healthz", timeout=2).ok
    except requests.RequestException:
        return False
