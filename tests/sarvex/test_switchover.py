"""A database that takes reads and no more writes, as after a switchover to another server."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, cast

import pytest
from django.contrib.auth.models import User
from django.db import OperationalError, connection, transaction
from django.test import Client
from psycopg_pool import ConnectionPool

from idempotency import arrivals
from idempotency.models import OutboxEvent
from orders.api import authentication
from orders.handlers.stripe.handler import StripeHandler
from orders.sandbox.client import SandboxControl
from sarvex.database.base import DatabaseWrapper
from sarvex.metrics import installation
from tests.orders.api.problems import problem
from tests.people import member_of
from tests.shop import BASKET, Reply, Shop, new_key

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


def leave_read_only_connections() -> None:
    """Close every connection that began while the database was read-only."""
    pool = pool_of_this_process()
    # All of them, also those that are still being made: one of these would be kept by a drain.
    held = [pool.getconn() for _ in range(pool.get_stats()["pool_size"])]
    for one in held:
        if one.execute("SHOW default_transaction_read_only").fetchone() == ("on",):
            one.close()
        pool.putconn(one)


@contextmanager
def read_only_database(name: str) -> Iterator[None]:
    """Let no connection write, old or new, until the block ends."""
    with connection.cursor() as cursor:
        cursor.execute(f"ALTER DATABASE {name} SET default_transaction_read_only = on")
    switch_over()
    try:
        yield
    finally:
        with connection.cursor() as cursor:
            cursor.execute("SET transaction_read_only = off")
        with transaction.atomic(), connection.cursor() as cursor:
            cursor.execute("SET TRANSACTION READ WRITE")
            cursor.execute(f"ALTER DATABASE {name} RESET default_transaction_read_only")
        connection.close()
        leave_read_only_connections()


@pytest.fixture(autouse=True)
def nobody_notices_before(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Let the test's own request be the first that meets the read-only connections."""
    monkeypatch.setattr(DatabaseWrapper, "_renewed_at", 0.0)
    with authentication._uses._writing, arrivals._writer._writing:
        yield


class TestAfterASwitchover:
    def test_a_purchase_is_refused_once_and_then_made(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        switch_over()

        refused = acme.complete(checkout, key)
        made = acme.complete(checkout, key)

        problem(refused, "service_unavailable")
        assert "Retry-After" in refused.headers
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

    def test_is_not_ready_until_it_has_other_connections(self, acme: Shop) -> None:
        switch_over()

        refused, ready = acme.get("/readyz"), acme.get("/readyz")

        assert (refused.status, refused.json()["checks"]["database"]) == (503, "read-only")
        assert ready.status == 200

    def test_metrics_tell_that_purchases_are_refused(
        self, acme: Shop, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """Though all that they ask can be read."""
        monkeypatch.setattr(installation, "_last_read", (-installation.FRESH, []))
        switch_over()

        scraped = acme.get("/metrics").content.decode()

        assert "\nsarvex_database_up 0.0\n" in scraped
        assert 'sarvex_queue_length{queue="outbox"}' in scraped

    def test_a_providers_event_comes_again(self, acme: Shop, stripe: SandboxControl) -> None:
        acme.bought()
        event = stripe.events(acme.account)[0]
        switch_over()

        problem(acme.hear(event), "service_unavailable")
        assert acme.hear(event).status == 200

    @pytest.mark.parametrize("door", ["/orders/sign-in", "/admin/login/"])
    def test_somebody_signs_in_at_the_second_try(self, acme: Shop, door: str) -> None:
        username, password = new_key("person"), "a long password"
        User.objects.create_user(username, password=password, is_staff=True)
        client = Client(raise_request_exception=False)
        form = {"username": username, "password": password}
        switch_over()

        refused, signed_in = client.post(door, form), client.post(door, form)

        assert (refused.status_code, refused.headers["Retry-After"]) == (503, "2")
        assert b"The database is unavailable" in refused.content
        assert signed_in.status_code < 500

    def test_nobody_is_signed_out(self, acme: Shop) -> None:
        client = member_of(acme, "viewer").client
        client.raise_request_exception = False
        switch_over()

        pages = client.get("/orders/"), client.get("/orders/")

        assert [page.status_code for page in pages] == [503, 200]

    def test_a_long_task_goes_on_with_another_connection(self, acme: Shop) -> None:
        nothing = OutboxEvent.objects.filter(id=0)
        switch_over()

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
