"""`sarvex backup` and `sarvex restore`, with PostgreSQL's real programs."""

from __future__ import annotations

import os
from datetime import timedelta
from io import StringIO

import psycopg
import pytest
from cryptography.fernet import Fernet
from django.conf import settings
from django.core.management import CommandError, call_command
from django.db import connection
from django.db.migrations.exceptions import InconsistentMigrationHistory
from redis import Redis

from audit.chain import seal_audit_log
from idempotency import replay_cache, request_log
from idempotency.redis_client import redis_client
from idempotency.replay_cache import PREFIX
from orders.api import authentication
from orders.management.commands import after_restore
from orders.models import Merchant, Order
from sarvex.database import privileges
from sarvex.database.stored_format import LABEL
from sarvex.management.backups import programs
from tests.audit.factories import a_saved_entry, days_ago
from tests.audit.rules import sql
from tests.support.database.database_roles import PASSWORD, connected_as, documented_roles
from tests.support.database.databases import database_url_of, own_database
from tests.support.deployment.operators import new_operator
from tests.support.deployment.processes import api_bases
from tests.support.shops.shop import new_key, open_shop

pytestmark = pytest.mark.slow

RECORD_THE_CALL = """#!/bin/sh
echo "$@" >> "$0.log"
[ -z "$PGSERVICEFILE" ] || cp -p "$PGSERVICEFILE" "$0.$PGSERVICE"
"""


@pytest.fixture
def database_url(database, monkeypatch):
    """A dedicated database, to which this process keeps no idle connections."""
    with (
        own_database(f"{database}_backups") as url,
        # A writer thread must not open its connection without the pool and close it with one.
        authentication._uses._writing,
        request_log._writer._writing,
        monkeypatch.context() as patch,
    ):
        patch.delitem(connection.settings_dict["OPTIONS"], "pool")
        patch.setattr(connection, "checks_format", True)  # both commands turn it off
        yield url
        connection.close()


@pytest.fixture
def shop(database_url, stripe):
    return open_shop("acme")


@pytest.fixture
def file(tmp_path):
    return tmp_path / "sarvex.dump"


def command(*arguments):
    output = StringIO()
    call_command(*map(str, arguments), stdout=output, stderr=output)
    return output.getvalue()


def command_error(*arguments):
    with pytest.raises(CommandError) as error:
        command(*arguments)
    return str(error.value)


class TestALostDatabase:
    def test_is_restored_and_the_later_order_is_recovered(self, shop, stripe_url, file, tmp_path):
        kept = shop.bought()
        seal_audit_log()
        a_saved_entry(recorded_at=days_ago(0.02))
        # Simulate the backup of an earlier release, which lacks a table.
        sql("DROP TABLE django_session")
        sql("DELETE FROM django_migrations WHERE app = 'sessions'")
        assert "does not contain the encryption keys" in command("backup", file)
        assert file.stat().st_mode & 0o777 == 0o600
        lost = Order.objects.get(id=shop.bought())
        redis_client().set(PREFIX + b"lost", b"response")
        (tmp_path / ".env").write_text(f"SECRET_KEY='{settings.SECRET_KEY}'\n")
        timeouts = {"SARVEX_PROVIDER_TIMEOUT": "4", "SARVEX_STALE_AFTER": "4.1"}

        with new_operator(tmp_path) as operator:
            assert operator.init() is None
            operator.superuser.execute(f"DROP DATABASE {operator.name} WITH (FORCE)")
            restored = operator.run("restore", file.name, **api_bases(stripe_url), **timeouts)

            assert restored.returncode == 0, restored.stderr
            assert f"recovered {lost.payment_reference} as order {lost.id}" in restored.stdout
            assert not redis_client().exists(PREFIX + b"lost")
            with operator.connect() as app:
                assert privileges.problems(app.cursor()) == []
                orders = app.execute("SELECT order_id FROM orders_order ORDER BY serial").fetchall()
                assert orders == [(kept,), (lost.id,)]
                assert app.execute("SELECT closed_at FROM orders_merchant").fetchall() == [(None,)]
                [(serial,)] = app.execute("SELECT next_order_serial(%s)", [shop.id])
                assert serial > lost.serial
                app.execute("SELECT FROM django_session")
            advice = restored.stdout.partition("Accept that with `")[2].partition("`")[0]
            verified = operator.run(*advice.split())
            assert (advice.split()[0], verified.returncode) == ("verify_audit", 0), verified.stdout

            with operator.connect(".env.owner") as owner:
                owner.execute(f"GRANT DELETE ON audit_link TO {operator.name}_app")
            again = operator.run("init", *operator.init_arguments())
            assert (again.returncode, again.stderr) == (0, "")
            assert "Warning" not in again.stdout
            assert "sarvex doctor" in again.stdout


class TestBackup:
    def test_never_overwrites_a_file(self, file):
        file.write_text("yesterday")

        assert "already exists" in command_error("backup", file)
        assert file.read_text() == "yesterday"

    def test_leaves_no_file_if_pg_dump_fails(self, database_url, file):
        with documented_roles() as roles, connected_as(roles.app, PASSWORD):  # it may read nothing
            assert "pg_dump failed" in command_error("backup", file)
        assert list(file.parent.iterdir()) == []

    def test_shows_progress_and_puts_no_password_on_a_command_line(
        self, database_url, file, monkeypatch
    ):
        real = programs.find_programs(server_version=connection.pg_version // 10_000)
        for name in programs.PROGRAMS:
            wrapper = file.with_name(name)
            wrapper.write_text(f'{RECORD_THE_CALL}exec "{real / name}" "$@"')
            wrapper.chmod(0o700)
        monkeypatch.setenv("SARVEX_POSTGRES_BIN", str(file.parent))
        monkeypatch.setattr(programs, "PROGRESS_INTERVAL", 0.001)
        monkeypatch.setitem(connection.settings_dict["OPTIONS"], "sslpassword", "the key's #1")

        assert "MB written" in command("backup", file)

        arguments = file.with_name("pg_dump.log").read_text()
        assert "--dbname=" in arguments
        assert connection.settings_dict["PASSWORD"] not in arguments
        assert "sslpassword" not in arguments
        service = file.with_name("pg_dump.sarvex")
        assert service.stat().st_mode & 0o777 == 0o600
        monkeypatch.setenv("PGSERVICEFILE", str(service))
        with psycopg.connect(database_url, service="sarvex") as session:
            assert b"the key's #1" in [option.val for option in session.pgconn.info]

    def test_names_the_programs_to_install(self, database_url, file, monkeypatch):
        monkeypatch.setenv("SARVEX_POSTGRES_BIN", str(file.parent))

        assert "Install postgresql-client-" in command_error("backup", file)

    def test_refuses_an_owner_of_another_database(self, tmp_path, file, monkeypatch):
        (tmp_path / ".env.owner").write_text(f"DATABASE_URL={database_url_of('other')}")
        monkeypatch.setitem(os.environ, "SARVEX_STARTED_IN", str(tmp_path))

        assert "Make them name the same database" in command_error("backup", file)


class TestRestore:
    @pytest.fixture(autouse=True)
    def no_wait(self, monkeypatch):
        monkeypatch.setattr(after_restore, "time_to_wait", timedelta)

    def test_keeps_the_data_whenever_it_refuses(self, database_url, shop, file, monkeypatch):
        shop.bought()
        seal_audit_log()
        command("backup", file)
        later = shop.bought()
        content = file.read_bytes()

        assert "add --replace" in command_error("restore", file)
        with psycopg.connect(database_url, application_name="sarvex"):
            assert "still connected" in command_error("restore", file, "--replace")
        with monkeypatch.context() as patch:
            patch.setattr(settings, "SECRET_KEY", "another")
            patch.setattr(settings, "SARVEX_ENCRYPTION_KEYS", [Fernet.generate_key().decode()])
            error = command_error("restore", file, "--replace")
            assert f"cannot decrypt the secrets of {shop.id}" in error
            assert "signed with a different SECRET_KEY" in error
        with monkeypatch.context() as patch:
            patch.setattr(
                replay_cache, "redis_client", lambda: Redis.from_url("redis://127.0.0.1:1")
            )
            assert "Redis does not respond" in command_error("restore", file, "--replace")
        file.write_text("not a backup")
        assert "it is damaged" in command_error("restore", file, "--replace")
        file.write_bytes(content[:-5])
        assert "No data was changed" in command_error("restore", file, "--replace")

        assert Order.objects.filter(id=later).exists()
        assert shop.bought()

    def test_keeps_merchants_paused_without_their_keys(self, shop, file, monkeypatch):
        shop.bought()
        command("backup", file)
        monkeypatch.setattr(settings, "SECRET_KEY", "another")
        monkeypatch.setattr(settings, "SARVEX_ENCRYPTION_KEYS", [])

        assert f"still paused: {shop.id}:stripe" in command_error(
            "restore", file, "--replace", "--ignore-keys"
        )

    def test_says_that_a_later_merchants_payments_are_not_checked(self, database_url, stripe, file):
        command("backup", file)
        open_shop("later").bought()

        assert "added after the backup" in command("restore", file, "--replace")

    def test_refuses_the_backup_of_a_newer_version(self, database_url, file):
        sql("INSERT INTO django_migrations (app, name, applied) VALUES ('orders', '9999', now())")
        command("backup", file)

        assert "newer version" in command_error("restore", file)

    def test_copies_and_replaces_data_that_is_too_new_to_serve(self, database_url, file):
        command("backup", file)
        sql("INSERT INTO django_migrations (app, name, applied) VALUES (%s, '99', now())", LABEL)

        for arguments in (
            ("backup", file.with_name("newer.dump")),
            ("restore", file, "--replace"),
            ("migrate", "--check"),
        ):
            connection.close()
            connection.checks_format = True
            command(*arguments)

        assert file.with_name("newer.dump").exists()

    def test_blocks_purchases_if_interrupted(self, database_url, shop, file):
        sql("DELETE FROM django_migrations WHERE app = 'auth'")  # `migrate` will fail
        command("backup", file)
        open_shop("later")
        sql("CREATE TABLE added_later (id serial)")
        checkout = shop.checkout()

        with documented_roles() as roles, psycopg.connect(database_url, autocommit=True) as owner:
            roles.grant(owner)
            try:
                with pytest.raises(InconsistentMigrationHistory):
                    command("restore", file, "--replace")
                may_read = "SELECT has_table_privilege(%s, 'orders_merchant', 'SELECT')"
                assert owner.execute(may_read, [roles.app]).fetchone() == (False,)
            finally:
                owner.execute(f"REVOKE ALL ON SCHEMA public FROM {roles.app}")

        assert [merchant.id for merchant in Merchant.objects.all()] == [shop.id]
        assert "added_later" not in connection.introspection.table_names()
        assert shop.complete(checkout, new_key()).status == 503
