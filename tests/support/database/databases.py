"""Test databases, copied from a template that is rebuilt when the migrations change."""

from __future__ import annotations

import hashlib
import os
import secrets
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import timedelta
from typing import cast
from urllib.parse import unquote, urlsplit, urlunsplit

import psycopg
from django.db import connection as django_connection
from django.db.backends.postgresql.base import DatabaseWrapper
from psycopg import sql

from idempotency import timeline
from sarvex.dev.servers import CHECKOUT

TEMPLATE = "sarvex_template"
# The files that determine the schema: our migrations, and those that select third-party apps.
MIGRATED_BY = (
    "*/migrations/*.py",
    "*/migrations/_baseline/*.*",
    "requirements/base.txt",
    "sarvex/settings.py",
    "sarvex/config/database.py",
)


def database_url_of(name: str) -> str:
    """Return DATABASE_URL with another database's name."""
    return url_of(os.environ["DATABASE_URL"], name)


def url_of(server: str, name: str) -> str:
    """Return the URL of a database on the same server as another one."""
    return urlunsplit(urlsplit(server)._replace(path=f"/{name}"))


def copy_database(name: str, *, server: str = "") -> None:
    """Create a migrated database, replacing any with the same name.

    `server` is the URL of any database on the target server. It defaults to the test server.
    """
    server = server or os.environ["DATABASE_URL"]
    with psycopg.connect(server, autocommit=True) as connection:
        template = _template(connection, server)
        _drop(connection, name)
        connection.execute(
            sql.SQL("CREATE DATABASE {} TEMPLATE {}").format(
                sql.Identifier(name), sql.Identifier(template)
            )
        )


def prepare_template() -> None:
    server = os.environ["DATABASE_URL"]
    with psycopg.connect(server, autocommit=True) as connection:
        _template(connection, server)


def connect_cheaply(server: str) -> None:
    """Make connections and commits cheaper on a server that only tests use.

    Killed processes reconnect, and the default 4,096 password rounds are a fifth of their work.
    Commits need not survive a power cut: these tests kill the service, not the server.
    """
    password = unquote(urlsplit(server).password or "")
    with psycopg.connect(server, autocommit=True) as connection:
        connection.execute("SET scram_iterations = 1")
        statement = sql.SQL("ALTER ROLE CURRENT_USER PASSWORD {}")
        connection.execute(statement.format(sql.Literal(password)))
        connection.execute("ALTER ROLE CURRENT_USER SET synchronous_commit = off")


@contextmanager
def own_database(name: str) -> Iterator[str]:
    """Switch this process to a new migrated database for the block, and yield its URL."""
    copy_database(name)
    before = django_connection.settings_dict["NAME"]
    forget_database()
    _connect_to(name)
    try:
        yield database_url_of(name)
    finally:
        forget_database()
        _connect_to(str(before))
        drop_database(name)


@contextmanager
def settable_clock() -> Iterator[Callable[[timedelta], None]]:
    """Yield a function that offsets the database clock until the block ends.

    Sarvex reads `statement_timestamp()`, which this shadows through the search path.
    """
    name = sql.Identifier(str(django_connection.settings_dict["NAME"]))

    def set_skew(skew: timedelta) -> None:
        with psycopg.connect(url, autocommit=True) as connection:
            connection.execute(
                sql.SQL(
                    "CREATE OR REPLACE FUNCTION clocks.statement_timestamp() RETURNS timestamptz"
                    " LANGUAGE sql STABLE AS {}"
                ).format(
                    f"SELECT pg_catalog.statement_timestamp() + interval '{skew.total_seconds()} s'"
                )
            )

    url = database_url_of(str(django_connection.settings_dict["NAME"]))
    with psycopg.connect(url, autocommit=True) as connection:
        connection.execute("CREATE SCHEMA IF NOT EXISTS clocks")
        set_skew(timedelta(0))
        path = sql.SQL("ALTER DATABASE {} SET search_path = clocks, pg_catalog, public")
        connection.execute(path.format(name))
        _connect_to(str(django_connection.settings_dict["NAME"]))
        try:
            yield set_skew
        finally:
            connection.execute(sql.SQL("ALTER DATABASE {} RESET search_path").format(name))
            _connect_to(str(django_connection.settings_dict["NAME"]))


def switch_timeline() -> None:
    """Make the database report a new timeline, as after a failover or a restore.

    This shadows `pg_walfile_name()` through the search path.
    """
    name = str(django_connection.settings_dict["NAME"])
    timeline_id = secrets.token_hex(4)
    with psycopg.connect(database_url_of(name), autocommit=True) as connection:
        connection.execute("CREATE SCHEMA IF NOT EXISTS timelines")
        connection.execute(
            sql.SQL(
                "CREATE OR REPLACE FUNCTION timelines.pg_walfile_name(pg_lsn) RETURNS text"
                " LANGUAGE sql AS {}"
            ).format(f"SELECT '{timeline_id}'")
        )
        path = sql.SQL("ALTER DATABASE {} SET search_path = public, timelines, pg_catalog")
        connection.execute(path.format(sql.Identifier(name)))
    _connect_to(name)
    timeline.expire_cache()


def forget_database() -> None:
    """Flush buffered rows, and clear the caches that belong to the current database."""
    # This module loads before Django.
    from idempotency import request_log
    from orders.search import similar_names

    request_log._writer.flush()
    similar_names.write_names()
    similar_names._queue_name.cache_clear()
    similar_names._queue_word.cache_clear()
    timeline._cached = ("", 0.0)


def _connect_to(name: str) -> None:
    """Point all later connections of this process, in any thread, at another database."""
    django_connection.close()
    cast("DatabaseWrapper", django_connection).close_pool()
    django_connection.settings_dict["NAME"] = name


def wait_for_waiting(other: psycopg.Connection, count: int) -> None:
    """Wait until at least `count` sessions are blocked by other sessions."""
    waiting = (
        "SELECT count(*) >= %s FROM pg_stat_activity WHERE datname = current_database()"
        " AND cardinality(pg_blocking_pids(pid)) > 0"
    )
    while other.execute(waiting, [count]).fetchone() != (True,):
        other.execute("SELECT pg_stat_clear_snapshot()")


def drop_database(name: str) -> None:
    """Drop a database on the test server, terminating its sessions."""
    with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as connection:
        _drop(connection, name)


def _template(connection: psycopg.Connection, server: str) -> str:
    """Return the template's name, rebuilding it if the migrations have changed."""
    # The lock ends with the connection: processes that start at once wait for one migration.
    connection.execute("SELECT pg_advisory_lock(hashtext(%s))", [TEMPLATE])
    name = f"{TEMPLATE}_{_fingerprint()}"
    templates = connection.execute(
        "SELECT datname FROM pg_database WHERE starts_with(datname, %s)", [f"{TEMPLATE}_"]
    ).fetchall()
    if (name,) in templates:
        return name
    for (old,) in templates:
        _drop(connection, old)
    draft = f"{TEMPLATE}_draft"
    connection.execute(sql.SQL("CREATE DATABASE {}").format(sql.Identifier(draft)))
    result = subprocess.run(
        [sys.executable, "manage.py", "migrate", "--verbosity", "0"],
        cwd=CHECKOUT, env={**os.environ, "DATABASE_URL": url_of(server, draft)},
        capture_output=True, text=True, check=False,
    )  # fmt: skip
    assert result.returncode == 0, result.stderr
    statement = sql.SQL("ALTER DATABASE {} RENAME TO {}")
    connection.execute(statement.format(sql.Identifier(draft), sql.Identifier(name)))
    return name


def _drop(connection: psycopg.Connection, name: str) -> None:
    drop = sql.SQL("DROP DATABASE IF EXISTS {} WITH (FORCE)").format(sql.Identifier(name))
    while True:
        try:
            connection.execute(drop)
        except psycopg.errors.InsufficientPrivilege:
            # Only a superuser can terminate autovacuum, so wait for it to finish.
            connection.execute("SELECT pg_sleep(0.1)")
        else:
            return


def _fingerprint() -> str:
    digest = hashlib.sha256()
    for pattern in MIGRATED_BY:
        for path in sorted(CHECKOUT.glob(pattern)):
            digest.update(path.relative_to(CHECKOUT).as_posix().encode() + path.read_bytes())
    return digest.hexdigest()[:12]
