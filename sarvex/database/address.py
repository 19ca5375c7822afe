"""Connect to PostgreSQL without Django, by the same reading of a URL as its settings."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import psycopg
from psycopg import pq, sql

Parameters = dict[str, str]  # libpq's

MAINTENANCE_DATABASES = ("postgres", "template1")
_FIELDS = {"HOST": "host", "PORT": "port", "NAME": "dbname", "USER": "user", "PASSWORD": "password"}


def parameters_of(database: Mapping[str, Any]) -> Parameters:
    """Return the libpq parameters of an entry of DATABASES."""
    keywords = {option.keyword.decode() for option in pq.Conninfo.get_defaults()}
    options = {name: value for name, value in database["OPTIONS"].items() if name in keywords}
    fields = {name: database[key] for key, name in _FIELDS.items() if database.get(key)}
    return {name: str(value) for name, value in (options | fields).items()}


def address_of(parameters: Parameters) -> str:
    """Return `host:port/database`."""
    host = parameters.get("host", "localhost")
    return f"{host}:{parameters.get('port', '5432')}/{parameters.get('dbname', '')}"


def connect(parameters: Parameters) -> psycopg.Connection[Any]:
    return psycopg.connect(psycopg.conninfo.make_conninfo("", **parameters), autocommit=True)


def connect_to_server(parameters: Parameters) -> tuple[psycopg.Connection[Any], bool]:
    """Connect to the database or, if it does not exist, to a maintenance database.

    Also returns whether the database exists.

    Raises:
        psycopg.OperationalError
    """
    try:
        return connect(parameters), True
    except psycopg.OperationalError as error:
        failure = error
    if isinstance(failure, psycopg.errors.ConnectionTimeout):
        raise failure
    # A connection error has no SQLSTATE, so only the catalogue shows that the database is missing.
    for name in MAINTENANCE_DATABASES:
        try:
            session = connect(parameters | {"dbname": name})
        except psycopg.OperationalError:
            continue
        listed = "SELECT FROM pg_database WHERE datname = %s"
        if not session.execute(listed, [parameters.get("dbname", "")]).rowcount:
            return session, False
        session.close()
        break
    raise failure


def create_database(session: psycopg.Connection[Any], name: str, *, owner: str) -> None:
    statement = sql.SQL("CREATE DATABASE {} OWNER {} ENCODING 'UTF8' TEMPLATE template0")
    session.execute(statement.format(sql.Identifier(name), sql.Identifier(owner)))


def one_line(error: Exception) -> str:
    return " ".join(str(error).split())
