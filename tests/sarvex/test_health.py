"""Health checks and errors when PostgreSQL or Redis is down, or the pool is exhausted."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from sys import executable

import pytest
import requests
from django.db import connection, transaction
from django.db.migrations.recorder import MigrationRecorder
from pytest_django.plugin import DjangoDbBlocker

from orders.models import CheckoutSession
from orders.sandbox.client import SandboxControl
from sarvex import health
from tests.orders.api.problems import PAY, problem
from tests.support.deployment.processes import LONG_DATABASE_WAITS, free_port, running, web_process
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import BASKET, Reply, Shop, new_key

pytestmark = pytest.mark.slow

SHORT_DATABASE_WAIT = {**LONG_DATABASE_WAITS, "WAITS_FOR_DATABASE": "0.5"}


def web_with(folder: Path, **env: str) -> tuple[list[str], str, dict[str, str]]:
    """Return the command, URL and environment of a small web server."""
    port = free_port()
    command = [str(Path(executable).parent / "granian"), "--interface", "wsgi", "--no-ws"]
    command += ["--port", str(port), "--blocking-threads", "8", "--runtime-mode", "st"]
    command.append("sarvex.wsgi:application")
    return command, f"http://127.0.0.1:{port}", env


@pytest.fixture(scope="module")
def without_database(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Run a web server whose database is unreachable."""
    folder = tmp_path_factory.mktemp("away")
    unreachable = f"postgres://sarvex:secret-word@127.0.0.1:{free_port()}/sarvex"
    command, url, env = web_with(folder, DATABASE_URL=unreachable, **SHORT_DATABASE_WAIT)
    with running(command, url=f"{url}/healthz", log=folder / "web.log", env=env):
        yield url


class TestWithoutADatabase:
    def test_process_is_alive_but_not_ready_and_returns_503(
        self, without_database: str, shared_shop: Shop
    ) -> None:
        shop = shared_shop.at(without_database)
        checkout = f"/checkout/cs_{'0' * 32}"

        with ThreadPoolExecutor(6) as pool:  # each waits for a connection
            ready = pool.submit(shop.call, "GET", "/readyz")
            futures = [
                pool.submit(
                    shop.call, "GET", f"/merchants/{shared_shop.id}/orders", role="merchant"
                ),
                pool.submit(shop.call, "POST", "/checkout", BASKET, role="merchant"),
                pool.submit(shop.call, "POST", f"{checkout}/complete", PAY, key=new_key()),
                pool.submit(shop.call, "POST", f"/handlers/stripe/{shared_shop.id}/events", {}),
            ]
            alive = requests.get(f"{without_database}/healthz", timeout=TEST_TIMEOUT)
            anonymous = requests.post(f"{without_database}/checkout", timeout=TEST_TIMEOUT)

        assert (alive.status_code, alive.json()) == (200, {"status": "ok"})
        assert ready.result().status == 503
        assert ready.result().json()["checks"]["database"] == "down"
        assert "Retry-After" in ready.result().headers
        for future in futures:
            problem(future.result(), "service_unavailable")
            assert b"secret-word" not in future.result().content
        assert anonymous.status_code == 401

    @pytest.mark.extended
    def test_metrics_report_the_outage(self, without_database: str) -> None:
        scraped = requests.get(f"{without_database}/metrics", timeout=TEST_TIMEOUT)

        assert scraped.status_code == 200
        assert "\nsarvex_database_up 0.0\n" in scraped.text


class TestHealth:
    def test_does_not_query_the_database(
        self, shared_shop: Shop, django_db_blocker: DjangoDbBlocker
    ) -> None:
        with django_db_blocker.block():  # any query fails
            alive = shared_shop.call("GET", "/healthz")
            ready = shared_shop.call("GET", "/readyz")

        assert (alive.status, ready.status) == (200, 500)


class TestReadiness:
    def test_lists_its_checks(self, shared_shop: Shop) -> None:
        response = shared_shop.call("GET", "/readyz")

        assert response.status == 200
        assert response.json() == {
            "status": "ready",
            "checks": {"database": "ok", "redis": "ok", "keys": "ok"},
        }

    @pytest.mark.extended
    def test_does_not_need_redis(
        self,
        database: str,
        stripe_url: str,
        stripe: SandboxControl,
        acme: Shop,
        tmp_path: Path,
    ) -> None:
        dead = f"redis://127.0.0.1:{free_port()}/0"
        with web_process(
            tmp_path, database=database, stripe=stripe_url, workers=1, REDIS_URL=dead
        ) as url:
            shop, key = acme.at(url), new_key()
            ready = shop.call("GET", "/readyz")
            checkout = shop.checkout()
            paid, again = shop.complete(checkout, key), shop.complete(checkout, key)

        assert ready.status == 200
        assert ready.json()["checks"] == {"database": "ok", "redis": "down", "keys": "ok"}
        assert (paid.status, again.replayed) == (200, True)
        assert stripe.summary(acme.account).charges == 1

    def test_fails_while_migrations_are_missing(
        self, shared_shop: Shop, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(health, "_migrated", False)
        recorder = MigrationRecorder(connection)
        recorder.record_unapplied("sessions", "0001_initial")
        try:
            response = shared_shop.call("GET", "/readyz")
        finally:
            recorder.record_applied("sessions", "0001_initial")

        assert response.status == 503
        assert response.json()["checks"]["database"] == "migrations are missing"


class TestExhaustedPool:
    def test_returns_a_503_that_is_not_stored_under_the_key(
        self,
        database: str,
        stripe_url: str,
        stripe: SandboxControl,
        acme: Shop,
        tmp_path: Path,
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        with web_process(
            tmp_path,
            database=database,
            stripe=stripe_url,
            workers=1,
            SARVEX_DB_CONNECTIONS="1",
            **SHORT_DATABASE_WAIT,
        ) as url:
            shop = acme.at(url)
            # Cache the API key.
            retry_while_busy(lambda: shop.call("GET", f"/checkout/{checkout}", role="agent"))
            with transaction.atomic(), ThreadPoolExecutor(6) as pool:
                # The request that gets the only connection holds it while waiting for this lock.
                CheckoutSession.objects.select_for_update().get(id=checkout)
                responses = list(pool.map(lambda _: shop.complete(checkout, key), range(6)))
                alive = shop.call("GET", "/healthz")
            connection.close()
            paid = retry_while_busy(lambda: shop.complete(checkout, key))
            again = retry_while_busy(lambda: shop.complete(checkout, key))

        for response in responses:
            problem(response, "service_unavailable")
            assert response.headers["Idempotency-Key"] == key
        assert alive.status == 200
        assert (paid.status, paid.replayed, again.replayed) == (200, False, True)
        assert stripe.summary(acme.account).charges == 1

    @pytest.mark.extended
    def test_serves_many_requests_with_one_connection(
        self, database: str, stripe_url: str, stripe: SandboxControl, acme: Shop, tmp_path: Path
    ) -> None:
        with web_process(
            tmp_path,
            database=database,
            stripe=stripe_url,
            workers=1,
            SARVEX_DB_CONNECTIONS="1",
            **LONG_DATABASE_WAITS,
        ) as url:
            shop = acme.at(url)
            checkouts = [acme.checkout() for _ in range(16)]
            gate = new_key("gate")
            stripe.gate(gate, account=acme.account)
            with ThreadPoolExecutor(16) as pool:
                paying = [pool.submit(shop.complete, checkout, new_key()) for checkout in checkouts]
                # All requests reach the provider together, so none is holding the connection.
                waiting = stripe.waiting_at(gate, at_least=16)
                stripe.open_gate(gate)
                statuses = [payment.result().status for payment in paying]

        assert waiting == 16
        assert statuses == [200] * 16


def retry_while_busy(send: Callable[[], Reply]) -> Reply:
    """Retry until the connection is free. A request releases it just after responding."""
    for _ in range(100):
        response = send()
        if response.status != 503:
            return response
    raise AssertionError("the connection was never released")
