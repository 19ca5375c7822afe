"""A database that becomes read-only. test_database_outages.py covers the recovery."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, cast

import pytest
from django.contrib.auth.models import User
from django.db import OperationalError, connection, transaction
from django.test import Client
from psycopg_pool import ConnectionPool

from idempotency import request_log
from idempotency.models import OutboxEvent
from orders.api import authentication
from orders.handlers.stripe.handler import StripeHandler
from orders.sandbox.client import SandboxControl
from sarvex.database.base import DatabaseWrapper
from sarvex.metrics import installation
from tests.orders.api.problems import problem
from tests.support.shops.shop import BASKET, Reply, Shop, new_key
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

READ_ONLY = "SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY"


def pool_of_this_process() -> ConnectionPool[Any]:
    pool = cast("DatabaseWrapper", connection).pool
    assert isinstance(pool, ConnectionPool)
    return pool


def switch_over() -> None:
    """Make this process's open connections read-only. New ones can write."""
    connection.close()
    pool = pool_of_this_process()
    held = [pool.getconn() for _ in range(max(3, pool.get_stats()["pool_available"]))]
    for pooled in held:
        pooled.execute(READ_ONLY)
        pool.putconn(pooled)


@contextmanager
def read_only_database(name: str) -> Iterator[None]:
    """Make all connections read-only until the block ends."""
    with connection.cursor() as cursor:
        cursor.execute(f"ALTER DATABASE {name} SET default_transaction_read_only = on")
    connection.close()
    cast("DatabaseWrapper", connection).close_pool()
    try:
        yield
    finally:
        with transaction.atomic(), connection.cursor() as cursor:
            cursor.execute("SET TRANSACTION READ WRITE")
            cursor.execute(f"ALTER DATABASE {name} RESET default_transaction_read_only")
        connection.close()


@pytest.fixture(autouse=True)
def paused_writers() -> Iterator[None]:
    """Pause background writers, so that the test hits the read-only connections first."""
    with authentication._uses._writing, request_log._writer._writing:
        yield


class TestAfterASwitchover:
    def test_a_purchase_succeeds_immediately(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout = acme.checkout()
        switch_over()

        response = acme.complete(checkout, new_key())

        assert (response.status, response.replayed) == (200, False)
        assert stripe.summary(acme.account).charges == 1

    def test_a_charge_in_progress_gets_its_order(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        charge = StripeHandler.charge

        def charge_then_switch_over(*arguments: Any) -> Any:
            outcome = charge(*arguments)
            switch_over()
            return outcome

        monkeypatch.setattr(StripeHandler, "charge", charge_then_switch_over)

        assert acme.complete(acme.checkout(), new_key()).status == 200

    def test_is_ready_at_once(self, acme: Shop) -> None:
        switch_over()

        assert acme.get("/readyz").status == 200

    def test_a_long_task_continues_on_another_connection(self, acme: Shop) -> None:
        no_rows = OutboxEvent.objects.filter(id=0)
        with connection.cursor() as cursor:
            cursor.execute(READ_ONLY)

        with pytest.raises(OperationalError, match="read-only"):
            no_rows.update(attempts=0)
        assert no_rows.update(attempts=0) == 0


class TestAReadOnlyDatabase:
    def test_serves_reads_rejects_writes_and_loses_no_charge(
        self,
        acme: Shop,
        stripe: SandboxControl,
        database: str,
        monkeypatch: pytest.MonkeyPatch,
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        charge, responses = StripeHandler.charge, list[Reply]()
        opened = read_only_database(database)

        def charge_and_lose_the_database(*arguments: Any) -> Any:
            outcome = charge(*arguments)
            opened.__enter__()
            return outcome

        monkeypatch.setattr(StripeHandler, "charge", charge_and_lose_the_database)
        try:
            responses = [
                acme.complete(checkout, key),
                acme.get(f"/checkout/{checkout}", role="agent"),
                acme.call("POST", "/checkout", BASKET, role="merchant"),
                acme.get("/readyz"),
            ]
        finally:
            opened.__exit__(None, None, None)

        acme.let_time_pass(61)

        assert [response.status for response in responses] == [202, 200, 503, 503]
        assert acme.complete(checkout, key).status == 200
        assert stripe.summary(acme.account).charges == 1

    def test_a_purchase_is_rejected_and_succeeds_on_retry(
        self, acme: Shop, stripe: SandboxControl, database: str
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        with read_only_database(database):
            refused = acme.complete(checkout, key)
        response = acme.complete(checkout, key)

        problem(refused, "service_unavailable")
        assert "Retry-After" in refused.headers
        assert (response.status, response.replayed) == (200, False)
        assert stripe.summary(acme.account).charges == 1

    @pytest.mark.extended
    def test_readiness_and_metrics_report_the_outage(
        self, acme: Shop, database: str, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """The database counts as down even though the metrics queries succeed."""
        monkeypatch.setattr(installation, "_last_read", (-installation.CACHE_TTL, []))
        with read_only_database(database):
            ready, scraped = acme.get("/readyz"), acme.get("/metrics").content.decode()

        assert (ready.status, ready.json()["checks"]["database"]) == (503, "read-only")
        assert "\nsarvex_database_up 0.0\n" in scraped
        assert 'sarvex_queue_length{queue="outbox"}' in scraped

    def test_a_provider_event_is_accepted_on_redelivery(
        self, acme: Shop, stripe: SandboxControl, database: str
    ) -> None:
        acme.bought()
        event = stripe.events(acme.account)[0]
        with read_only_database(database):
            problem(acme.post_event(event), "service_unavailable")

        assert acme.post_event(event).status == 200

    @pytest.mark.parametrize("path", ["/orders/sign-in", "/admin/login/"])
    def test_sign_in_works_after_recovery(self, acme: Shop, database: str, path: str) -> None:
        username, password = new_key("person"), "a long password"
        User.objects.create_user(username, password=password, is_staff=True)
        client = Client(raise_request_exception=False)
        form = {"username": username, "password": password}
        with read_only_database(database):
            refused = client.post(path, form)
        signed_in = client.post(path, form)

        assert (refused.status_code, refused.headers["Retry-After"]) == (503, "2")
        assert b"The database is unavailable" in refused.content
        assert signed_in.status_code < 500

    def test_sessions_survive(self, acme: Shop, database: str) -> None:
        client = member_of(acme, "viewer").client
        client.raise_request_exception = False
        with read_only_database(database):
            assert client.get("/orders/").status_code == 503

        assert client.get("/orders/").status_code == 200
