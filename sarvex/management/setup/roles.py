"""Create the database and its two roles. Each step is skipped if an earlier run completed it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import psycopg
from django.core.management.base import CommandError
from psycopg import sql

from sarvex.database.address import Parameters, connect, create_database, one_line

Session = psycopg.Connection[Any]

MIN_SERVER_VERSION = 15
_TABLE_OWNER = """
SELECT tableowner::text FROM pg_tables
WHERE schemaname = current_schema() AND tablename = 'audit_mutationattempt'
"""


def role_exists(admin: Session, role: str) -> bool:
    return bool(admin.execute("SELECT FROM pg_roles WHERE rolname = %s", [role]).rowcount)


def table_owner(admin: Session) -> str | None:
    """Return the owner of Sarvex's tables in the session's database, if it has any."""
    row = admin.execute(_TABLE_OWNER).fetchone()
    return row[0] if row else None


def check_server(admin: Session, *, database_exists: bool, creates_roles: bool) -> None:
    """Raise `CommandError` if the server, the database or the administrator is unsuitable."""
    version = admin.info.server_version // 10_000
    if version < MIN_SERVER_VERSION:
        raise CommandError(f"Sarvex needs PostgreSQL {MIN_SERVER_VERSION} or later, not {version}.")
    encoding = admin.info.parameter_status("server_encoding")
    if database_exists and encoding != "UTF8":
        raise CommandError(f"The database's encoding is {encoding}, but Sarvex needs UTF8.")
    if creates_roles and not _has(admin, "rolcreaterole"):
        raise CommandError(f"{admin.info.user} cannot create roles. Use a role with CREATEROLE.")
    if not database_exists and not _has(admin, "rolcreatedb"):
        raise CommandError(
            f"The database does not exist, and {admin.info.user} cannot create it. Create it first,"
            " or use a role with CREATEDB."
        )


def create_missing(
    admin: Session, *, owner: Parameters, app: Parameters, database_exists: bool
) -> Iterator[str]:
    """Create the roles and the database that do not exist yet, and yield a line for each."""
    # With CREATEDB, the owner can restore a backup after the database was dropped.
    attributes = "LOGIN CREATEDB" if _has(admin, "rolcreatedb") else "LOGIN"
    for role, options in ((owner, attributes), (app, "LOGIN")):
        if not role_exists(admin, role["user"]):
            _create_role(admin, role, options)
            yield f"Created the role {role['user']}."
    if database_exists:
        return
    if not _has(admin, "rolsuper") and admin.info.user != owner["user"]:
        # PostgreSQL gives a database only to a role that its creator can become. From version 16,
        # creating a role makes you a member, but without that right.
        admin.execute(sql.SQL("GRANT {} TO CURRENT_USER").format(sql.Identifier(owner["user"])))
    create_database(admin, owner["dbname"], owner=owner["user"])
    yield f"Created the database {owner['dbname']}."


def open_database(admin: Session, *, owner: str, app: str) -> None:
    """Let both roles into the session's database, which may belong to the administrator.

    PostgreSQL only warns about a grant that the administrator may not give. `check_owner` notices.
    """
    [(schema,)] = admin.execute("SELECT coalesce(current_schema(), 'public')").fetchall()
    statements = sql.SQL(
        "GRANT CONNECT, TEMPORARY ON DATABASE {database} TO {owner}, {app};"
        " GRANT USAGE ON SCHEMA {schema} TO {owner}, {app};"
        " GRANT CREATE ON SCHEMA {schema} TO {owner};"
        " REVOKE CREATE ON SCHEMA {schema} FROM PUBLIC"
    ).format(
        database=sql.Identifier(admin.info.dbname),
        schema=sql.Identifier(schema),
        owner=sql.Identifier(owner),
        app=sql.Identifier(app),
    )
    admin.execute(statements)


def connect_as_role(role: Parameters, *, file: str) -> Session:
    """Connect as one of the two roles, or raise `CommandError`."""
    try:
        return connect(role)
    except psycopg.OperationalError as error:
        raise CommandError(
            f"{role['user']} cannot connect with the DATABASE_URL of {file}. Its password was not"
            f" changed. Correct that URL or the server's pg_hba.conf: {one_line(error)}"
        ) from None


def check_owner(owner: Session) -> None:
    may_create = "SELECT has_schema_privilege(current_schema(), 'CREATE')"
    if owner.execute(may_create).fetchone() != (True,):
        raise CommandError(
            f"{owner.info.user} cannot create tables in {owner.info.dbname}. In --database, use the"
            " role that owns this database, or name a new database."
        )


def _has(admin: Session, attribute: str) -> bool:
    query = sql.SQL("SELECT rolsuper OR {} FROM pg_roles WHERE rolname = current_user")
    return admin.execute(query.format(sql.Identifier(attribute))).fetchone() == (True,)


def _create_role(admin: Session, role: Parameters, options: str) -> None:
    # Hashed here, because the server may log the statement.
    verifier = None
    if password := role.get("password"):
        user = role["user"].encode()
        verifier = admin.pgconn.encrypt_password(password.encode(), user, b"scram-sha-256").decode()
    statement = sql.SQL("CREATE ROLE {} {} PASSWORD {}")
    admin.execute(statement.format(sql.Identifier(role["user"]), sql.SQL(options), verifier))
