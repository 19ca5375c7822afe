"""The files in SARVEX_HOME from which the settings read the embedded servers' URLs."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict, dataclass
from pathlib import Path

from sarvex.dev.private import write_private
from sarvex.home import read_env


@dataclass(frozen=True)
class Endpoints:
    """The URLs and process ids of a home's embedded servers."""

    database_url: str = ""
    redis_url: str = ""
    postgres_pid: int = 0
    valkey_pid: int = 0
    kept: bool = False  # `make run` leaves these servers running when it exits


def path_in(home: Path) -> Path:
    return home / "env"


def read(home: Path) -> Endpoints | None:
    """Return the saved endpoints, or None if the servers were stopped or never started."""
    variables = read_env(path_in(home))
    if not variables:
        return None
    return Endpoints(
        database_url=variables.get("DATABASE_URL", ""),
        redis_url=variables.get("REDIS_URL", ""),
        postgres_pid=int(variables.get("POSTGRES_PID", 0)),
        valkey_pid=int(variables.get("VALKEY_PID", 0)),
        kept="KEPT" in variables,
    )


def write(home: Path, endpoints: Endpoints) -> None:
    """Save the endpoints atomically. They contain passwords, so the file is private."""
    variables = {name.upper(): value for name, value in asdict(endpoints).items() if value}
    _write_env(path_in(home), variables)


def clear(home: Path) -> None:
    path_in(home).unlink(missing_ok=True)


def write_sandbox(
    home: Path, *, url: str, database_url: str, api_bases: Mapping[str, str] | None = None
) -> None:
    """Record the stack's database, its Stripe `url` and its other `*_API_BASE` settings.

    The record applies only while `make run` holds the home's lock.
    """
    values = {**(api_bases or {}), "STRIPE_API_BASE": url, "DATABASE_URL": database_url}
    _write_env(home / "sandbox.env", values)


def clear_sandbox(home: Path) -> None:
    """Delete the saved sandbox URLs."""
    (home / "sandbox.env").unlink(missing_ok=True)


def _write_env(path: Path, values: Mapping[str, object]) -> None:
    write_private(path, "".join(f"{name}={value}\n" for name, value in values.items()))
