"""Check that a named constraint or trigger, and nothing else, rejects a violation.

A violation runs twice. With its rule in place, the error must name the rule. With only that rule
dropped, the same statements must pass. Everything is rolled back.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any, cast

import psycopg
from django.apps import apps
from django.db import IntegrityError, connection, transaction

_TRIGGERS = """
SELECT tgname FROM pg_trigger JOIN pg_class ON pg_class.oid = tgrelid
WHERE NOT tgisinternal AND relname = ANY(%s)
"""
_DROP_RULE = """
SELECT format('ALTER TABLE %%s DROP CONSTRAINT %%I', conrelid::regclass, conname)
FROM pg_constraint WHERE conname = %(rule)s
UNION ALL
SELECT format('DROP INDEX %%s', indexrelid::regclass)
FROM pg_index WHERE indisunique AND indexrelid::regclass::text = %(rule)s
 AND NOT EXISTS (SELECT 1 FROM pg_constraint WHERE conindid = indexrelid)
UNION ALL
SELECT format('DROP TRIGGER %%I ON %%s', tgname, tgrelid::regclass)
FROM pg_trigger WHERE tgname = %(rule)s
"""


@dataclass(frozen=True)
class Violation:
    """One way to break a rule; `label` finishes the sentence "this rule is broken by …"."""

    rule: str
    label: str
    violate: Callable[[], object]
    # The name in the error, if it differs from `rule`: two triggers can enforce one rule.
    reported_rule: str = ""

    def __str__(self) -> str:
        return f"{self.rule}: {self.label}"


@contextmanager
def rolled_back() -> Iterator[None]:
    """Run a block in a transaction that is rolled back."""
    with transaction.atomic():
        yield
        transaction.set_rollback(True)


def rejected_by(violate: Callable[[], object]) -> str:
    """Return the name of the violated rule, or "" if there is none. Always rolls back."""
    try:
        with rolled_back():
            violate()
    except IntegrityError as error:
        cause = cast("psycopg.Error", error.__cause__)
        return cause.diag.constraint_name or "nameless"
    return ""


def rejected_without(violation: Violation) -> str:
    """Like `rejected_by`, but with the violation's rule dropped."""

    def without_the_rule() -> None:
        drop_rule(violation.rule)
        violation.violate()

    return rejected_by(without_the_rule)


def drop_rule(rule: str) -> None:
    """Drop a constraint, a unique index or a trigger until the transaction is rolled back."""
    with connection.cursor() as cursor:
        cursor.execute(_DROP_RULE, {"rule": rule})
        [[statement]] = cursor.fetchall()
        cursor.execute(statement)


def rules_of(app: str) -> set[str]:
    """Return the names of an app's constraints and triggers."""
    models = list(apps.get_app_config(app).get_models())
    with connection.cursor() as cursor:
        cursor.execute(_TRIGGERS, [[model._meta.db_table for model in models]])
        triggers = {name for [name] in cursor.fetchall()}
    return triggers | {rule.name for model in models for rule in model._meta.constraints}


def sql(statement: str, *parameters: Any) -> int:
    """Execute raw SQL and return the number of affected rows."""
    with connection.cursor() as cursor:
        cursor.execute(statement, parameters)
        return cursor.rowcount


def rows_read(table: str) -> int:
    """Return how many rows of a table this transaction has read."""
    with connection.cursor() as cursor:
        cursor.execute(
            "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables WHERE relname = %s",
            [table],
        )
        [(count,)] = cursor.fetchall()
    return int(count)
