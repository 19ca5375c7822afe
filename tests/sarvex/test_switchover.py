"""A database that takes reads and no more writes. test_database_outages.py covers the recovery."""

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
from tests.people import member_of
from tests.shop import BASKET, Reply, Shop, new_key

pytestmark = pytest.mark.slow

READ_ONLY = "SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY"


def pool_of_this_process() -> ConnectionPool[Any]:
    """Return what keeps the connections."""
    pool = cast("DatabaseWrapper", connection).pool
    assert isinstance(pool, ConnectionPool)
    return pool


def switch_over() -> None:
    """Let every open connection of this process read only; new ones can write."""
    connection.close()
    pool = pool_of_this_process()
    held = [pool.getconn() for _ in range(max(3, pool.get_stats()["pool_available"]))]
    for one in held:
        one.execute(READ_ONLY)
        pool.putconn(one)


@contextmanager
def read_only_database(name: str) -> Iterator[None]:
    """Let no connection write, old or new, until the block ends."""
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
def nobody_notices_before() -> Iterator[None]:
    """Let the test's own request be the first that meets the read-only connections."""
    with authentication._uses._writing, request_log._writer._writing:
        yield


class TestAfterASwitchover:
    def test_a_purchase_is_made_at_once(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout = acme.checkout()
        switch_over()

        made = acme.complete(checkout, new_key())

        assert (made.status, made.replayed) == (200, False)
        assert stripe.summary(acme.account).charges == 1

    def test_a_charge_that_was_made_has_its_order(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        charge = StripeHandler.charge

        def charge_meanwhile(*given: Any) -> Any:
            outcome = charge(*given)
            switch_over()
            return outcome

        monkeypatch.setattr(StripeHandler, "charge", charge_meanwhile)

        assert acme.complete(acme.checkout(), new_key()).status == 200

    def test_is_ready_at_once(self, acme: Shop) -> None:
        switch_over()

        assert acme.get("/readyz").status == 200

    def test_a_long_task_goes_on_with_another_connection(self, acme: Shop) -> None:
        nothing = OutboxEvent.objects.filter(id=0)
        with connection.cursor() as cursor:
            cursor.execute(READ_ONLY)

        with pytest.raises(OperationalError, match="read-only"):
            nothing.update(attempts=0)
        assert nothing.update(attempts=0) == 0


class TestAReadOnlyDatabase:
    def test_is_read_and_refuses_the_rest_and_forgets_no_charge(
        self,
        acme: Shop,
        stripe: SandboxControl,
        database: str,
        monkeypatch: pytest.MonkeyPatch,
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        charge, replies = StripeHandler.charge, list[Reply]()
        opened = read_only_database(database)

        def charge_and_lose_the_database(*given: Any) -> Any:
            outcome = charge(*given)
            opened.__enter__()
            return outcome

        monkeypatch.setattr(StripeHandler, "charge", charge_and_lose_the_database)
        try:
            replies = [
                acme.complete(checkout, key),
                acme.get(f"/checkout/{checkout}", role="agent"),
                acme.call("POST", "/checkout", BASKET, role="merchant"),
                acme.get("/readyz"),
            ]
        finally:
            opened.__exit__(None, None, None)

        acme.let_time_pass(61)

        assert [reply.status for reply in replies] == [202, 200, 503, 503]
        assert acme.complete(checkout, key).status == 200
        assert stripe.summary(acme.account).charges == 1

    def test_a_purchase_is_refused_and_made_afterwards(
        self, acme: Shop, stripe: SandboxControl, database: str
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        with read_only_database(database):
            refused = acme.complete(checkout, key)
        made = acme.complete(checkout, key)

        problem(refused, "service_unavailable")
        assert "Retry-After" in refused.headers
        assert (made.status, made.replayed) == (200, False)
        assert stripe.summary(acme.account).charges == 1

    def test_readiness_and_metrics_tell_that_purchases_are_refused(
        self, acme: Shop, database: str, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """Though all that the metrics ask can be read."""
        monkeypatch.setattr(installation, "_last_read", (-installation.FRESH, []))
        with read_only_database(database):
            ready, scraped = acme.get("/readyz"), acme.get("/metrics").content.decode()

        assert (ready.status, ready.json()["checks"]["database"]) == (503, "read-only")
        assert "\nsarvex_database_up 0.0\n" in scraped
        assert 'sarvex_queue_length{queue="outbox"}' in scraped

    def test_a_providers_event_comes_again(
        self, acme: Shop, stripe: SandboxControl, database: str
    ) -> None:
        acme.bought()
        event = stripe.events(acme.account)[0]
        with read_only_database(database):
            problem(acme.hear(event), "service_unavailable")

        assert acme.hear(event).status == 200

    @pytest.mark.parametrize("door", ["/orders/sign-in", "/admin/login/"])
    def test_somebody_signs_in_afterwards(self, acme: Shop, database: str, door: str) -> None:
        username, password = new_key("person"), "a long password"
        User.objects.create_user(username, password=password, is_staff=True)
        client = Client(raise_request_exception=False)
        form = {"username": username, "password": password}
        with read_only_database(database):
            refused = client.post(door, form)
        signed_in = client.post(door, form)

        assert (refused.status_code, refused.headers["Retry-After"]) == (503, "2")
        assert b"The database is unavailable" in refused.content
        assert signed_in.status_code < 500

    def test_nobody_is_signed_out(self, acme: Shop, database: str) -> None:
        client = member_of(acme, "viewer").client
        client.raise_request_exception = False
        with read_only_database(database):
            assert client.get("/orders/").status_code == 503

        assert client.get("/orders/").status_code == 200
