"""Initialise, start and stop the embedded PostgreSQL. The caller holds the home's lock."""

from __future__ import annotations

import json
import secrets
import shutil
import signal
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import quote

import psycopg
from psycopg import sql

from sarvex.dev import liveness, spawning
from sarvex.dev.errors import DevError
from sarvex.dev.ports import port_for
from sarvex.dev.programs import postgres_programs
from sarvex.dev.server_paths import ServerPaths

START_TIMEOUT = 300.0  # seconds; crash recovery can be slow
OWNER = "postgres"  # the superuser, used only to create the role and database below
ROLE = DATABASE = "sarvex"

SETTINGS = {
    "listen_addresses": "127.0.0.1",
    "max_connections": "200",  # for web threads, workers, parallel tests and psql
    "shared_buffers": "128MB",
    "fsync": "on",  # the default; a stored response must survive a power failure
    "timezone": "UTC",
    "log_timezone": "UTC",
    "log_line_prefix": "%m [%p] ",
    "log_checkpoints": "off",
    "log_min_duration_statement": "500ms",  # no normal statement takes this long
    # Log errors without rows, statements and parameters, which contain personal data and secrets.
    "log_error_verbosity": "terse",
    "log_min_error_statement": "panic",
    "log_parameter_max_length": "0",
}


@dataclass(frozen=True)
class RunningPostgres:
    pid: int
    port: int


def running(places: ServerPaths) -> RunningPostgres | None:
    """Return the data folder's running postmaster, if any. The pid file may be stale."""
    lines = _pid_file(places)
    if len(lines) < 4 or not lines[0].isdigit() or not lines[3].isdigit():
        return None
    pid, port = int(lines[0]), int(lines[3])
    return RunningPostgres(pid, port) if liveness.runs_in(pid, places.postgres_data) else None


def start(places: ServerPaths, *, tethered: bool) -> RunningPostgres:
    """Start the server, initialising it if necessary, and wait until it accepts connections.

    Raises:
        Refused: the server did not start. The message has PostgreSQL's reason.
    """
    programs = postgres_programs(places)
    if not places.postgres_data.exists():
        _initialise(places, programs)
    server = running(places) or _start_postmaster(places, programs, tethered=tethered)
    deadline = time.monotonic() + START_TIMEOUT
    while not _is_ready(places, programs, server):
        if time.monotonic() > deadline or not liveness.is_alive(server.pid):
            raise DevError(f"PostgreSQL is not responding: see {_log(places)}")
        time.sleep(0.02)
    _make_role_and_database(places, server)
    return server


def stop(places: ServerPaths) -> None:
    """Stop the server with a fast shutdown, which ends sessions and keeps all commits."""
    server = running(places)
    if server is None:
        return
    liveness.terminate(
        server.pid,
        (signal.SIGINT, 30.0),  # fast shutdown
        (signal.SIGQUIT, 5.0),  # immediate: recovery at the next start
        (signal.SIGKILL, 5.0),
    )


def url(places: ServerPaths, server: RunningPostgres) -> str:
    """Return the URL of the application's role on its database."""
    password = quote(_passwords(places)[ROLE], safe="")
    return f"postgresql://{ROLE}:{password}@127.0.0.1:{server.port}/{DATABASE}"


def _initialise(paths: ServerPaths, programs: Path) -> None:
    """Run initdb in a temporary folder and rename it, so that the data is never incomplete."""
    for leftover in paths.root.glob("postgres.new-*"):
        shutil.rmtree(leftover)  # from an interrupted start; the lock rules out a current one
    temp_dir = paths.root / f"postgres.new-{secrets.token_hex(4)}"
    temp_dir.mkdir(mode=0o700)
    passwords = {OWNER: secrets.token_urlsafe(24), ROLE: secrets.token_urlsafe(24)}
    password_file = temp_dir.with_suffix(".password")
    password_file.touch(mode=0o600)
    password_file.write_text(passwords[OWNER], encoding="ascii")
    for path in (temp_dir, password_file):
        paths.account.own(path)
    command: list[str | Path] = [
        programs / "initdb",
        f"--pgdata={temp_dir}",
        f"--username={OWNER}",
        f"--pwfile={password_file}",
        "--auth=scram-sha-256",
        "--encoding=UTF8",
        "--locale=C",
        "--locale-provider=builtin",
        "--builtin-locale=C.UTF-8",
    ]
    try:
        spawning.run(command, paths.account, _log(paths), failure="initdb failed")
    finally:
        password_file.unlink()
    passwords_path = temp_dir / "sarvex-passwords.json"
    passwords_path.touch(mode=0o600)
    passwords_path.write_text(json.dumps(passwords), encoding="ascii")
    temp_dir.rename(paths.postgres_data)


def _start_postmaster(paths: ServerPaths, programs: Path, *, tethered: bool) -> RunningPostgres:
    """Start a postmaster, retrying while the previous one is still shutting down."""
    deadline = time.monotonic() + START_TIMEOUT
    while True:
        _clear_stale_pid_file(paths, deadline)
        port = port_for(paths.home, "postgres")
        settings = SETTINGS | {"port": str(port), "unix_socket_directories": str(paths.sockets)}
        command: list[str | Path] = [programs / "postgres", "-D", paths.postgres_data]
        command += [f"--{name}={value}" for name, value in settings.items()]
        log_size = _size(_log(paths))
        child = spawning.start(
            command,
            paths.account,
            _log(paths),
            parent_death_signal=signal.SIGINT if tethered else None,
        )
        server = RunningPostgres(child.pid, port)
        while child.poll() is None:
            if _is_ready(paths, programs, server) and running(paths) == server:
                return server
            if time.monotonic() > deadline:
                raise DevError(f"PostgreSQL did not become ready: see {_log(paths)}")
            time.sleep(0.02)
        log_text = _log(paths).read_bytes()[log_size:].decode("utf-8", "replace")
        if not _is_transient(log_text) or time.monotonic() > deadline:
            raise DevError(f"PostgreSQL failed to start: {_reason(log_text)} (see {_log(paths)})")
        time.sleep(0.2)


def _is_transient(log_text: str) -> bool:
    """Whether startup failed because of a previous server's resources or a port conflict."""
    phrases = ("lock file", "is still in use", "could not bind", "could not create any TCP/IP")
    return any(phrase in log_text for phrase in phrases)


def _clear_stale_pid_file(paths: ServerPaths, deadline: float) -> None:
    """Remove a pid file whose process has exited, even if its id has been reused.

    PostgreSQL trusts any process with that id, for example after a reboot. Wait until no process
    uses the data folder, because backends can outlive a killed postmaster.
    """
    if not _pid_file(paths):
        return
    while left := liveness.workers_of(paths.postgres_data):
        if time.monotonic() > deadline:
            raise DevError(
                f"processes {left} of an earlier PostgreSQL are still running: stop them manually"
            )
        time.sleep(0.1)
    (paths.postgres_data / "postmaster.pid").unlink(missing_ok=True)


def _pid_file(paths: ServerPaths) -> list[str]:
    try:
        return (paths.postgres_data / "postmaster.pid").read_text("utf-8").splitlines()
    except FileNotFoundError:
        return []


def _is_ready(paths: ServerPaths, programs: Path, server: RunningPostgres) -> bool:
    """Check over this home's Unix socket, since another server could have taken the port."""
    result = subprocess.run(
        [
            programs / "pg_isready",
            *("--quiet", "--timeout=2", f"--host={paths.sockets}", f"--port={server.port}"),
        ],
        env=spawning.environment(),
        stdin=subprocess.DEVNULL,
        check=False,
        **paths.account.spawn_arguments(),
    )
    return result.returncode == 0


def _make_role_and_database(paths: ServerPaths, server: RunningPostgres) -> None:
    """Create the application's unprivileged role and its database, if they are missing."""
    passwords = _passwords(paths)
    with psycopg.connect(
        host=str(paths.sockets),
        port=server.port,
        user=OWNER,
        password=passwords[OWNER],
        dbname=OWNER,
        autocommit=True,
        connect_timeout=int(START_TIMEOUT),
    ) as connection:
        if not connection.execute("select 1 from pg_roles where rolname = %s", [ROLE]).fetchone():
            # CREATEDB: the tests make their own databases.
            statement = sql.SQL("create role {} login createdb password {}")
            connection.execute(statement.format(sql.Identifier(ROLE), passwords[ROLE]))
        query = "select 1 from pg_database where datname = %s"
        if not connection.execute(query, [DATABASE]).fetchone():
            statement = sql.SQL("create database {} owner {}")
            connection.execute(statement.format(sql.Identifier(DATABASE), sql.Identifier(ROLE)))


def _passwords(paths: ServerPaths) -> dict[str, str]:
    passwords_path = paths.postgres_data / "sarvex-passwords.json"
    passwords: dict[str, str] = json.loads(passwords_path.read_text("ascii"))
    return passwords


def _log(paths: ServerPaths) -> Path:
    return paths.logs / "postgres.log"


def _size(path: Path) -> int:
    return path.stat().st_size if path.exists() else 0


def _reason(log_text: str) -> str:
    lines = [line for line in log_text.splitlines() if "FATAL" in line or "PANIC" in line]
    return (lines or log_text.splitlines() or ["no reason given"])[-1].partition("] ")[
        2
    ] or log_text[-200:]
