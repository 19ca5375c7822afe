"""Replace a schema's content with a backup, in one transaction that also pauses the merchants.

`pg_restore --clean` would keep the tables that the backup does not have, and cannot add statements
to its transaction. So psql runs pg_restore's script, and commits only if all of it was read.
"""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Callable
from contextlib import suppress
from typing import IO

from django.core.management.base import CommandError
from psycopg import sql

from sarvex.database.address import Parameters
from sarvex.management.backups.archive import Archive
from sarvex.management.backups.programs import connection_arguments, reporting, running

# No commit before this time was lost. The file's own date is from another clock and time zone.
LAST_ACTIVITY = """least(now(), coalesce(
    (SELECT recorded_at FROM audit_mutationattempt ORDER BY id DESC LIMIT 1),
    (SELECT min(created_at) FROM orders_merchant)
))"""
_BEGIN = """
BEGIN;
SET client_min_messages = error;
SET statement_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
DO $$ DECLARE statement text; BEGIN
    FOR statement IN
        SELECT format('DROP %s IF EXISTS %s CASCADE', kind, name) FROM (
            SELECT 'pg_class'::regclass AS catalog, oid, relnamespace AS namespace,
                CASE relkind WHEN 'S' THEN 'SEQUENCE' WHEN 'v' THEN 'VIEW'
                    WHEN 'm' THEN 'MATERIALIZED VIEW' ELSE 'TABLE' END AS kind,
                oid::regclass::text AS name
            FROM pg_class WHERE relkind IN ('r', 'p', 'S', 'v', 'm')
            UNION ALL
            SELECT 'pg_proc'::regclass, oid, pronamespace, 'ROUTINE', oid::regprocedure::text
            FROM pg_proc
        ) object
        WHERE namespace = (SELECT oid FROM pg_namespace WHERE nspname = current_schema())
        AND NOT EXISTS (
            -- Members of extensions, and sequences that go with their table.
            SELECT FROM pg_depend
            WHERE classid = catalog AND objid = object.oid AND deptype IN ('e', 'i')
        )
        ORDER BY kind DESC
    LOOP
        EXECUTE statement;
    END LOOP;
END $$;
"""
_WITHHOLD = """
ALTER DEFAULT PRIVILEGES IN SCHEMA {schema} REVOKE ALL ON TABLES FROM {role};
ALTER DEFAULT PRIVILEGES IN SCHEMA {schema} REVOKE ALL ON SEQUENCES FROM {role};
"""
# `close_merchants` completes the pause, but needs a migrated database. This part already stops
# payments if the restore is interrupted before that. Backups of 0.1.0 lack the columns.
_COMMIT = f"""
SET search_path = {{schema}};
SET client_min_messages = error;
DO $$ BEGIN
    UPDATE orders_merchant SET closed_at = now(),
        restored_since = least(restored_since, {LAST_ACTIVITY}),
        compared_until = least(compared_until, {LAST_ACTIVITY});
EXCEPTION WHEN undefined_column THEN NULL;
END $$;
ANALYZE;
COMMIT;
"""  # noqa: S608
# pg_restore 17 and later write this, which older servers reject.
_NEW_SETTING = b"SET transaction_timeout = 0;\n"
_HEADER_BYTES = 4096


def load(
    archive: Archive,
    *,
    database: Parameters,
    schema: str,
    app_roles: list[str],
    write: Callable[[str], None],
) -> None:
    """Load the backup. Afterwards `app_roles` have no privileges, until they are granted again.

    Raises:
        CommandError: the transaction did not commit, or its commit was not confirmed.
    """
    names = {"schema": sql.Identifier(schema)}
    begin = _BEGIN + "".join(
        sql.SQL(_WITHHOLD).format(role=sql.Identifier(role), **names).as_string()
        for role in app_roles
    )
    psql = [str(archive.programs / "psql"), "--no-psqlrc", "--set=ON_ERROR_STOP=1"]
    psql.append("--set=VERBOSITY=terse")  # details can quote buyers' data
    pg_restore = [str(archive.programs / "pg_restore"), "--no-owner", "--no-privileges"]
    pg_restore += ["--no-tablespaces", f"--schema={schema}", "--file=-"]
    is_commit_sent = False
    with (
        archive.path.open("rb", buffering=0) as file,
        reporting(lambda: _progress(file), write),
        connection_arguments(database) as (arguments, environment),
        running(
            [*psql, *arguments], env=environment, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL
        ) as session,
    ):
        assert session.stdin is not None
        with suppress(BrokenPipeError), session.stdin as script:
            script.write(begin.encode())
            with running(pg_restore, stdin=file, stdout=subprocess.PIPE) as reader:
                assert reader.stdout is not None
                script.write(reader.stdout.read(_HEADER_BYTES).replace(_NEW_SETTING, b"", 1))
                shutil.copyfileobj(reader.stdout, script)
            if reader.returncode == 0:
                is_commit_sent = True
                script.write(sql.SQL(_COMMIT).format(**names).as_string().encode())
    # psql exits with 3 after a failed statement. A lost connection leaves the commit unknown.
    if is_commit_sent and session.returncode not in {0, 3}:
        raise CommandError(
            "psql failed, and the backup may or may not have been loaded. Keep the services stopped"
            " and run this command again with --replace."
        )
    if not is_commit_sent or session.returncode:
        raise CommandError("The backup could not be loaded: see above. No data was changed.")


def _progress(file: IO[bytes]) -> str:
    """pg_restore shares the file's position with this process."""
    percent = 100 * file.tell() // os.fstat(file.fileno()).st_size
    return f"{percent}% read" if percent < 100 else "building indexes and constraints"
