"""Write the settings, create the database and its roles, and migrate.

Passwords are on disk before their roles exist, so another run can continue after any failure.
"""

from __future__ import annotations

import os
import re
import secrets
import subprocess
import sys
from argparse import ArgumentParser, ArgumentTypeError, Namespace
from getpass import getpass
from pathlib import Path
from urllib.parse import quote, unquote, urlsplit

import psycopg
from cryptography.fernet import Fernet
from django.core.exceptions import ImproperlyConfigured
from django.core.management.base import CommandError
from django.http.request import split_domain_port

from sarvex.config.database import database_settings
from sarvex.config.redis_url import broker_tls, client_url
from sarvex.database import privileges
from sarvex.database.address import (
    Parameters,
    address_of,
    connect,
    connect_to_server,
    one_line,
    parameters_of,
)
from sarvex.installation import working_folder
from sarvex.management.owner import OWNER_FILE, read_owner_url
from sarvex.management.setup import roles
from sarvex.management.setup.files import add_settings, read_settings

DEFAULT_REDIS = "redis://127.0.0.1:6379/0"
KEYS = ("SECRET_KEY", "SARVEX_ENCRYPTION_KEYS")
MAX_PREFIX_BYTES = 63 - len("_owner")  # PostgreSQL truncates longer names
NEXT_STEPS = """
Sarvex is set up. Next:

1. Copy .env and .env.owner to a safe place. A backup cannot be used without the keys in .env.
2. Start `sarvex web` and `sarvex background` in this folder, behind a reverse proxy for
   {url}: see docs/operators/deployment.md.
3. Run `sarvex create_staff NAME --group finance`, and sign in at {url}/admin/.
4. Add a mail server to .env: see docs/operators/configuration.md#email.
5. Run `sarvex doctor`."""


def init(arguments: list[str]) -> None:
    options = init_parser().parse_args(arguments)
    try:
        _set_up(options, working_folder())
    except (CommandError, ImproperlyConfigured) as error:
        sys.exit(f"init: {error}")
    except psycopg.Error as error:
        sys.exit(f"init: PostgreSQL: {one_line(error)}")
    except OSError as error:
        sys.exit(f"init: {error.filename or working_folder()}: {error.strerror}")


def _set_up(options: Namespace, folder: Path) -> None:
    administrator = _parameters(options.database)
    kept, kept_owner = read_settings(folder / ".env"), read_owner_url(folder)
    prefix = options.role_prefix or administrator["dbname"]
    if len(prefix.encode()) > MAX_PREFIX_BYTES:
        raise CommandError(f"Pass a --role-prefix of at most {MAX_PREFIX_BYTES} characters.")
    urls = {
        OWNER_FILE: kept_owner or _role_url(options.database, f"{prefix}_owner"),
        ".env": kept.get("DATABASE_URL") or _role_url(options.database, f"{prefix}_app"),
    }
    owner, app = (_kept_role(url, administrator, file=file) for file, url in urls.items())
    if owner["user"] == app["user"]:
        raise CommandError(f".env and {OWNER_FILE} must name different roles.")
    added = _new_settings(options, kept, app_url=urls[".env"])

    admin, database_exists = _connect_as(administrator)
    with admin:
        existing = {role["user"] for role in (owner, app) if roles.role_exists(admin, role["user"])}
        roles.check_server(admin, database_exists=database_exists, creates_roles=len(existing) < 2)
        if database_exists and (table_owner := roles.table_owner(admin)):
            _check_installation(table_owner, owner=owner["user"], has_key="SECRET_KEY" not in added)
            # Its other hosts could not read what a new key encrypts.
            added.pop("SARVEX_ENCRYPTION_KEYS", None)
        if owner["user"] in existing and not kept_owner:
            raise _role_in_use(owner["user"], OWNER_FILE)
        if app["user"] in existing and "DATABASE_URL" in added:
            raise _role_in_use(app["user"], ".env")
        _write_files(folder, added, owner_url="" if kept_owner else urls[OWNER_FILE])
        for line in roles.create_missing(
            admin, owner=owner, app=app, database_exists=database_exists
        ):
            print(line)
    with connect(administrator) as admin:
        roles.open_database(admin, owner=owner["user"], app=app["user"])
    with roles.connect_as_role(owner, file=OWNER_FILE) as session:
        roles.check_owner(session)
    roles.connect_as_role(app, file=".env").close()
    _report_differences(options, kept | added)

    if options.no_migrate:
        print("The database is ready for `sarvex restore FILE` or `sarvex migrate`.")
        return
    _migrate(owner_url=urls[OWNER_FILE], app=app)
    print(NEXT_STEPS.format(url=(kept | added)["SARVEX_URL"].rstrip("/")))


def _new_settings(options: Namespace, kept: dict[str, str], *, app_url: str) -> dict[str, str]:
    """Return the settings that `.env` lacks. A key in the environment counts as set."""
    host, _ = split_domain_port(urlsplit(options.url).netloc)
    values = {
        "SECRET_KEY": secrets.token_urlsafe(48),
        "SARVEX_ENCRYPTION_KEYS": Fernet.generate_key().decode(),
        "SARVEX_METRICS_TOKEN": secrets.token_hex(32),
        "SARVEX_URL": options.url,
        "ALLOWED_HOSTS": host,
        "SARVEX_PROXIES": "1",
        "DATABASE_URL": app_url,
        "REDIS_URL": options.redis or DEFAULT_REDIS,
    }
    present = {*kept, *(name for name in KEYS if os.environ.get(name))}
    return {name: value for name, value in values.items() if name not in present}


def _write_files(folder: Path, added: dict[str, str], *, owner_url: str) -> None:
    if added:
        comment = "Written by `sarvex init`. Keep a copy: backups need these keys."
        add_settings(folder / ".env", added, comment=comment)
        print(f"Wrote {', '.join(added)} to {folder / '.env'}.")
    if owner_url:
        comment = "For migrate, backup and restore. The services must not read this file."
        add_settings(folder / OWNER_FILE, {"DATABASE_URL": owner_url}, comment=comment)
        print(f"Wrote the owner's DATABASE_URL to {folder / OWNER_FILE}.")


def _report_differences(options: Namespace, values: dict[str, str]) -> None:
    for name, given in (("SARVEX_URL", options.url), ("REDIS_URL", options.redis)):
        if given and values[name] != given:
            print(f"Warning: .env already has a different {name}, which was kept.")
    for name in sorted({*values, *KEYS}):
        if name in os.environ and os.environ[name] != values.get(name):
            print(f"Warning: {name} is set in the environment, which overrides .env.")


def _connect_as(administrator: Parameters) -> tuple[roles.Session, bool]:
    try:
        return connect_to_server(administrator)
    except psycopg.OperationalError as error:
        if not (error.pgconn and error.pgconn.needs_password and sys.stdin.isatty()):
            raise
    administrator["password"] = getpass("Password of the database administrator: ")
    return connect_to_server(administrator)


def _check_installation(table_owner: str, *, owner: str, has_key: bool) -> None:
    if not has_key:
        raise CommandError(
            "This database already has a Sarvex installation, and new keys could not read its"
            " secrets. Nothing was changed. Copy its .env to this folder, or name another database."
        )
    if table_owner != owner:
        raise CommandError(
            f"Sarvex's tables belong to {table_owner}, not {owner}. Nothing was changed. Put that"
            f" role's DATABASE_URL in {OWNER_FILE}: see docs/operators/security.md#database-roles."
        )


def _role_in_use(role: str, file: str) -> CommandError:
    return CommandError(
        f"The role {role} already exists, and another installation may use it. Nothing was changed."
        f" Put its DATABASE_URL in {file}, or choose other names with --role-prefix."
    )


def _migrate(*, owner_url: str, app: Parameters) -> None:
    print("Migrating the database…", flush=True)
    command = [sys.executable, "-P", "-m", "sarvex", "migrate", "--no-input", "--verbosity=0"]
    command.append(f"--grant-to={app['user']}")
    environment = os.environ | {"DATABASE_URL": owner_url}
    if subprocess.run(command, env=environment, check=False).returncode:
        raise CommandError("The migration failed. Fix the cause and run this command again.")
    with connect(app) as session:
        for problem in privileges.problems(session.cursor()):
            print(f"Warning: {problem}. See docs/operators/security.md#database-roles.")


def _parameters(url: str) -> Parameters:
    return parameters_of(database_settings(url, pooler=False))


def _kept_role(url: str, administrator: Parameters, *, file: str) -> Parameters:
    role = _parameters(url)
    if address_of(role) != address_of(administrator) or "user" not in role:
        raise CommandError(
            f"The DATABASE_URL of {file} is not that of a role at {address_of(administrator)}."
            f" Nothing was changed. To use that database, edit the URLs in .env and {OWNER_FILE}."
        )
    return role


def _role_url(admin_url: str, role: str) -> str:
    """Return the URL with another role and a new password, and all its other parameters."""
    parts = urlsplit(admin_url)
    account = f"{quote(role, safe='')}:{secrets.token_hex(32)}"
    query = [
        parameter
        for parameter in parts.query.split("&")
        if unquote(parameter.partition("=")[0]) not in {"user", "password", "passfile"}
    ]
    server = parts.netloc.rpartition("@")[2]
    return parts._replace(netloc=f"{account}@{server}", query="&".join(query)).geturl()


def init_parser() -> ArgumentParser:
    parser = ArgumentParser(
        prog="sarvex init",
        description=(
            f"Write .env and {OWNER_FILE} in the current folder, create the database and its two"
            " roles, and migrate. Existing settings and passwords are never changed, so you can"
            " run it again."
        ),
    )
    parser.add_argument(
        "--url", required=True, type=_public_url, help="the public URL: https://pay.example.com"
    )
    parser.add_argument(
        "--database",
        required=True,
        type=_database_url,
        metavar="URL",
        help=(
            "postgresql://ADMIN@HOST:PORT/DATABASE, for a role with CREATEROLE and CREATEDB. Its"
            " password comes from the URL, PGPASSWORD or a prompt, and is not stored"
        ),
    )
    parser.add_argument(
        "--redis", type=_redis_url, metavar="URL", help=f"the Redis URL; default: {DEFAULT_REDIS}"
    )
    parser.add_argument(
        "--role-prefix",
        metavar="NAME",
        help="name the roles NAME_owner and NAME_app; default: the database's name",
    )
    parser.add_argument(
        "--no-migrate", action="store_true", help="leave the database empty, for a restore"
    )
    return parser


# These raise only ArgumentTypeError: for a ValueError, argparse would print the password.


def _public_url(text: str) -> str:
    match = re.fullmatch(r"https://([^/]+)/?", text.lower())
    host, port = split_domain_port(match[1]) if match else ("", "")
    if not host or host.startswith(".") or not 0 < int(port or 443) <= 65535:
        raise ArgumentTypeError("must be https:// and a host name, as in https://pay.example.com")
    return f"https://{host}" + (f":{port}" if port not in {"", "443"} else "")


def _database_url(text: str) -> str:
    try:
        is_valid = re.fullmatch(r"postgres(ql)?://[^/?#\s]*/[^/?#@\s]+(\?[^#\n]*)?", text)
        if is_valid and "host" in _parameters(text) and _role_url(text, "role"):
            return text
    except ImproperlyConfigured, ValueError:
        pass
    raise ArgumentTypeError(
        "must be postgresql://ADMIN:PASSWORD@HOST:PORT/DATABASE. In the password, write / as %2F,"
        " ? as %3F, # as %23 and % as %25"
    )


def _redis_url(text: str) -> str:
    if not re.fullmatch(r"(rediss?|unix)://\S+", text):
        raise ArgumentTypeError("must be a URL that starts with redis://, rediss:// or unix://")
    try:
        broker_tls(client_url(text))
    except ImproperlyConfigured as error:
        raise ArgumentTypeError(str(error)) from None
    return text
