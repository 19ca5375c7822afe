"""The baseline migrations and the migrations that they replace give the same database."""

from __future__ import annotations

from difflib import unified_diff

import pytest
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.writer import MigrationWriter

from tests.support.database.database_roles import documented_roles
from tests.upgrades.stored_data import connect, new_database, read_schema, read_tables

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

APPS = ("audit", "idempotency", "orders")


@pytest.fixture(scope="session")
def grant():
    with documented_roles() as roles:
        yield f"--grant-to={roles.app}"


@pytest.fixture(scope="session")
def baseline(current_version, grant):
    with new_database() as database:
        assert current_version.migrate(database, grant, quick=False).count("_squashed_") == 3
        yield database


@pytest.fixture(scope="session")
def stepwise(current_version, grant):
    """Continue a release's interrupted first run, which rules out the baselines."""
    with new_database() as database:
        output = current_version.migrate(database, "audit", "0001")
        output += current_version.migrate(database, "orders", "0001")
        with connect(database) as connection:  # Django adds these only when a run completes
            connection.execute("DELETE FROM auth_permission")
        output += current_version.migrate(database, grant)
        assert "_squashed_" not in output
        yield database


def assert_same(schema, other):
    if schema != other:
        pytest.fail("\n".join(unified_diff(schema, other, n=1, lineterm="")))


def initial_rows(database):
    """Return each table's rows, with generated ids replaced by the rows that they refer to."""
    tables = read_tables(database)
    by_id = {
        column: {row["id"]: row for row in tables[table]}
        for column, table in (
            ("content_type_id", "django_content_type"),
            ("group_id", "auth_group"),
            ("permission_id", "auth_permission"),
        )
    }

    def values(row):
        return [
            values(by_id[column][value]) if column in by_id else value
            for column, value in row.items()
            if column not in ("id", "applied")
        ]

    return {table: sorted(map(values, rows)) for table, rows in tables.items()}


@pytest.mark.extended
def test_both_routes_give_the_same_schema_functions_triggers_and_privileges(baseline, stepwise):
    schema = read_schema(baseline)

    assert_same(schema, read_schema(stepwise))
    for statement in ("CREATE FUNCTION", "CREATE TRIGGER", "GRANT", "ALTER DEFAULT PRIVILEGES"):
        assert any(line.startswith(statement) for line in schema)


def test_a_new_demos_quick_migrations_give_the_same_database(baseline, current_version, grant):
    with new_database() as database:
        current_version.migrate(database, grant, quick=True)

        assert_same(read_schema(baseline), read_schema(database))
        assert initial_rows(baseline) == initial_rows(database)


@pytest.mark.extended
def test_both_routes_give_the_same_rows(baseline, stepwise):
    rows = initial_rows(baseline)

    assert rows == initial_rows(stepwise)
    assert rows["auth_group_permissions"]


@pytest.mark.extended
def test_both_routes_check_unique_indexes_in_the_same_order(baseline, stepwise):
    """If a row violates several, PostgreSQL names the oldest in its error."""
    query = """
        SELECT indrelid::regclass::text, array_agg(indexrelid::regclass::text ORDER BY indexrelid)
        FROM pg_index WHERE indisunique AND indrelid::regclass::text !~ '^pg_' GROUP BY 1
    """
    with connect(baseline) as new, connect(stepwise) as old:
        assert dict(new.execute(query).fetchall()) == dict(old.execute(query).fetchall())


def test_both_routes_give_the_same_models():
    loader = MigrationLoader(None, replace_migrations=False)

    def models(app, node):
        return {
            name: (
                MigrationWriter.serialize(list(model.fields.items())),
                model.options,
                model.bases,
                model.managers,
            )
            for (label, name), model in loader.project_state(node).models.items()
            if label == app
        }

    for app in APPS:
        [(key, squashed)] = [item for item in loader.replacements.items() if item[0][0] == app]
        assert models(app, key) == models(app, squashed.replaces[-1])


def restored_schema(database):
    """Return the schema after a restore, since PostgreSQL then prints some checks differently."""
    with new_database() as copy:
        with connect(copy) as connection:
            connection.execute("\n".join(read_schema(database, "--no-acl")))
        return read_schema(copy, "--no-acl")


@pytest.fixture(scope="session")
def baseline_schema(baseline):
    return restored_schema(baseline)


@pytest.mark.system
def test_an_upgraded_release_has_the_baselines_schema(migrated, baseline_schema):
    assert_same(restored_schema(migrated), baseline_schema)


def test_the_baseline_is_reversible_and_can_follow_a_partly_migrated_app(baseline, current_version):
    with new_database(copy_of=baseline) as database:
        with current_version.using(database):
            current_version.command("create_merchant", "acme", "--name=Acme", "--currency=usd")
        current_version.migrate(database, "idempotency", "zero")
        current_version.migrate(database, "audit", "zero")
        with connect(database) as connection:
            leftovers = connection.execute(
                "SELECT proname FROM pg_proc WHERE pronamespace = 'public'::regnamespace UNION"
                " SELECT relname FROM pg_class WHERE relname ~ '^(audit|idempotency|order)'"
            )
            assert leftovers.fetchall() == []

        current_version.migrate(database, "idempotency", "0003")
        assert "orders.0000_squashed" in current_version.migrate(database)

        assert_same(read_schema(database, "--no-acl"), read_schema(baseline, "--no-acl"))
        assert initial_rows(database) == initial_rows(baseline)
