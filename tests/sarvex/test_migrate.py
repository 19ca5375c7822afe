"""`manage.py migrate` on a database that is in use."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import nullcontext
from io import StringIO
from unittest.mock import patch

import psycopg
import pytest
from django.core.management import CommandError, call_command, load_command_class
from django.db import connection as django_connection
from django.db import transaction
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.recorder import MigrationRecorder
from django.db.models.signals import class_prepared

import audit.migrations
from sarvex.dev.servers import CHECKOUT
from tests.support.database.databases import (
    copy_database,
    database_url_of,
    drop_database,
    own_database,
)
from tests.support.database.own_postgres import connected_to
from tests.upgrades.stored_data import new_database

pytestmark = pytest.mark.slow

TABLE, MIGRATION = "otp_static_staticdevice", "0003_add_timestamps"
NAME = "sarvex_test_migrate"
DEADLOCK_ONCE = """
CREATE SEQUENCE tries;
CREATE FUNCTION deadlock() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    IF nextval('tries') = 1 THEN RAISE deadlock_detected; END IF;
    RETURN NEW;
END $$;
CREATE TRIGGER deadlock BEFORE INSERT ON django_migrations EXECUTE FUNCTION deadlock()
"""
# Non-unique indexes on the leading columns of another index, in either sort direction.
REDUNDANT_INDEXES = """
SELECT one.indexrelid::regclass::text, other.indexrelid::regclass::text
FROM pg_index one JOIN pg_index other USING (indrelid)
WHERE one.indrelid::regclass::text ~ '^(audit|idempotency|orders)_'
  AND one.indexrelid <> other.indexrelid
  AND NOT one.indisunique
  AND one.indexprs IS NULL AND one.indpred IS NULL AND other.indpred IS NULL
  AND starts_with(other.indkey::text || ' ', one.indkey::text || ' ')
"""


@pytest.fixture
def outdated_url() -> Iterator[str]:
    """Return the URL of a database that lacks one migration, which adds columns to a table."""
    copy_database(NAME)
    with psycopg.connect(database_url_of(NAME)) as connection:
        connection.execute(f"ALTER TABLE {TABLE} DROP created_at, DROP last_used_at")
        connection.execute(
            "DELETE FROM django_migrations WHERE app = 'otp_static' AND name = %s", [MIGRATION]
        )
    yield database_url_of(NAME)
    drop_database(NAME)


def applied_by_migrate(*arguments, of=r"\w+"):
    """Return the names of an app's migrations that the command applies or unapplies."""
    output = StringIO()
    call_command("migrate", *arguments, stdout=output)
    return re.findall(rf"pplying {of}\.(\w+)", output.getvalue())


class TestMigrate:
    def test_historical_models_add_no_signal_receivers(self):
        load_command_class("sarvex", "migrate")
        before = len(class_prepared.receivers)

        historical = MigrationLoader(None).project_state().apps

        assert historical.get_model("orders", "Order").__module__ == "__fake__"
        assert len(class_prepared.receivers) <= before

    @pytest.mark.parametrize(
        ("setup", "options", "is_refused"),
        [
            ("SET search_path = shop", [], True),
            ("SET search_path = shop, public", [], True),
            ("SET search_path = missing", [], True),
            ("SET search_path = shop", ["--allow-other-schema"], False),
            ("SET search_path = missing, public, shop", [], False),
            ("SET search_path = shop; CREATE TABLE idempotency_idempotencyrecord ()", [], False),
            ("ALTER SCHEMA public RENAME TO other_shop; SET search_path = shop", [], False),
        ],
    )
    @pytest.mark.usefixtures("alone")
    def test_does_not_leave_an_installation_in_public_behind(self, setup, options, is_refused):
        expectation = pytest.raises(CommandError, match="tables are in the schema public")
        with (
            transaction.atomic(),
            django_connection.cursor() as cursor,
            patch("django.core.management.commands.migrate.Command.handle") as migrate,
        ):
            cursor.execute("CREATE SCHEMA shop")
            for statement in setup.split(";"):
                cursor.execute(statement)
            with expectation if is_refused else nullcontext():
                call_command("migrate", "--plan", *options)
            transaction.set_rollback(True)

        assert migrate.called != is_refused

    @pytest.mark.extended
    def test_retries_a_migration_that_lost_a_deadlock(self, outdated_url):
        with psycopg.connect(outdated_url) as connection:
            connection.execute(DEADLOCK_ONCE)

        with connected_to(outdated_url):
            assert applied_by_migrate() == [MIGRATION, MIGRATION]

    def test_yields_to_other_transactions(self, outdated_url: str) -> None:
        with (
            psycopg.connect(outdated_url) as reader,
            subprocess.Popen(
                [sys.executable, "manage.py", "migrate"],
                cwd=CHECKOUT,
                env={**os.environ, "DATABASE_URL": outdated_url},
                stdout=subprocess.PIPE,
                text=True,
            ) as migrating,
        ):
            reader.execute(f"SELECT FROM {TABLE}")
            assert migrating.stdout is not None
            assert any("a table is in use: trying again" in line for line in migrating.stdout)
            with psycopg.connect(outdated_url) as other:
                other.execute("SET lock_timeout = '30s'")
                other.execute(f"LOCK TABLE {TABLE} IN ROW EXCLUSIVE MODE")
            reader.rollback()
            printed = migrating.stdout.read()

        assert migrating.returncode == 0
        assert f"{MIGRATION}... OK" in printed


class TestBaseline:
    @pytest.mark.extended
    def test_a_later_migration_is_unapplied_before_the_replaced_ones(self, tmp_path, monkeypatch):
        [latest] = MigrationLoader(None).graph.leaf_nodes("audit")
        (tmp_path / "9000_later.py").write_text(
            "from django.db import migrations\n"
            f"class Migration(migrations.Migration): dependencies = [{latest}]"
        )
        monkeypatch.setattr(
            audit.migrations, "__path__", [*audit.migrations.__path__, str(tmp_path)]
        )
        monkeypatch.setattr("django.db.migrations.loader.reload", lambda _: None)  # keep that path

        with own_database(NAME):
            assert applied_by_migrate() == ["9000_later"]
            unapplied = applied_by_migrate("audit", "0014", of="audit")
            assert (unapplied[0], unapplied[-1]) == ("9000_later", "0015_prune_without_delete")
            assert applied_by_migrate(of="audit") == unapplied[::-1]

    def test_an_interrupted_first_run_can_be_repeated(self, monkeypatch):
        record = MigrationRecorder.record_applied
        # In a migration with deferred SQL, and halfway through the records of a baseline.
        stops = [("auth", "0001_initial"), ("audit", "0005_seals_stand")]

        def record_or_stop(recorder, *migration):
            if migration in stops:
                stops.remove(migration)
                raise KeyboardInterrupt
            record(recorder, *migration)

        monkeypatch.setattr(MigrationRecorder, "record_applied", record_or_stop)

        with new_database() as name, connected_to(database_url_of(name)):
            for app, first in (("auth", "0001_initial"), ("audit", "0000_squashed_0015")):
                with pytest.raises(KeyboardInterrupt):
                    applied_by_migrate(app)
                assert first in applied_by_migrate(app)


class TestIndexes:
    def test_are_not_redundant(self) -> None:
        """Django adds a `…_like` index to each text key, which its migration must drop."""
        with django_connection.cursor() as cursor:
            cursor.execute(REDUNDANT_INDEXES)
            assert cursor.fetchall() == []
