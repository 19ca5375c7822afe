"""PgBouncer in transaction mode, in front of a test's PostgreSQL."""

from __future__ import annotations

import os
import shutil
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import psycopg
from psycopg.conninfo import conninfo_to_dict

from tests.support.deployment.processes import end, free_port
from tests.support.runner.timeouts import TEST_TIMEOUT

# With only three server connections, a client's transactions rarely share one.
CONFIGURATION = """
[databases]
* = host={host} port={port} user={user} password={password}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = {own_port}
unix_socket_dir =
auth_type = any
pool_mode = transaction
default_pool_size = 3
server_login_retry = 0
"""


@contextmanager
def pgbouncer(database_url: str, folder: Path) -> Iterator[str]:
    """Run PgBouncer, and yield the URL of the same database through it."""
    program = shutil.which("pgbouncer", path=f"{os.environ['PATH']}:/usr/sbin")
    assert program, "no PgBouncer on this machine: run `sh sarvex/dev/package.sh pgbouncer`"
    server, own_port = conninfo_to_dict(database_url), free_port()
    config_file = folder / "pgbouncer.ini"
    config_file.write_text(CONFIGURATION.format(own_port=own_port, **server))
    command = [program, str(config_file)]
    if os.getuid() == 0:  # PgBouncer refuses to run as root
        shutil.chown(folder, "nobody")
        command[1:1] = ["--user", "nobody"]
    url = f"postgresql://anybody@127.0.0.1:{own_port}/{server['dbname']}"
    process = subprocess.Popen(command, stderr=subprocess.DEVNULL, start_new_session=True)
    try:
        wait_for(url)
        yield url
    finally:
        end(process)


def wait_for(url: str) -> None:
    """Wait until the database accepts connections."""
    deadline = time.monotonic() + TEST_TIMEOUT
    while True:
        try:
            psycopg.connect(url).close()
        except psycopg.OperationalError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.02)
        else:
            return
