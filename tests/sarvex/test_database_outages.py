"""A PostgreSQL server that freezes or turns read-only, reached directly and through PgBouncer."""

from __future__ import annotations

import time
from contextlib import contextmanager, nullcontext
from datetime import timedelta
from functools import partial
from threading import Event

import psycopg
import pytest
from django.db import OperationalError, connection, transaction
from django.test import override_settings

from idempotency import request_log
from idempotency.guarded import NeedsLocks, write_guarded
from idempotency.models import OutboxEvent
from orders.api import authentication
from orders.handlers.stripe.handler import StripeHandler
from orders.webhooks.send import Sender
from sarvex import health
from sarvex.database import connection as connections
from sarvex.database import deadlines
from sarvex.database import pool as pools
from sarvex.database.deadlines import Deadline
from sarvex.metrics import installation
from tests.orders.api.problems import problem
from tests.protocols.acp import Acp
from tests.protocols.buyers import PENDING, McpBuyer
from tests.protocols.ucp import Ucp
from tests.support.database.own_postgres import connected_to, own_postgres
from tests.support.database.pgbouncer import pgbouncer
from tests.support.database.threads import Threads, at_once
from tests.support.runner.timeouts import TEST_TIMEOUT, eventually
from tests.support.shops.shop import BASKET, new_key
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

WRITE_NOTHING = "UPDATE idempotency_outboxevent SET id = id WHERE false"


@pytest.fixture(scope="module")
def own_server(alone, tmp_path_factory):
    with own_postgres(tmp_path_factory.mktemp("postgres")) as server:
        yield server


@pytest.fixture(params=["direct", pytest.param("pgbouncer", marks=pytest.mark.system)])
def server(request, own_server, tmp_path):
    """Connect this process to the server. List it before fixtures that write."""
    pooler = request.param == "pgbouncer"
    with (
        pgbouncer(own_server.url, tmp_path) if pooler else nullcontext(own_server.url) as url,
        connected_to(url, pooler=pooler),
    ):
        # Background writers would use up the stale connections that a test needs.
        with authentication._uses._writing, request_log._writer._writing:
            yield own_server
            own_server.thaw()
        request_log._writer.flush()


direct_only = pytest.mark.parametrize("server", ["direct"], indirect=True)


@contextmanager
def only_the_deadline_ends_waits():
    """Make every other limit outlast the test, so that no test needs to measure time."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(connections, "GRACE", 2 * TEST_TIMEOUT)
        patch.setattr(connections, "PING_TIMEOUT", 2 * TEST_TIMEOUT)
        patch.setattr(connection.pool, "timeout", 2 * TEST_TIMEOUT)
        yield


def expire_soon():
    """Shorten the current request's deadline, now that its healthy part is over."""
    deadline = deadlines._current.get()
    deadline.ends_at, deadline.late_wait = time.monotonic() + 0.2, 0.1


def call_with_timeout(*calls):
    """Make the calls at once, and fail instead of hanging with them."""
    threads = Threads(len(calls))
    try:
        return [future.result(TEST_TIMEOUT) for future in [threads.submit(call) for call in calls]]
    finally:
        threads.shutdown(wait=False)


def open_sessions(count=3):
    """Leave idle sessions in our pool and in PgBouncer's."""
    connection.close()
    connection.pool.open()
    held = [connection.pool.getconn() for _ in range(count)]
    for session in held:
        session.execute("BEGIN")
    for session in held:
        session.execute("ROLLBACK")
        connection.pool.putconn(session)


def write_nothing():
    return OutboxEvent.objects.filter(id=0).update(attempts=0)


class TestFrozenDatabase:
    def test_every_kind_of_request_gets_a_response(self, server, acme, stripe):
        checkout, key = acme.checkout(), new_key()
        pages = member_of(acme, "viewer").client
        pages.raise_request_exception = False
        ucp = Ucp.of(acme)
        authentication.clear_cache()
        open_sessions()

        server.freeze()
        with (
            only_the_deadline_ends_waits(),
            override_settings(SARVEX_DB_DEADLINE=timedelta(seconds=0.5)),
        ):
            [page] = call_with_timeout(partial(pages.get, "/orders/"))
            *responses, mcp = call_with_timeout(
                partial(acme.complete, checkout, key),
                partial(acme.get, "{m}/orders"),
                partial(acme.call, "POST", "/checkout", BASKET, role="merchant"),
                partial(ucp.complete, checkout),
                partial(Acp(acme).complete, checkout),
                partial(McpBuyer(acme).complete, checkout, key, "pm_card_visa"),
            )
        server.thaw()

        assert [page.status_code, *(response.status for response in responses)] == [503] * 6
        assert mcp.meaning == PENDING
        assert acme.complete(checkout, key).status == 200
        assert stripe.summary(acme.account).charges == len(acme.orders()) == 1

    @pytest.mark.sample("pgbouncer")
    def test_readiness_and_metrics_have_their_own_deadlines(self, server, acme, monkeypatch):
        assert (health.DEADLINE, installation.DEADLINE) == (5, 10)
        monkeypatch.setattr(installation, "_last_read", (-installation.CACHE_TTL, []))
        open_sessions()

        server.freeze()
        with only_the_deadline_ends_waits(), monkeypatch.context() as patch:
            patch.setattr(health, "DEADLINE", 0.3)
            patch.setattr(installation, "DEADLINE", 0.3)
            ready, *scrapes = call_with_timeout(
                partial(acme.get, "/readyz"), *[partial(acme.get, "/metrics")] * 2
            )
        server.thaw()

        assert (ready.status, ready.json()["checks"]["database"]) == (503, "down")
        assert all(b"\nsarvex_database_up 0.0\n" in scrape.content for scrape in scrapes)
        eventually(lambda: acme.get("/readyz").status == 200)

    @pytest.mark.sample(
        "pgbouncer-accept's commit-503-0",
        "pgbouncer-accept's statement-503-0",
        "pgbouncer-charge-202-1",
        "pgbouncer-settle's commit-202-1",
        "pgbouncer-settle's statement-202-1",
    )
    @pytest.mark.parametrize(
        ("moment", "status", "charges"),
        [
            ("accept's statement", 503, 0),
            ("accept's commit", 503, 0),
            ("charge", 202, 1),
            ("settle's statement", 202, 1),
            ("settle's commit", 202, 1),
        ],
    )
    def test_a_purchase_reports_an_unknown_outcome_and_charges_once(
        self, server, acme, stripe, monkeypatch, moment, status, charges
    ):
        checkout, key = acme.checkout(), new_key()
        charge, commit = StripeHandler.charge, connections.Connection.commit
        charged, frozen = Event(), Event()

        def freeze_at(this_moment):
            if this_moment == moment and not frozen.is_set():
                frozen.set()
                server.freeze()
                expire_soon()

        def charge_and_freeze(*arguments):
            outcome = charge(*arguments)
            charged.set()
            freeze_at("charge")
            return outcome

        def freeze_and_write(*arguments, **options):
            if moment.endswith("commit"):
                raise NeedsLocks
            connection.ensure_connection()
            freeze_at("settle's statement" if charged.is_set() else "accept's statement")
            write_guarded(*arguments, **options)

        def retry_later():
            """The abandoned write may commit at any moment after the thaw."""
            acme.let_time_pass(61)
            retried = acme.complete(checkout, key).status
            assert retried in (200, 202, 409)
            return retried == 200

        def freeze_and_commit(session):
            if deadlines._current.get():  # not a background writer
                freeze_at("settle's commit" if charged.is_set() else "accept's commit")
            commit(session)

        with only_the_deadline_ends_waits(), monkeypatch.context() as patch:
            patch.setattr(StripeHandler, "charge", charge_and_freeze)
            patch.setattr(connections.Connection, "commit", freeze_and_commit)
            patch.setattr("orders.payments.accept.write_guarded", freeze_and_write)
            patch.setattr("orders.payments.settle.write_guarded", freeze_and_write)
            [response] = call_with_timeout(partial(acme.complete, checkout, key))
        server.thaw()

        assert (response.status, stripe.summary(acme.account).charges) == (status, charges)
        if status == 503:
            assert "not known" in problem(response, "service_unavailable")["detail"]
        eventually(retry_later)
        assert stripe.summary(acme.account).charges == len(acme.orders()) == 1

    @direct_only
    def test_an_unacknowledged_write_is_not_repeated_and_may_commit(self, server, acme):
        with connection.cursor() as cursor:
            cursor.execute("CREATE TABLE writes (id int)")

        server.freeze()
        with (
            pytest.raises(OperationalError, match="no response"),
            Deadline(0.2),
            connection.wrap_database_errors,
            connection.raw_cursor() as cursor,
        ):
            cursor.execute("INSERT INTO writes VALUES ($1)", [1])
        server.thaw()

        with connection.cursor() as cursor:
            eventually(lambda: cursor.execute("SELECT * FROM writes").fetchall() == [(1,)])

    @pytest.mark.sample("pgbouncer")
    def test_the_webhook_sender_gives_up_and_resumes(self, server, monkeypatch):
        stop, rounds = Event(), []

        def each_round():
            if not rounds:
                # Outside a transaction, PgBouncer may read the setting back from another session.
                with transaction.atomic(), connection.cursor() as cursor:
                    cursor.execute("SET statement_timeout = '1s'")
                server.freeze()
                monkeypatch.setattr(connections, "GRACE", -0.8)
            elif len(rounds) == 1:  # the first round has timed out
                monkeypatch.undo()
                server.thaw()
            else:
                write_nothing()
                stop.set()
            rounds.append(None)

        call_with_timeout(partial(Sender().run, stop, each_round=each_round))

    @pytest.mark.extended
    @direct_only
    def test_an_idle_connection_to_a_frozen_session_is_replaced(self, server, monkeypatch):
        """As after a failover: the old primary stays frozen, and new connections work."""
        open_sessions()
        monkeypatch.setattr(pools, "PING_AFTER", 0)
        monkeypatch.setattr(connections, "PING_TIMEOUT", 0.5)
        monkeypatch.setattr(connections, "GRACE", 2 * TEST_TIMEOUT)
        server.freeze_sessions([session.info.backend_pid for session in connection.pool._pool])

        assert call_with_timeout(write_nothing) == [0]

    @direct_only
    def test_few_threads_wait_once_the_pool_has_stalled(self, server, settings):
        settings.SARVEX_WEB_THREADS = 4
        with connected_to(server.url), Threads(1) as threads:
            server.freeze()
            with pytest.raises(OperationalError, match="couldn't get"), Deadline(0.1):
                write_nothing()
            waiting = threads.submit(write_nothing)
            eventually(lambda: connection.pool.get_stats()["requests_queued"] == 2)

            try:
                with pytest.raises(OperationalError, match="too many threads"):
                    write_nothing()
            finally:
                server.thaw()
            assert waiting.result() == 0


def by_database_setting(server):
    """Sessions keep this setting for as long as they live."""
    server.as_superuser(
        "ALTER DATABASE sarvex SET default_transaction_read_only = on",
        "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE datname = 'sarvex'",
    )
    return ["ALTER DATABASE sarvex RESET default_transaction_read_only"]


def by_server_setting(server):
    reload = "SELECT pg_reload_conf()"
    server.as_superuser("ALTER SYSTEM SET default_transaction_read_only = on", reload)
    return ["ALTER SYSTEM RESET default_transaction_read_only", reload]


def by_standby(server):
    server.restart_as_standby()
    return ["SELECT pg_promote()"]


def accepts_writes(server):
    """Whether a new connection can write, as `/readyz` in another process would report."""
    with psycopg.connect(server.url) as session:
        return session.execute("SHOW transaction_read_only").fetchone() == ("off",)


def in_transaction():
    with transaction.atomic():
        return write_nothing()


def with_raw_cursor():
    with connection.wrap_database_errors, connection.raw_cursor() as cursor:
        return cursor.execute(WRITE_NOTHING).rowcount


class TestWritableAgain:
    @contextmanager
    def read_only(self, server, make_read_only):
        """Fill the pools with read-only sessions, and leave them idle afterwards."""
        connection.close()
        undo = make_read_only(server)
        try:
            eventually(lambda: not accepts_writes(server))
            yield
            open_sessions()
        finally:
            server.as_superuser(*undo)
            eventually(lambda: accepts_writes(server))

    @pytest.mark.parametrize("make_read_only", [by_database_setting, by_server_setting, by_standby])
    def test_no_request_is_refused(self, server, acme, stripe, make_read_only):
        checkouts = [acme.checkout() for _ in range(4)]
        with self.read_only(server, make_read_only):
            eventually(lambda: acme.get("/readyz").json()["checks"]["database"] == "read-only")
            assert acme.get("{m}/orders").status == 200

        purchases = at_once(
            *(partial(acme.complete, checkout, new_key()) for checkout in checkouts)
        )

        assert [purchase.status for purchase in purchases] == [200] * 4
        assert stripe.summary(acme.account).charges == 4

    @pytest.mark.parametrize("write", [write_nothing, in_transaction, with_raw_cursor])
    def test_no_write_of_a_worker_fails(self, server, write):
        with self.read_only(server, by_database_setting):
            pass

        assert at_once(*[write] * 4) == [0] * 4
