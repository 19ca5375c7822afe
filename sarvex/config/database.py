"""Django's database settings, from DATABASE_URL and our defaults."""

from __future__ import annotations

import re
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from psycopg import ProgrammingError
from psycopg.conninfo import conninfo_to_dict

from sarvex.config.readers import env, env_int, seconds
from sarvex.config.variables import variables

# libpq parameters. DATABASE_URL overrides each of these and of SESSION_DEFAULTS.
CONNECTION_DEFAULTS = {
    "application_name": "sarvex",
    "connect_timeout": 5,
    # Detect a vanished server in seconds, not hours.
    "keepalives_idle": 10,
    "keepalives_interval": 5,
    "keepalives_count": 3,
    "tcp_user_timeout": 15_000,
}
# Server parameters, in milliseconds. Behind a pooler they are set on the role:
# docs/operators/database.md.
SESSION_DEFAULTS = {
    "lock_timeout": 5000,  # a row lock is held for one short phase
    "statement_timeout": 15_000,  # no statement of a request takes longer
    "idle_in_transaction_session_timeout": 15_000,  # a phase does no I/O but SQL
}


def database_settings(url: str, *, pooler: bool) -> dict[str, Any]:
    """Return an entry of DATABASES. `pooler` means PgBouncer in transaction mode."""
    database = _parse(url)
    return {
        **database,
        "ENGINE": "sarvex.database",
        "ATOMIC_REQUESTS": False,
        "DISABLE_SERVER_SIDE_CURSORS": pooler,
        # Connections are kept by a pool, so that a thread that waits for a provider or for
        # another request holds none, and a burst is bounded here and not by the server's limit.
        "CONN_MAX_AGE": 0,
        "CONN_HEALTH_CHECKS": False,  # sarvex.database checks them without a round trip
        "OPTIONS": {
            **_connection_options(database, pooler=pooler),
            "pool": _pool(),
            # Recurring statements are prepared by PostgreSQL.
            "server_side_binding": True,
            "prepare_threshold": None if pooler else 3,
        },
    }


def _parse(url: str) -> dict[str, Any]:
    # django-environ loses the ports of some host lists, and keeps a socket path percent-encoded.
    parts = re.fullmatch(r"(\w+://(?:[^/?]*@)?)([^/?@]*[,%][^/?@]*)([/?].*)", url)
    try:
        if parts is None:
            return env.db_url_config(url)
        start, hosts, end = parts.groups()
        conninfo = conninfo_to_dict(f"postgresql://{hosts}")
        if not re.fullmatch(r"[\d,]*", ports := str(conninfo.get("port", ""))):
            raise ValueError  # noqa: TRY301
        return env.db_url_config(f"{start}host{end}") | {"HOST": conninfo["host"], "PORT": ports}
    except ValueError, KeyError, ProgrammingError:
        # The unreadable part may belong to the password.
        raise _invalid(
            "cannot be read: in its password, write / as %2F, @ as %40 and : as %3A"
        ) from None


def _connection_options(database: dict[str, Any], *, pooler: bool) -> dict[str, Any]:
    """Return our defaults, overridden by the URL's query."""
    options: dict[str, Any] = CONNECTION_DEFAULTS | database.get("OPTIONS", {})
    for name, default in CONNECTION_DEFAULTS.items():
        if isinstance(default, int) and not isinstance(options[name], int):
            raise _invalid(f"must have a whole number in {name}")
    if "," in (database["HOST"] or str(options.get("host", ""))):
        options.setdefault("target_session_attrs", "read-write")  # skip the standbys
    if not pooler:
        from_url = str(options.get("options", ""))
        named = re.findall(r"(?:^|\s)(?:-c\s*|--)([\w-]+)=", from_url)
        overridden = {name.lower().replace("-", "_") for name in named}
        defaults = [
            f"-c {name}={value}"
            for name, value in SESSION_DEFAULTS.items()
            if name not in overridden
        ]
        options["options"] = " ".join([*defaults, from_url]).strip()
    return options


def _invalid(problem: str) -> ImproperlyConfigured:
    return ImproperlyConfigured(f"{variables.label('DATABASE_URL')} {problem}")


def _pool() -> dict[str, Any]:
    return {
        "min_size": 1,
        "max_size": env_int("SARVEX_DB_CONNECTIONS", 12, max_value=500),
        # How long a request may wait for a connection: shorter than a client's timeout.
        "timeout": seconds("SARVEX_DB_WAIT", "5").total_seconds(),
        "max_lifetime": 3600.0,
        "max_idle": 300.0,
        # After this the next request reconnects at once. By default the pool backs off, and after
        # a minute's outage waits for another minute.
        "reconnect_timeout": 1.0,
    }
