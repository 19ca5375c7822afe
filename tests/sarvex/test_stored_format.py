"""A release runs on the next release's data, and on nothing newer."""

import psycopg
import pytest
import requests
from django.conf import settings
from django.core.management import call_command
from django.db import OperationalError, connection

from sarvex import __version__
from sarvex.database.stored_format import LABEL, STORED_FORMAT
from sarvex.dev.procfile import PRODUCTION, commands_of
from tests.dev.test_cli import sarvex
from tests.support.database.databases import own_database
from tests.support.deployment.processes import free_port, running
from tests.upgrades.releases import RELEASES

pytestmark = pytest.mark.slow


@pytest.fixture
def url(database):
    with own_database(f"{database}_format") as url:
        yield url


def store_format(url, number):
    with psycopg.connect(url) as owner:
        owner.execute(
            "INSERT INTO django_migrations (app, name, applied) VALUES (%s, %s, now())",
            [LABEL, str(number)],
        )


def run(folder, url, command):
    keys = {"SECRET_KEY": settings.SECRET_KEY}
    return sarvex(
        folder, *command.split(), DATABASE_URL=url, REDIS_URL="redis://127.0.0.1:1", **keys
    )


def test_each_release_has_its_own_format():
    last = RELEASES[-1]

    assert last.stored_format + (last.version != __version__) == STORED_FORMAT


def test_migrate_records_the_format_once(url):
    with psycopg.connect(url, autocommit=True) as owner:
        owner.execute("DELETE FROM django_migrations WHERE app = %s", [LABEL])
        stored = []
        for arguments in (["--check"], [], []):
            call_command("migrate", *arguments, verbosity=0)
            rows = owner.execute("SELECT name FROM django_migrations WHERE app = %s", [LABEL])
            stored.append([int(name) for (name,) in rows])

    assert stored == [[], [STORED_FORMAT], [STORED_FORMAT]]


def test_serves_the_next_releases_data(url, tmp_path):
    store_format(url, STORED_FORMAT + 1)
    port = str(free_port())
    ready = f"http://127.0.0.1:{port}/readyz"
    env = {"PORT": port, "DATABASE_URL": url}

    with running(commands_of(PRODUCTION, {})["web"], url=ready, log=tmp_path / "log", env=env):
        assert requests.get(ready, timeout=30).status_code == 200


@pytest.mark.parametrize(
    "command", ["web", "worker", "background", "webhooks", "migrate", "reconcile_operations"]
)
def test_refuses_to_start_on_newer_data(url, tmp_path, command):
    store_format(url, STORED_FORMAT + 2)

    result = run(tmp_path, url, command)

    [line] = result.stderr.splitlines()
    assert result.returncode == 1
    assert f"the database has stored format {STORED_FORMAT + 2}" in line


def test_a_running_process_opens_no_connection_to_newer_data(url):
    store_format(url, STORED_FORMAT + 2)
    connection.close()
    connection.close_pool()

    with pytest.raises(OperationalError):
        connection.ensure_connection()
