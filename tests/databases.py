"""Databases for tests: one is migrated for each state of the migrations, and copied from there."""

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
# What decides which tables there are: our migrations, and the packages that bring their own.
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
    """Make a migrated database of this name, in the place of any that has it.

    `server` is the URL of any database there; without it the tests' own server is meant.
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
    """Have connections and commits cost less, on a server that only tests use.

    Whatever is killed connects anew, and deriving the password in the usual 4,096 rounds is a fifth
    of its work. Commits need not survive a power cut: these tests kill the service, not the server.
    """
    password = unquote(urlsplit(server).password or "")
    with psycopg.connect(server, autocommit=True) as connection:
        connection.execute("SET scram_iterations = 1")
        changing = sql.SQL("ALTER ROLE CURRENT_USER PASSWORD {}")
        connection.execute(changing.format(sql.Literal(password)))
        connection.execute("ALTER ROLE CURRENT_USER SET synchronous_commit = off")


@contextmanager
def own_database(name: str) -> Iterator[str]:
    """Let this process work in a new migrated database until the block ends; yield its URL."""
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
    """Yield what sets this process's database clock wrong by so much, until the block ends.

    Everything here asks `statement_timestamp()`, and finds ours before PostgreSQL's own.
    """
    name = sql.Identifier(str(django_connection.settings_dict["NAME"]))

    def set_wrong(by: timedelta) -> None:
        with psycopg.connect(url, autocommit=True) as connection:
            connection.execute(
                sql.SQL(
                    "CREATE OR REPLACE FUNCTION clocks.statement_timestamp() RETURNS timestamptz"
                    " LANGUAGE sql STABLE AS {}"
                ).format(
                    f"SELECT pg_catalog.statement_timestamp() + interval '{by.total_seconds()} s'"
                )
            )

    url = database_url_of(str(django_connection.settings_dict["NAME"]))
    with psycopg.connect(url, autocommit=True) as connection:
        connection.execute("CREATE SCHEMA IF NOT EXISTS clocks")
        set_wrong(timedelta(0))
        path = sql.SQL("ALTER DATABASE {} SET search_path = clocks, pg_catalog, public")
        connection.execute(path.format(name))
        _connect_to(str(django_connection.settings_dict["NAME"]))
        try:
            yield set_wrong
        finally:
            connection.execute(sql.SQL("ALTER DATABASE {} RESET search_path").format(name))
            _connect_to(str(django_connection.settings_dict["NAME"]))


def take_over() -> None:
    """Have this process's database tell another timeline, as after a failover or a restore.

    Whoever asks finds a function of ours before PostgreSQL's own.
    """
    name = str(django_connection.settings_dict["NAME"])
    history = secrets.token_hex(4)
    with psycopg.connect(database_url_of(name), autocommit=True) as connection:
        connection.execute("CREATE SCHEMA IF NOT EXISTS timelines")
        connection.execute(
            sql.SQL(
                "CREATE OR REPLACE FUNCTION timelines.pg_walfile_name(pg_lsn) RETURNS text"
                " LANGUAGE sql AS {}"
            ).format(f"SELECT '{history}'")
        )
        path = sql.SQL("ALTER DATABASE {} SET search_path = public, timelines, pg_catalog")
        connection.execute(path.format(sql.Identifier(name)))
    _connect_to(name)
    timeline.forget()


def forget_database() -> None:
    """Write the buffered rows, and forget names and a timeline that the next database lacks."""
    # This module loads before Django.
    from idempotency import request_log
    from orders.search import similar_names

    request_log._writer.write_out()
    similar_names.write_names()
    similar_names._note_name.cache_clear()
    similar_names._note_word.cache_clear()
    timeline._cached = ("", 0.0)


def _connect_to(name: str) -> None:
    """Have every later connection of this process, in any thread, go to another database."""
    django_connection.close()
    cast("DatabaseWrapper", django_connection).close_pool()
    django_connection.settings_dict["NAME"] = name


def wait_for_waiting(other: psycopg.Connection, count: int) -> None:
    """Return when so many sessions of the database wait for others."""
    waiting = (
        "SELECT count(*) >= %s FROM pg_stat_activity WHERE datname = current_database()"
        " AND cardinality(pg_blocking_pids(pid)) > 0"
    )
    while other.execute(waiting, [count]).fetchone() != (True,):
        other.execute("SELECT pg_stat_clear_snapshot()")


def drop_database(name: str) -> None:
    """Remove a database of the tests' own server, with every session that is still in it."""
    with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as connection:
        _drop(connection, name)


def _template(connection: psycopg.Connection, server: str) -> str:
    """Return the database to copy; make it if the migrations have changed since the last one."""
    # The lock ends with the connection: processes that start at once wait for one migration.
    connection.execute("SELECT pg_advisory_lock(hashtext(%s))", [TEMPLATE])
    name = f"{TEMPLATE}_{_fingerprint()}"
    found = connection.execute(
        "SELECT datname FROM pg_database WHERE starts_with(datname, %s)", [f"{TEMPLATE}_"]
    ).fetchall()
    if (name,) in found:
        return name
    for (old,) in found:
        _drop(connection, old)
    draft = f"{TEMPLATE}_draft"
    connection.execute(sql.SQL("CREATE DATABASE {}").format(sql.Identifier(draft)))
    migrating = subprocess.run(
        [sys.executable, "manage.py", "migrate", "--verbosity", "0"],
        cwd=CHECKOUT, env={**os.environ, "DATABASE_URL": url_of(server, draft)},
        capture_output=True, text=True, check=False,
    )  # fmt: skip
    assert migrating.returncode == 0, migrating.stderr
    renaming = sql.SQL("ALTER DATABASE {} RENAME TO {}")
    connection.execute(renaming.format(sql.Identifier(draft), sql.Identifier(name)))
    return name


def _drop(connection: psycopg.Connection, name: str) -> None:
    drop = sql.SQL("DROP DATABASE IF EXISTS {} WITH (FORCE)").format(sql.Identifier(name))
    while True:
        try:
            connection.execute(drop)
        except psycopg.errors.InsufficientPrivilege:
            # Autovacuum is at work in it, which only a superuser may end. It takes a moment.
            connection.execute("SELECT pg_sleep(0.1)")
        else:
            return


def _fingerprint() -> str:
    digest = hashlib.sha256()
    for pattern in MIGRATED_BY:
        for path in sorted(CHECKOUT.glob(pattern)):
            digest.update(path.relative_to(CHECKOUT).as_posix().encode() + path.read_bytes())
    return digest.hexdigest()[:12]
