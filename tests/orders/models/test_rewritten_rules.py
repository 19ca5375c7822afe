"""The checks and triggers that were rewritten for speed decide as those of release 0.5.0 do."""

from __future__ import annotations

from importlib import import_module
from itertools import product

import psycopg
import pytest
from django.apps import apps
from django.db import connection
from django.db.migrations.loader import MigrationLoader

from tests.audit.rules import rolled_back, sql
from tests.orders.models.rows import a_checkout, an_operation

pytestmark = pytest.mark.slow

MIGRATIONS = {
    key: import_module(".migrations.".join(key)).Migration
    for key in [
        ("audit", "0016_shorter_checks"),
        ("idempotency", "0014_shorter_checks"),
        ("orders", "0202_shorter_checks"),
    ]
}
CHECKS = [
    (app, operation.model_name, name)
    for (app, _), migration in MIGRATIONS.items()
    for operation in migration.operations
    for name in operation.conditions
]
[TRIGGERS] = import_module("orders.migrations.0203_cheaper_triggers").Migration.operations
SAMPLES = {
    "bigint": [-2, -1, 0, 1, 2, 3],
    "smallint": [0, 201, 202, 203, 499, 500, 501],
    "integer": [0, 1, 2],
    "timestamp with time zone": ["2001-01-01"],
    "interval": ["1 day"],
    "boolean": [True],
    "jsonb": ['{"other": 1}'],
    "bytea": ['{"other": 1}', '{"buyer": 1}'],
}


def samples(field):
    """Return values on both sides of each boundary as SQL, and NULL if the column allows it."""
    kind = field.db_type(connection)
    values = SAMPLES.get(kind) or [*dict(field.choices or ()), "x"]
    return [f"'{value}'::{kind}" for value in values] + [f"NULL::{kind}"] * field.null


@pytest.fixture(scope="module")
def released():
    return MigrationLoader(None).project_state(list(MIGRATIONS), at_end=False).models


@pytest.mark.parametrize(("app", "model_name", "name"), CHECKS)
def test_check_accepts_the_same_rows(released, app, model_name, name):
    model = apps.get_model(app, model_name)
    check = released[app, model_name].get_constraint_by_name(name)
    old = check.constraint_sql(model, connection.schema_editor()).partition(" CHECK ")[2]
    grid = ", ".join(
        f"unnest(ARRAY[{', '.join(samples(field))}]) AS {field.column}"
        for field in model._meta.concrete_fields
        if f'"{field.column}"' in old
    )
    with connection.cursor() as cursor:
        cursor.execute(
            "SELECT pg_get_expr(conbin, conrelid) FROM pg_constraint"
            " WHERE conname = %s AND convalidated",
            [name],
        )
        [(new,)] = cursor.fetchall()
        cursor.execute(f"SELECT DISTINCT {old} IS FALSE, ({new}) IS FALSE FROM {grid}")  # noqa: S608

        assert set(cursor.fetchall()) == {(True, True), (False, False)}


def error_of(statement):
    try:
        with rolled_back():
            connection.connection.execute(statement)
    except psycopg.IntegrityError as error:
        return error.diag.constraint_name, error.diag.message_primary
    return None


def decisions(rule, row, status, starts, changes):
    """Try many writes on a copy of the row, in a table that has only this trigger."""
    meta = row._meta
    statuses = [f"{status} = {value}" for value in samples(meta.get_field(status))]
    updates = [
        *(f"{field.column} = {value}" for field in meta.fields for value in samples(field)[-2:]),
        *statuses,
        *map(", ".join, product(statuses, changes)),
    ]
    writes = [f"UPDATE trial SET {update}" for update in updates]  # noqa: S608
    events = "UPDATE"
    if status == "status":
        writes += ["DELETE FROM trial", "INSERT INTO trial SELECT * FROM trial"]
        events += " OR INSERT OR DELETE"
    results = {}
    for case in product(statuses, starts, ("on", "off")):
        old_status, start, erasing = case
        with rolled_back():
            sql(f"CREATE TEMP TABLE trial AS SELECT * FROM {meta.db_table} WHERE id = '{row.pk}'")  # noqa: S608
            sql(f"UPDATE trial SET {old_status}, {start}")  # noqa: S608
            sql(f"CREATE TRIGGER t BEFORE {events} ON trial FOR EACH ROW EXECUTE FUNCTION {rule}()")
            sql(f"SET LOCAL sarvex.erasing = {erasing}")
            results |= {(case, write): error_of(write) for write in writes}
    return results


TRIGGER_CASES = {
    "checkouts_move_forward_only": (
        a_checkout,
        "status",
        ["pricing = NULL", """pricing = '{"agent": "a@guests"}'"""],
        ["amount_total = 1, version = 1"],
    ),
    "operations_move_forward_only": (
        an_operation,
        "status",
        ["""handler_request = '{"token": "t"}'"""],
        [
            f"handler_request = '{request}'"
            for request in (
                '{"browser": 1}',
                '{"token": "[erased]"}',
                '{"token": "t", "buyer": 1, "reason": 1, "return_url": 1}',
                '{"token": "t", "other": 1}',
            )
        ],
    ),
    "stored_answers_stand": (
        lambda: an_operation().record,
        "state",
        [f"answer_body = '{{}}', expires_at = '{year}-01-01'" for year in (2000, 2999)],
        ["""answer_body = '{"other": 1}'"""],
    ),
}


@pytest.mark.extended
@pytest.mark.parametrize("rule", TRIGGER_CASES)
def test_trigger_rejects_the_same_writes_with_the_same_errors(rule):
    factory, *cases = TRIGGER_CASES[rule]
    with rolled_back():
        row = factory()
        new = decisions(rule, row, *cases)
        for script in TRIGGERS.reverse_sql:
            connection.connection.execute(script)

        assert new.items() - decisions(rule, row, *cases).items() == set()
    assert any(new.values())
    assert not all(new.values())
