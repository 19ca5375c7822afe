"""The database that a backup is restored into."""

from __future__ import annotations

import psycopg
from django.core.management.base import CommandError
from django.db import connection

from sarvex.database.address import (
    Parameters,
    address_of,
    connect_to_server,
    create_database,
    one_line,
)

INIT = "`sarvex init --no-migrate --url URL --database ADMIN_URL` in this folder"
# Migrations and idle workers write to other tables, but never to these.
DATA_TABLES = ("orders_merchant", "auth_user", "audit_mutationattempt")
_DEFAULT_WRITERS = """
SELECT DISTINCT rolname::text
FROM pg_default_acl, aclexplode(defaclacl) JOIN pg_roles ON pg_roles.oid = grantee
WHERE pg_get_userbyid(defaclrole) = current_user AND rolname <> current_user
    AND defaclnamespace = (SELECT oid FROM pg_namespace WHERE nspname = current_schema())
    AND defaclobjtype = 'r' AND privilege_type = 'INSERT'
"""
_SERVICE_SESSIONS = """
SELECT count(*) FROM pg_stat_activity
WHERE datname = current_database() AND pid <> pg_backend_pid()
    AND (usename::text = ANY(%s::text[]) OR application_name = 'sarvex')
"""


def inspect_server(database: Parameters) -> tuple[int, bool]:
    """Return the server's major version, and whether the database exists."""
    try:
        session, exists = connect_to_server(database)
    except psycopg.OperationalError as error:
        raise CommandError(
            f"Cannot connect to {address_of(database)}. On a new server, first create the roles"
            f" with {INIT}. PostgreSQL reported: {one_line(error)}"
        ) from None
    with session:
        return session.info.server_version // 10_000, exists


def create(database: Parameters) -> None:
    try:
        session, _ = connect_to_server(database)
        with session:
            create_database(session, database["dbname"], owner=session.info.user)
    except psycopg.Error as error:
        raise CommandError(
            f"The database {database['dbname']} does not exist. Create it with {INIT}. This role"
            f" could not: {one_line(error)}"
        ) from None


def schema() -> str:
    """Return the schema to restore into. Raises `CommandError` if this role cannot."""
    with connection.cursor() as cursor:
        cursor.execute(
            "SELECT current_user::text, current_schema()::text,"
            " has_schema_privilege(current_schema(), 'CREATE')"
        )
        role, name, may_create = cursor.fetchone()
    if not may_create:
        raise CommandError(
            f"{role} cannot create tables in this database. Nothing was changed. Put the owner's"
            f" DATABASE_URL in .env.owner, or prepare a new database with {INIT}."
        )
    return str(name)


def default_writers() -> list[str]:
    """Return the roles that may write to every new table, as an earlier grant lets the app role."""
    with connection.cursor() as cursor:
        cursor.execute(_DEFAULT_WRITERS)
        return [role for (role,) in cursor.fetchall()]


def check_replaceable(*, replace: bool, app_roles: list[str]) -> None:
    """Raise `CommandError` if the database has data, and that is unexpected or in use."""
    if not _has_data():
        return
    if not replace:
        raise CommandError(
            "The database already has data. Nothing was changed. To delete that data and restore"
            " the backup, stop the services, save it with `sarvex backup`, and add --replace."
        )
    with connection.cursor() as cursor:
        cursor.execute(_SERVICE_SESSIONS, [app_roles])
        (sessions,) = cursor.fetchone()
    if sessions:
        raise CommandError(
            f"Sarvex is still connected to the database (sessions: {sessions}). Nothing was"
            " changed. Stop all its processes, and any pooler, first."
        )


def _has_data() -> bool:
    """Whether there is anything but a newly migrated, unused installation."""
    with connection.cursor() as cursor:
        cursor.execute("SELECT tablename::text FROM pg_tables WHERE schemaname = current_schema()")
        tables = {name for (name,) in cursor.fetchall()}
        ours = {*connection.introspection.django_table_names(), "django_migrations"}
        if tables and not tables.issuperset(DATA_TABLES):
            return True
        for table in (tables - ours) | tables.intersection(DATA_TABLES):
            cursor.execute(f"SELECT FROM {connection.ops.quote_name(table)} LIMIT 1")
            if cursor.rowcount:
                return True
    return False
