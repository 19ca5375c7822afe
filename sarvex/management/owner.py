"""`.env.owner`: the URL of the role that owns the tables, which the services never read."""

from __future__ import annotations

import os
from pathlib import Path

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.core.management.base import CommandError, CommandParser
from django.db import connection

from sarvex.config.database import database_settings
from sarvex.config.env_file import parse
from sarvex.config.variables import variables
from sarvex.database.address import address_of, parameters_of
from sarvex.installation import working_folder

OWNER_FILE = ".env.owner"


def read_owner_url(folder: Path) -> str:
    """Return the DATABASE_URL of `.env.owner`, or "" if there is no such file.

    Raises:
        CommandError: the file is unreadable or has no URL.
    """
    path = folder / OWNER_FILE
    if not os.path.lexists(path):
        return ""
    try:
        assignment = parse(path.read_bytes()).get("DATABASE_URL")
    except OSError as error:
        raise CommandError(f"{path} cannot be read ({error.strerror})") from None
    except ImproperlyConfigured as error:
        raise CommandError(str(error).replace(".env", OWNER_FILE)) from None
    if not assignment or not assignment.value.startswith(("postgres://", "postgresql://")):
        raise CommandError(f"{path} must have a line DATABASE_URL=postgresql://…")
    return assignment.value


def connect_as_owner() -> str | None:
    """Switch this process to the role of `.env.owner`, if it applies, and return the app role.

    It does not apply if the environment overrides the DATABASE_URL of `.env`.

    Raises:
        CommandError: the two URLs name different databases, or a pooler would be used.
    """
    in_file = "DATABASE_URL" in parse(variables.file_content)
    is_overridden = in_file and not variables.assignment_of("DATABASE_URL")
    url = "" if is_overridden else read_owner_url(working_folder())
    if not url:
        if settings.SARVEX_DATABASE_POOLER:
            raise CommandError(
                "This command requires a direct connection to PostgreSQL. For this command, point"
                " DATABASE_URL at the server and unset SARVEX_DATABASE_POOLER."
            )
        return None
    database = database_settings(url, pooler=False)
    del database["OPTIONS"]["pool"]
    owner = parameters_of(database)
    app = parameters_of(database_settings(settings.DATABASE_URL, pooler=False))
    if address_of(owner) != address_of(app) and not settings.SARVEX_DATABASE_POOLER:
        raise CommandError(
            f"DATABASE_URL names {address_of(app)}, but {OWNER_FILE} names {address_of(owner)}."
            " Nothing was changed. Make them name the same database."
        )
    connection.close()
    connection.settings_dict.update(database)
    return app.get("user") if app.get("user") != owner.get("user") else None


def add_grant_option(parser: CommandParser) -> None:
    parser.add_argument(
        "--grant-to",
        metavar="ROLE",
        help=(
            f"give this role the service's privileges; with {OWNER_FILE}, the default is the role"
            " of DATABASE_URL"
        ),
    )


def check_app_role(role: str) -> None:
    """Raise `CommandError` unless the role exists and is not the connected one."""
    with connection.cursor() as cursor:
        cursor.execute("SELECT rolname = current_user FROM pg_roles WHERE rolname = %s", [role])
        row = cursor.fetchone()
    if row is None:
        raise CommandError(f"The role {role} does not exist. `sarvex init` creates it.")
    if row[0]:
        raise CommandError(f"--grant-to {role}: name the service's role, and connect as the owner.")
