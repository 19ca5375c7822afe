"""The two database roles, made by the SQL in docs/operators/security.md."""

from __future__ import annotations

import os
import re
import secrets
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

import psycopg
from django.db import connection

from sarvex.database import privileges
from sarvex.dev import postgres
from sarvex.dev.server_paths import server_paths
from sarvex.dev.servers import CHECKOUT
from tests.support.database.databases import database_url_of, own_database

PASSWORD = "only-for-tests"


def documented_sql() -> list[str]:
    """Return the page's scripts. The first one creates the roles and the database."""
    page = (CHECKOUT / "docs/operators/security.md").read_text("utf-8")
    section = page.partition("\n## Database roles\n")[2].partition("\n## ")[0]
    return re.findall(r"```sql\n(.*?)```", section, re.DOTALL)


@dataclass(frozen=True)
class Roles:
    """Unique names for the page's roles and database, since all tests share one server."""

    owner: str
    app: str
    database: str

    def url(self, role: str) -> str:
        return _with_credentials(database_url_of(self.database), role, PASSWORD)

    def execute(self, session: psycopg.Connection, script: str) -> None:
        names = {"sarvex_owner": self.owner, "sarvex_app": self.app, "sarvex": self.database}
        script = re.sub(r"\bsarvex\w*", lambda name: names[name[0]], script)
        for statement in script.replace("…", PASSWORD).split(";")[:-1]:
            session.execute(statement)

    def grant(self, owner: psycopg.Connection) -> None:
        privileges.grant(owner.cursor(), self.app)


@contextmanager
def documented_roles() -> Iterator[Roles]:
    """Run the superuser's script, which leaves an empty database without grants."""
    suffix = secrets.token_hex(4)
    roles = Roles(f"owner_{suffix}", f"app_{suffix}", f"roles_{suffix}")
    with psycopg.connect(superuser_url(), autocommit=True) as superuser:
        roles.execute(superuser, documented_sql()[0])
        try:
            yield roles
        finally:
            superuser.execute(f"DROP DATABASE IF EXISTS {roles.database} WITH (FORCE)")
            superuser.execute(f"DROP ROLE {roles.owner}, {roles.app}")


@contextmanager
def as_app_role(database: str) -> Iterator[psycopg.Connection]:
    """Connect Django to a new database as the app role; yield a connection of the owner.

    The database is a copy of the migrated template, so the tests' usual role is its owner.
    """
    with (
        documented_roles() as roles,
        own_database(database) as url,
        psycopg.connect(url, autocommit=True) as owner,
    ):
        Roles(owner.info.user, roles.app, database).grant(owner)
        with connected_as(roles.app, PASSWORD):
            yield owner


@contextmanager
def as_owner_role() -> Iterator[None]:
    """Inside `as_app_role`, connect Django as the owner again."""
    account = psycopg.conninfo.conninfo_to_dict(os.environ["DATABASE_URL"])
    with connected_as(account["user"], account.get("password", "")):
        yield


@contextmanager
def connected_as(user: str, password: str) -> Iterator[None]:
    def connect(**account: str) -> None:
        connection.close()
        connection.close_pool()
        connection.settings_dict.update(account)

    before = {name: connection.settings_dict[name] for name in ("USER", "PASSWORD")}
    connect(USER=user, PASSWORD=password)
    try:
        yield
    finally:
        connect(**before)


def superuser_url() -> str:
    """On a server that the environment names, the tests' own role must be a superuser."""
    paths, url = server_paths(Path(os.environ["SARVEX_HOME"])), os.environ["DATABASE_URL"]
    if not postgres.running(paths):
        return url
    return _with_credentials(url, postgres.OWNER, postgres._passwords(paths)[postgres.OWNER])


def _with_credentials(url: str, user: str, password: str) -> str:
    parts = urlsplit(url)
    return parts._replace(netloc=f"{user}:{password}@{parts.netloc.rpartition('@')[2]}").geturl()
