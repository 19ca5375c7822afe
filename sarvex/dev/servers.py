"""The embedded servers of a home: `python -m sarvex.dev.servers start|stop|status`."""

from __future__ import annotations

import argparse
import fcntl
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from sarvex.config.readers import home_folder
from sarvex.config.variables import variables
from sarvex.dev import endpoints, postgres, spawning, valkey
from sarvex.dev.endpoints import Endpoints
from sarvex.dev.errors import DevError
from sarvex.dev.server_paths import ServerPaths, server_paths
from sarvex.installation import IMPORT_ROOT

CHECKOUT = IMPORT_ROOT


def start(home: Path, *, kept: bool, database: bool = True, redis: bool = True) -> Endpoints:
    """Start the requested servers if they are not running, and return their endpoints.

    Concurrent callers get the same servers. On Linux, servers that are not `kept` exit with this
    process, even if it is killed.

    Raises:
        Refused: one of them cannot be started.
    """
    paths = server_paths(home)
    with _locked(home):
        services = endpoints.read(home) or Endpoints()
        if database:
            server = postgres.start(paths, tethered=not kept)
            # A running server that was started as `kept` stays so.
            kept = kept or (services.kept and services.postgres_pid == server.pid)
            url = postgres.url(paths, server)
            services = replace(services, database_url=url, postgres_pid=server.pid)
        if redis:
            cache = valkey.start(paths, tethered=not kept)
            kept = kept or (services.kept and services.valkey_pid == cache.pid)
            services = replace(services, redis_url=valkey.url(cache), valkey_pid=cache.pid)
        services = replace(services, kept=kept)
        endpoints.write(home, services)
    return services


def stop(home: Path) -> None:
    """Stop both servers of this home, even if another process started them."""
    paths = server_paths(home)
    with _locked(home):
        valkey.stop(paths)
        postgres.stop(paths)
        endpoints.clear(home)
    spawning.reap_exited()


def are_up(home: Path) -> bool:
    paths = server_paths(home)
    return postgres.running(paths) is not None and valkey.running(paths) is not None


def data_location_notice(places: ServerPaths) -> str | None:
    """Return a notice if the servers' data is outside the home."""
    if not places.is_external:
        return None
    return (
        f"the server account {places.account.name} cannot access {places.home}: server data is in"
        f" {places.root}"
    )


@contextmanager
def _locked(home: Path) -> Iterator[None]:
    """Lock the home's servers. The kernel releases the lock if the process dies."""
    descriptor = os.open(home / "servers.lock", os.O_RDWR | os.O_CREAT, 0o600)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        yield
    finally:
        os.close(descriptor)


def default_home() -> Path:
    """SARVEX_HOME from the environment or `.env`, or `.sarvex` in the working folder."""
    variables.load_file()
    return home_folder()


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m sarvex.dev.servers", description=__doc__)
    parser.add_argument("verb", choices=["start", "stop", "status"])
    parser.add_argument("--home", type=Path, default=default_home(), help="default: SARVEX_HOME")
    arguments = parser.parse_args()
    home = arguments.home.absolute()
    try:
        if arguments.verb == "start":
            services = start(home, kept=True)
            if line := data_location_notice(server_paths(home)):
                print(line)
            print(f"DATABASE_URL={services.database_url}\nREDIS_URL={services.redis_url}")
        elif arguments.verb == "stop":
            stop(home)
            print(f"the servers of {home} are stopped")
        elif are_up(home):
            print(f"the servers of {home} are up")
        else:
            sys.exit(f"the servers of {home} are not running")
    except DevError as error:
        sys.exit(f"servers: {error}")


if __name__ == "__main__":
    main()
