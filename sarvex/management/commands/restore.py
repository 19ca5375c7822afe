"""restore: load a backup, and move no money until the lost period is reconciled."""

from __future__ import annotations

import os
from datetime import datetime
from pathlib import Path
from typing import Any

from django.conf import settings
from django.core.management import call_command
from django.core.management.base import CommandError, CommandParser
from django.db import connection
from django.utils import timezone

from audit.chain import GRACE, database_time, seal_audit_log
from audit.management.base import SarvexCommand
from audit.verify import unsealed_since
from idempotency import replay_cache
from orders.core.restore_pause import close_merchants
from orders.management.restore_options import add_access_options, logs_at
from orders.reconciliation.restored_mandates import ACTOR
from orders.revocations.lock_down import secure
from orders.revocations.log_files import Logs
from sarvex.database import privileges
from sarvex.database.address import address_of, parameters_of
from sarvex.management.backups import target
from sarvex.management.backups.archive import Archive
from sarvex.management.backups.load import LAST_ACTIVITY, load
from sarvex.management.backups.programs import find_programs
from sarvex.management.commands import migrate
from sarvex.management.owner import add_grant_option, check_app_role, connect_as_owner

REDIS_ATTEMPTS = 3  # its timeout is tuned for requests


class Command(SarvexCommand):
    help = (
        "Restore a backup, migrate it, grant the privileges and run after_restore, which"
        " recovers the orders paid since the backup. Stop the services first. A damaged file"
        " changes nothing."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "file", type=Path, help="a backup from `sarvex backup` or `pg_dump -Fc`"
        )
        parser.add_argument(
            "--replace", action="store_true", help="delete the database's existing data"
        )
        parser.add_argument(
            "--ignore-keys",
            action="store_true",
            help="restore even if the configured keys cannot read the backup",
        )
        add_access_options(parser)
        add_grant_option(parser)

    def handle(self, *args: Any, **options: Any) -> None:
        path: Path = options["file"].absolute()
        if not (os.access(path, os.R_OK) and path.is_file()):
            raise CommandError(f"{path} is not a file that this user can read.")
        logs = logs_at(options["log"])
        connection.checks_format = False  # type: ignore[attr-defined]  # newer data is replaced
        default_role = connect_as_owner()
        app_role = options["grant_to"] or default_role
        database = parameters_of(connection.settings_dict)
        version, exists = target.inspect_server(database)
        archive = Archive(path, find_programs(server_version=version, newest=True))
        if not archive.schemas():
            raise CommandError(f"{path} is not a backup of Sarvex. Nothing was changed.")
        if not exists:
            target.create(database)
            self._write(f"Created the database {database['dbname']}.")
        schema = target.schema()
        self._check_backup(archive, schema, ignore_keys=options["ignore_keys"])
        if app_role:
            check_app_role(app_role)
        app_roles = sorted({*target.default_writers(), *filter(None, [app_role])})
        target.check_replaceable(replace=options["replace"], app_roles=app_roles)
        if not _clear_replay_cache():
            raise CommandError(
                "Redis does not respond, and may hold responses for orders that the backup lacks."
                " No data was changed. Start Redis, or correct REDIS_URL."
            )

        self._write(f"Restoring {path} to {address_of(database)}…")
        connection.close()
        load(archive, database=database, schema=schema, app_roles=app_roles, write=self._write)
        try:
            paused, advice = self._prepare(app_roles, logs, options)
        except BaseException:
            self.stderr.write(
                "The backup is loaded, but the restore is incomplete. Keep the services stopped,"
                " fix the cause and run this command again with --replace."
            )
            raise
        try:
            if paused:
                self._reconcile(options)
        finally:
            for line in advice:
                self._write(line)
        self._write("The restore is complete.")

    def _check_backup(self, archive: Archive, schema: str, *, ignore_keys: bool) -> None:
        if schema not in (schemas := archive.schemas()):
            raise CommandError(
                f"The backup's tables are in the schema {schemas[0]}. No data was changed. Create"
                " that schema, and select it with search_path."
            )
        if newer := archive.newer_migrations(schema):
            raise CommandError(
                f"The backup is from a newer version of Sarvex (it has the migration {newer[0]})."
                " No data was changed. Install that version first."
            )
        problems = " ".join(archive.key_problems(schema))
        if problems and not ignore_keys:
            raise CommandError(
                f"The configured keys do not fit this backup. {problems} No data was changed. Put"
                " the keys of that time in .env, or pass --ignore-keys if they are lost."
            )
        if problems:
            self.stderr.write(f"Warning: {problems} See docs/operators/backups.md#lost-keys.")

    def _prepare(
        self, app_roles: list[str], logs: Logs, options: dict[str, Any]
    ) -> tuple[int, list[str]]:
        """Make the loaded data safe to serve, then let the services in.

        Returns the number of paused merchants, and the advice that follows the result.
        """
        with connection.cursor() as cursor:
            cursor.execute(f"SELECT {LAST_ACTIVITY}")
            since: datetime = cursor.fetchone()[0]
        self._write("Migrating the database…")
        call_command(migrate.Command(grants=False), verbosity=0, stdout=self.stdout)
        self._seal_audit_log()
        paused = close_merchants(since, actor=ACTOR, now=timezone.now())
        if paused:
            self._write(f"Merchants are paused. Payments since {since:%F %T} UTC will be checked.")
        if not _clear_replay_cache():
            raise CommandError("Redis does not respond.")
        keep = {name: options[name] for name in ("keep_mandates", "keep_sessions")}
        advice = secure(logs, **keep)
        for role in app_roles:
            with connection.cursor() as cursor:
                privileges.grant(cursor, role)
            self._write(f"Granted the privileges to {role}.")
        if not app_roles:
            self._write("If the services have their own role, run `migrate --grant-to ROLE`.")
        advice.append(
            "Payments of merchants or providers that were added after the backup are not checked."
            " Add them again, and run `reconcile_provider` for each day since."
        )
        self._write("You can start the services now, or restart any that kept running.")
        return paused, advice

    def _seal_audit_log(self) -> None:
        oldest = unsealed_since()
        links = seal_audit_log()
        if links and oldest and database_time() - oldest > GRACE:
            self._write(
                "The backup's last audit entries were not sealed yet, so they are sealed late."
                f" Accept that with `verify_audit --late-through {links[-1].number}`."
            )
        if settings.SARVEX_DIGESTS_TO:
            self._write("Start a new digest file: see docs/operators/security.md#export-digests.")

    def _reconcile(self, options: dict[str, Any]) -> None:
        has_tokens = options["keep_sessions"] and options["sign_out_assistants"]
        flags = ["--sign-out-assistants"] if has_tokens else []
        try:
            call_command(
                "after_restore", *flags, is_secured=True, stdout=self.stdout, skip_checks=True
            )
        except BaseException:
            self.stderr.write(
                "The data is restored, but its payments are not all checked. Do not restore again."
                " Continue with `sarvex after_restore`."
            )
            raise

    def _write(self, line: str) -> None:
        self.stdout.write(line)
        self.stdout.flush()


def _clear_replay_cache() -> bool:
    is_done = any(replay_cache.evict_all() for _ in range(REDIS_ATTEMPTS))
    return is_done or not settings.REDIS_URL_IS_GIVEN
