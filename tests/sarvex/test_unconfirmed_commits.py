"""A commit whose wait for the synchronous standby is cancelled must not count as a success.

PostgreSQL reports one with only a warning, although a failover would lose it.
"""

from __future__ import annotations

import time
from unittest.mock import patch

import psycopg
import pytest
from django.db import OperationalError, connection, connections, transaction

from sarvex.dev import postgres, servers
from tests.patience import eventually
from tests.threads import Threads

ALIAS = "without_standby"
WAITING = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
INSERT = "INSERT INTO intents DEFAULT VALUES"


@pytest.fixture(scope="module")
def admin(tmp_path_factory):
    """Run a primary whose standby never connects. Only sessions under ALIAS wait for it."""
    home = tmp_path_factory.mktemp("primary")
    server_settings = {"synchronous_standby_names": "absent", "synchronous_commit": "local"}
    with patch.dict(postgres.SETTINGS, server_settings):
        url = servers.start(home, kept=False, redis=False).database_url
    try:
        with psycopg.connect(url, autocommit=True) as admin:
            admin.execute("CREATE TABLE intents (id serial)")
            admin.execute("ALTER ROLE CURRENT_USER SET synchronous_commit = on")
            info = admin.info
            database = connection.settings_dict | {
                "HOST": info.host,
                "PORT": info.port,
                "USER": info.user,
                "PASSWORD": info.password,
                "NAME": info.dbname,
            }
            with patch.dict(connections.settings, {ALIAS: database}):
                yield admin
                connections[ALIAS].close_pool()
                del connections[ALIAS]
    finally:
        servers.stop(home)


def execute(statement):
    with connections[ALIAS].cursor() as cursor:
        cursor.execute(statement)


def autocommit():
    execute(INSERT)


def commit():
    with transaction.atomic(using=ALIAS):
        execute(INSERT)


def start(threads, write):
    def write_and_close():
        try:
            write()
        finally:
            connections[ALIAS].close()

    return threads.submit(write_and_close)


@pytest.mark.parametrize("write", [commit, autocommit])
@pytest.mark.parametrize("interrupt", ["pg_cancel_backend", "pg_terminate_backend"])
def test_an_interrupted_wait_is_an_error(admin, write, interrupt):
    with Threads(1) as threads:
        result = start(threads, write)
        eventually(lambda: admin.execute(WAITING).fetchall())

        admin.execute(f"SELECT {interrupt}(pid) FROM ({WAITING}) AS waiting")  # noqa: S608

        assert isinstance(result.exception(), OperationalError)


@pytest.mark.full_proof
@pytest.mark.parametrize("write", [commit, autocommit])
def test_statement_timeout_does_not_end_the_wait(admin, write):
    def write_with_timeout():
        execute("SET statement_timeout = '1s'")
        write()

    count = "SELECT count(*) FROM intents"
    before = admin.execute(count).fetchone()
    with Threads(1) as threads:
        result = start(threads, write_with_timeout)
        eventually(lambda: admin.execute(WAITING).fetchall())

        time.sleep(1.3)

        seen = result.done(), admin.execute(count).fetchone()
        admin.execute(f"SELECT pg_terminate_backend(pid) FROM ({WAITING}) AS waiting")  # noqa: S608
    assert seen == (False, before)
