"""The app role's privileges: how the owner grants them, and how the role checks its own.

Triggers make the audit log append-only, but they yield to a table's owner, and to a role with
DELETE that sets the pruning cutoff. The app role must therefore be neither.
"""

from __future__ import annotations

from typing import Any

from django.db.backends.utils import CursorWrapper
from psycopg import Cursor, sql

AUDIT_TABLES = ("audit_link", "audit_mutationattempt", "audit_seal")
TABLE_PRIVILEGES = ("SELECT", "INSERT", "UPDATE", "DELETE")
AUDIT_PRIVILEGES = ("SELECT", "INSERT")
SEQUENCE_PRIVILEGES = ("USAGE", "SELECT")

# The tables and sequences of the current schema, except those of extensions.
_RELATIONS = """
SELECT c.oid, c.relname::text AS name, c.relkind = 'S' AS is_sequence, c.relowner AS owner
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE n.nspname = current_schema() AND c.relkind IN ('r', 'p', 'S') AND NOT EXISTS (
    SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e'
)
"""
_OWNED = f"SELECT name, is_sequence FROM ({_RELATIONS}) r WHERE pg_has_role(owner, 'USAGE')"  # noqa: S608
_HELD = f"""
SELECT name, is_sequence, CASE
    WHEN is_sequence THEN array(
        SELECT p FROM unnest(ARRAY['USAGE', 'SELECT', 'UPDATE']) p
        WHERE has_sequence_privilege(oid, p)
    ) ELSE array(
        SELECT p FROM unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE', 'TRUNCATE', 'TRIGGER']) p
        WHERE has_table_privilege(oid, p)
    ) END, NOT is_sequence AND has_any_column_privilege(oid, 'UPDATE')
FROM ({_RELATIONS}) r ORDER BY name
"""  # noqa: S608
_IS_OWNER = f"""
SELECT pg_has_role(datdba, 'MEMBER')
    OR EXISTS (SELECT FROM ({_RELATIONS}) r WHERE pg_has_role(owner, 'MEMBER'))
FROM pg_database WHERE datname = current_database()
"""  # noqa: S608
_ROLE = """
SELECT current_user::text,
    EXISTS (SELECT FROM pg_roles WHERE rolsuper AND pg_has_role(oid, 'MEMBER')),
    rolcreaterole,
    current_schema()::text,
    has_schema_privilege(current_schema(), 'CREATE')
FROM pg_roles WHERE rolname = current_user
"""


def grant(cursor: CursorWrapper | Cursor[Any], role: str) -> None:
    """Give `role` exactly the app role's privileges. The cursor's role must own the tables.

    The statements form one transaction, so a running service never sees a state in between.
    Tables and sequences that the cursor's role creates later are covered too.
    """
    cursor.execute("SELECT current_schema()")
    [(schema,)] = cursor.fetchall()
    cursor.execute(_OWNED)
    granted: dict[tuple[str, ...], list[sql.Identifier]] = {}
    for name, is_sequence in cursor.fetchall():
        granted.setdefault(_expected(name, is_sequence), []).append(sql.Identifier(schema, name))

    statements = [
        sql.SQL(
            "GRANT USAGE ON SCHEMA {schema} TO {role};"
            " REVOKE CREATE ON SCHEMA {schema} FROM {role}, PUBLIC;"
            " ALTER DEFAULT PRIVILEGES IN SCHEMA {schema} GRANT {tables} ON TABLES TO {role};"
            " ALTER DEFAULT PRIVILEGES IN SCHEMA {schema} GRANT {sequences} ON SEQUENCES TO {role}"
        ).format(
            schema=sql.Identifier(schema),
            role=sql.Identifier(role),
            tables=_keywords(TABLE_PRIVILEGES),
            sequences=_keywords(SEQUENCE_PRIVILEGES),
        )
    ]
    statements += [
        sql.SQL(
            "REVOKE ALL ON {names} FROM {role}, PUBLIC; GRANT {privileges} ON {names} TO {role}"
        ).format(
            names=sql.SQL(", ").join(names),
            privileges=_keywords(privileges),
            role=sql.Identifier(role),
        )
        for privileges, names in granted.items()
    ]
    cursor.execute(sql.SQL("; ").join(statements).as_string())


def is_owner(cursor: CursorWrapper | Cursor[Any]) -> bool:
    """Whether the cursor's role can act as the owner of the database or of any of its tables."""
    cursor.execute(_IS_OWNER)
    return cursor.fetchone() == (True,)


def problems(cursor: CursorWrapper | Cursor[Any]) -> list[str]:
    """Describe each way in which the cursor's role has more or less than the app role should."""
    cursor.execute(_ROLE)
    [(role, is_superuser, creates_roles, schema, creates)] = cursor.fetchall()
    if is_superuser:
        return [f"{role} is a superuser, so it can alter the audit log"]
    if schema is None:
        return [f"{role} lacks USAGE on the schema of Sarvex's tables"]
    if is_owner(cursor):
        return [f"{role} owns the database or its tables, so it can alter the audit log"]

    cursor.execute(_HELD)
    relations = cursor.fetchall()
    found = []
    if not any(name in AUDIT_TABLES for name, *_ in relations):
        found.append(f"the schema {schema} has no audit log, so its privileges cannot be checked")
    if creates_roles:
        found.append(f"{role} has CREATEROLE, which it must not have")
    if creates:
        found.append(f"{role} has CREATE on the schema {schema}, which it must not have")
    return found + _differences(role, relations)


def _differences(role: str, relations: list[tuple[Any, ...]]) -> list[str]:
    found = []
    missing: dict[str, list[str]] = {}
    excess: dict[str, list[str]] = {}
    for name, is_sequence, held, updates_a_column in relations:
        expected = _expected(name, is_sequence)
        if lacking := [privilege for privilege in expected if privilege not in held]:
            missing.setdefault(", ".join(lacking), []).append(name)
        usable = dict.fromkeys(["UPDATE", *held] if updates_a_column else held)
        if extra := [privilege for privilege in usable if privilege not in expected]:
            excess.setdefault(", ".join(extra), []).append(name)
    for privileges, names in excess.items():
        is_audit = any(name in AUDIT_TABLES for name in names)
        effect = "so it can alter the audit log" if is_audit else "which it must not have"
        found.append(f"{role} has {privileges} on {_list(names)}, {effect}")
    found += [f"{role} lacks {lacking} on {_list(names)}" for lacking, names in missing.items()]
    return found


def _expected(name: str, is_sequence: bool) -> tuple[str, ...]:
    if is_sequence:
        return SEQUENCE_PRIVILEGES
    return AUDIT_PRIVILEGES if name in AUDIT_TABLES else TABLE_PRIVILEGES


def _keywords(privileges: tuple[str, ...]) -> sql.SQL:
    return sql.SQL(", ".join(privileges))


def _list(names: list[str]) -> str:
    more = f" and {len(names) - 3} more" if len(names) > 3 else ""
    return ", ".join(names[:3]) + more
