"""The short form of `make failover`."""

from __future__ import annotations

import re
import subprocess
import sys

import pytest
from django.conf import settings

from sarvex.dev.programs import postgres_programs
from sarvex.dev.server_paths import server_paths
from sarvex.dev.servers import CHECKOUT
from tests.support.database.databases import own_database

pytestmark = pytest.mark.extended

# Commands for psql, and a setting that is newer than PostgreSQL 15.
NOT_PORTABLE = re.compile(r"^(\\(un)?restrict |SET transaction_timeout).*$", re.MULTILINE)


def dump_migrated_database():
    pg_dump = postgres_programs(server_paths(settings.SARVEX_HOME)) / "pg_dump"
    with own_database("sarvex_failover_schema") as url:
        options = ["--no-owner", "--no-privileges", "--no-comments", "--inserts"]
        return NOT_PORTABLE.sub("", subprocess.check_output([pg_dump, *options, url], text=True))


@pytest.mark.timeout(900)
def test_keeps_the_guarantees_through_all_four_faults(tmp_path):
    schema = tmp_path / "schema.sql"
    schema.write_text(dump_migrated_database())

    result = subprocess.run(
        [sys.executable, "-m", "tests.failover", "--short", "--schema", schema, "--home", tmp_path],
        cwd=CHECKOUT,
        capture_output=True,
        text=True,
        check=False,
    )

    print(result.stdout, result.stderr)
    assert result.returncode == 0
