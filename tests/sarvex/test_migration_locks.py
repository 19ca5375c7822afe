"""A migration that changes several tables never deadlocks with the running version."""

from contextlib import contextmanager

import psycopg
import pytest
from django.db import connection

from sarvex.dev.migration_locks import lock_problem
from sarvex.management.migration_executor import own_executor
from tests.support.database.databases import database_url_of
from tests.support.database.threads import Threads
from tests.support.runner.timeouts import eventually

ALTER_SHOPS = 'ALTER TABLE "shops" ADD COLUMN "flag" boolean;'
WAITING = "SELECT FROM pg_locks WHERE NOT granted AND relation = 'sales'::regclass"


@pytest.mark.parametrize(
    ("more", "is_rejected"),
    [
        ('ALTER TABLE "sales" ADD COLUMN "flag" boolean;', True),
        ("alter table only public.sales add flag boolean;", True),
        ('CREATE TABLE "notes" ("sale" int REFERENCES "sales");', True),
        ("CREATE TRIGGER counts BEFORE UPDATE OF id\nON sales EXECUTE FUNCTION counts();", True),
        ("UPDATE sales SET id = 1;", True),
        (
            'CREATE TABLE "notes" ("shop" int REFERENCES "shops"); ALTER TABLE notes ADD a int;',
            False,
        ),
        ("CREATE FUNCTION f() RETURNS void AS $$ SELECT; UPDATE sales SET id = 1 $$;", False),
        ('ALTER TABLE "sales" VALIDATE CONSTRAINT "positive";', False),
        ("-- It references sales\n", False),
    ],
)
def test_lint_rejects_a_second_table(more, is_rejected):
    assert (
        bool(lock_problem(ALTER_SHOPS + more, runs_python=False, is_intended=False)) == is_rejected
    )
    assert not lock_problem(ALTER_SHOPS + more, runs_python=False, is_intended=True)


def test_lint_rejects_python_beside_a_lock():
    assert lock_problem(ALTER_SHOPS, runs_python=True, is_intended=True)
    assert not lock_problem("UPDATE sales SET id = 1", runs_python=True, is_intended=False)


@pytest.fixture
def purchase(database):
    with psycopg.connect(database_url_of(database), autocommit=True) as other:
        other.execute("CREATE TABLE shops (id int); CREATE TABLE sales (id int)")
        yield other
        other.execute("DROP TABLE shops, sales")


@contextmanager
def migrating():
    with own_executor(), connection.schema_editor() as editor:
        yield editor


@pytest.mark.slow
def test_a_purchase_that_locks_in_the_opposite_order_finishes_first(purchase):
    def migrate():
        with migrating() as editor:
            editor.execute(ALTER_SHOPS)
            editor.execute(ALTER_SHOPS.replace("shops", "sales"))

    with Threads(1) as threads, purchase.transaction():
        purchase.execute("INSERT INTO sales VALUES (1)")
        migration = threads.submit(migrate)
        eventually(lambda: purchase.execute(WAITING).rowcount)
        purchase.execute("SELECT FROM shops")

    migration.result()
    assert purchase.execute("SELECT id, flag FROM sales").fetchall() == [(1, None)]


def test_a_table_stays_free_until_a_step_reads_the_database(purchase):
    purchase.execute("SET lock_timeout = '2s'")

    with migrating() as editor, connection.cursor() as cursor:
        editor.execute(ALTER_SHOPS)
        purchase.execute("INSERT INTO shops VALUES (1)")
        cursor.execute("SELECT id, flag FROM shops")

        assert cursor.fetchall() == [(1, None)]
