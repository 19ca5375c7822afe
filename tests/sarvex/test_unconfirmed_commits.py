"""A commit whose wait for the synchronous standby is cancelled must not count as a success.

PostgreSQL reports one with only a warning, although a failover would lose it.
"""

from __future__ import annotations

import time
from contextlib import contextmanager
from unittest.mock import patch

import psycopg
import pytest
from django.db import OperationalError, connection, transaction

from idempotency import replay_cache
from sarvex.dev import postgres
from tests.support.database.own_postgres import connected_to, own_postgres
from tests.support.database.threads import Threads
from tests.support.runner.timeouts import eventually
from tests.support.shops.shop import BASKET, new_key, open_shop

pytestmark = pytest.mark.slow

WAITING = "FROM pg_stat_activity WHERE wait_event = 'SyncRep'"


@pytest.fixture(scope="module")
def url(alone, tmp_path_factory):
    """Run a primary whose standby never connects. By default, no session waits for it."""
    settings = {"synchronous_standby_names": "absent", "synchronous_commit": "local"}
    with (
        patch.dict(postgres.SETTINGS, settings),
        own_postgres(tmp_path_factory.mktemp("primary")) as server,
    ):
        yield server.url


@pytest.fixture(scope="module")
def admin(url):
    with psycopg.connect(url, autocommit=True) as admin:
        admin.execute("CREATE TABLE intents (id serial)")
        yield admin


@contextmanager
def waiting_for_standby(url):
    with connected_to(f"{url}?options=-csynchronous_commit%3Don"), Threads(1) as threads:
        yield threads


def interrupt_until_done(admin, result, function):
    def is_done():
        admin.execute(f"SELECT {function}(pid) {WAITING}")
        return result.done()

    eventually(is_done)


def autocommit():
    with connection.cursor() as cursor:
        cursor.execute("INSERT INTO intents DEFAULT VALUES")


def commit():
    with transaction.atomic():
        autocommit()


@pytest.mark.parametrize("write", [commit, autocommit])
@pytest.mark.parametrize("function", ["pg_cancel_backend", "pg_terminate_backend"])
def test_an_interrupted_wait_is_an_error(url, admin, write, function):
    with waiting_for_standby(url) as threads:
        result = threads.submit(write)
        interrupt_until_done(admin, result, function)

    assert isinstance(result.exception(), OperationalError)


@pytest.mark.full_proof
@pytest.mark.parametrize("write", [commit, autocommit])
def test_statement_timeout_does_not_end_the_wait(url, admin, write):
    def write_with_timeout():
        with connection.cursor() as cursor:
            cursor.execute("SET statement_timeout = '1s'")
        write()

    count = "SELECT count(*) FROM intents"
    before = admin.execute(count).fetchone()
    with waiting_for_standby(url) as threads:
        result = threads.submit(write_with_timeout)
        eventually(lambda: admin.execute(f"SELECT {WAITING}").fetchall())
        time.sleep(1.5)
        state = result.done(), admin.execute(count).fetchone()
        interrupt_until_done(admin, result, "pg_terminate_backend")

    assert state == (False, before)


def test_an_unconfirmed_purchase_is_not_sent(url, admin, stripe):
    with connected_to(url):
        shop = open_shop("acme")
        checkout = shop.checkout()

    with waiting_for_standby(url) as threads:
        result = threads.submit(shop.complete, checkout, new_key())
        interrupt_until_done(admin, result, "pg_cancel_backend")

    assert result.result().status in {202, 503}
    statuses = "SELECT status FROM orders_operation WHERE merchant_id = %s"
    assert admin.execute(statuses, [shop.id]).fetchall() == [("submitting",)]
    assert stripe.requests(account=shop.account, method="POST") == []


@pytest.mark.parametrize("kind", ["checkout", "purchase"])
def test_a_retry_waits_until_a_standby_has_its_response(url, admin, stripe, kind):
    def send():
        if kind == "purchase":
            return shop.complete(checkout, "key")
        return shop.call("POST", "/checkout", BASKET, role="merchant", key="key")

    # As after a cancelled wait, the response is visible on the primary and is not cached.
    with connected_to(url):
        shop = open_shop("acme")
        checkout = shop.checkout()
        first = send()
        replay_cache.evict_all()

    with waiting_for_standby(url) as threads:
        retry = threads.submit(send)
        interrupt_until_done(admin, retry, "pg_cancel_backend")

    assert retry.result().status in {202, 503}
    with connected_to(url):
        assert send().content == first.content
