"""Copy, read and compare databases without any version's models."""

from __future__ import annotations

import os
import re
import secrets
import subprocess
from contextlib import contextmanager
from functools import cache
from importlib import import_module

import psycopg
from psycopg.sql import SQL, Identifier

from sarvex.management.backups.programs import find_programs
from tests.support.database.databases import database_url_of, drop_database

NEW_LABELS = dict(import_module("orders.migrations.0180_permission_labels").LABELS.values())
# An upgrade replaces their unsafe defaults.
TIGHTENED = {
    "orders_apikey.requires_mandate",
    "orders_consent.limits_repeats",
    "orders_mandate.enforce",
    "orders_merchant.enforced_agents",
    "orders_merchant.order_payments",
    "orders_merchant.refuses_repeats",
    "orders_taxrate.applies_to_shipping",
}


def connect(database):
    return psycopg.connect(database_url_of(database), autocommit=True)


@contextmanager
def new_database(*, copy_of="template1"):
    name = f"sarvex_upgrade_{secrets.token_hex(4)}"
    with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as server:
        create = SQL("CREATE DATABASE {} TEMPLATE {}")
        server.execute(create.format(Identifier(name), Identifier(copy_of)))
    try:
        yield name
    finally:
        drop_database(name)


def read_tables(database):
    with connect(database) as connection:
        tables = connection.execute("SELECT tablename FROM pg_tables WHERE schemaname = 'public'")
        select = SQL("SELECT to_jsonb(t) FROM {} t")
        return {
            table: [row for (row,) in connection.execute(select.format(Identifier(table)))]
            for (table,) in tables.fetchall()
        }


def dump(database, *options):
    """Return a script that any connection can run. It has no trace of `set_clock`."""
    with connect(database) as connection:
        program = _pg_dump(connection.info.server_version // 10_000)
    command = [program, "--no-owner", "--exclude-schema=clocks", *options]
    script = subprocess.check_output([*command, database_url_of(database)], encoding="utf-8")
    # The preamble clears the search path, and the lines for psql have a random key.
    script = re.sub(r"(?m)^\\unrestrict .*", "", script[script.index("\n-- Name: ") :])
    return "SET check_function_bodies = false;" + re.sub(r"\bclocks\.(?=\w+\(\))", "", script)


@cache
def _pg_dump(server_version):
    return find_programs(server_version=server_version) / "pg_dump"


def read_schema(database, *options):
    """Return the lines of the schema, without the merchants' own sequences."""
    return dump(database, "--schema-only", "--exclude-table=order_serials_*", *options).splitlines()


def lost_values(before, after):
    """Return the tables and `table.column`s of database `before` that lost a value in `after`."""
    tables, lost = read_tables(after), set()
    for table, rows in read_tables(before).items():
        if len(tables.get(table, ())) < len(rows):
            lost.add(table)
            continue
        for stored in rows:
            row = {name: stored[name] for name in stored if f"{table}.{name}" not in TIGHTENED}
            row |= _migrated_values(table, row, tables)
            if not row.get("search"):  # not indexed yet
                row.pop("search", None)
            elif table == "orders_product":  # indexed again: it may gain terms, but lose none
                terms = {new["id"]: new["search"] for new in tables[table]}.get(row["id"], "")
                if set(row["search"].split()) <= set(terms.split()):
                    row["search"] = terms
            if table == "auth_permission":
                row["name"] = NEW_LABELS.get(row["name"], row["name"])
            if row.get("item_refunds"):  # an entry may gain keys, but lose none
                entries = {new["order_id"]: new["item_refunds"] for new in tables[table]}
                pairs = zip(row["item_refunds"], entries[row["order_id"]], strict=True)
                row["item_refunds"] = [new | old for old, new in pairs]
            if any(row.items() <= candidate.items() for candidate in tables[table]):
                continue
            changes = (
                [column for column, value in row.items() if candidate.get(column, ...) != value]
                for candidate in tables[table]
            )
            lost.update(f"{table}.{column}" for column in min(changes, key=len))
    return lost


def _migrated_values(table, row, tables):
    """Return the values that a migration has rightly replaced."""
    if table == "orders_storeorder" and row["due_at"] is None:  # a sync may have become due
        return {
            "due_at": {new["order_id"]: new["due_at"] for new in tables[table]}[row["order_id"]]
        }
    if table != "orders_merchant":
        return {}
    # The Stripe columns are empty if the credentials row has their values.
    return {
        f"stripe_{name}_sealed": ""
        for credential in tables["orders_providercredential"]
        if (credential["merchant_id"], credential["handler"]) == (row["id"], "stripe")
        for name in ("secret_key", "webhook_secret")
        if row[f"stripe_{name}_sealed"] == credential["sealed"].get(name)
    }


def set_clock(database, offset):
    """Run the database's clock this many seconds ahead, for new connections and column defaults."""
    with connect(database) as connection:
        connection.execute("CREATE SCHEMA IF NOT EXISTS clocks")
        for name in ("now", "statement_timestamp"):
            connection.execute(
                f"CREATE OR REPLACE FUNCTION clocks.{name}() RETURNS timestamptz LANGUAGE sql"
                f" STABLE AS $$ SELECT pg_catalog.{name}() + interval '{offset:f} s' $$"
            )
        path = SQL("ALTER DATABASE {} SET search_path = public, clocks, pg_catalog")
        connection.execute(path.format(Identifier(database)))


def alter_first_audit_entry(database, assignment):
    with connect(database) as connection:
        connection.execute(
            SQL(
                "ALTER TABLE {log} DISABLE TRIGGER USER;"
                " UPDATE {log} SET {assignment} WHERE id = (SELECT min(id) FROM {log});"
                " ALTER TABLE {log} ENABLE TRIGGER USER"
            ).format(log=Identifier("audit_mutationattempt"), assignment=SQL(assignment))
        )
