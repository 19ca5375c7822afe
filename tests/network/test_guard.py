"""The network guard. These tests send nothing even if it is broken.

Their sockets are closed, and their host names are malformed, so the resolver is never asked.
"""

from __future__ import annotations

import asyncio
import os
import socket
import subprocess
import sys

import pytest

from sarvex.dev.servers import CHECKOUT
from tests.network.guard import NetworkBlocked, is_loopback
from tests.network.plugin import BLOCKED, installer_environment

pytestmark = pytest.mark.slow

OUTSIDE = ("192.0.2.1", 9)  # reserved for documentation
TOO_LONG = b"a" * 300  # does not fit into a DNS query
SWALLOW_ERROR = f"""
import contextlib, socket
closed = socket.socket()
closed.close()
with contextlib.suppress(OSError):
    closed.connect({OUTSIDE})
"""


@pytest.fixture
def blocked(request):
    """Return a function that consumes the guard's log, so that its entries do not fail the test."""
    return request.config.stash[BLOCKED].read


def closed_socket(kind=socket.SOCK_STREAM):
    with socket.socket(type=kind) as closed:
        closed.setblocking(False)
    return closed


class TestLoopback:
    @pytest.mark.parametrize("host", ["127.0.0.2", "::1", "::ffff:127.0.0.1", b"LOCALHOST"])
    def test_includes(self, host):
        assert is_loopback(host)

    @pytest.mark.parametrize(
        "host", ["", "10.0.0.1", "fe80::1", "::ffff:10.0.0.1", "127.0.0.1.example", "<broadcast>"]
    )
    def test_excludes(self, host):
        assert not is_loopback(host)


class TestGuard:
    @pytest.mark.parametrize(
        ("kind", "method", "arguments"),
        [
            (socket.SOCK_STREAM, "connect", [OUTSIDE]),
            (socket.SOCK_STREAM, "connect", [(TOO_LONG, 9)]),
            (socket.SOCK_STREAM, "connect_ex", [OUTSIDE]),
            (socket.SOCK_DGRAM, "sendto", [b"", OUTSIDE]),
            (socket.SOCK_DGRAM, "sendto", [b"", 0, OUTSIDE]),
            (socket.SOCK_DGRAM, "sendmsg", [[b""], [], 0, OUTSIDE]),
        ],
    )
    def test_blocks_connections_and_datagrams(self, blocked, kind, method, arguments):
        with pytest.raises(NetworkBlocked):
            getattr(closed_socket(kind), method)(*arguments)
        assert blocked().startswith(f"{method} {arguments[-1]}")

    @pytest.mark.parametrize(
        ("function", "arguments"),
        [
            ("getaddrinfo", [TOO_LONG, 9]),
            ("gethostbyname", [TOO_LONG]),
            ("gethostbyname_ex", [TOO_LONG]),
            ("gethostbyaddr", [TOO_LONG]),
            ("getnameinfo", [(TOO_LONG, 9), 0]),
        ],
    )
    def test_blocks_name_lookups(self, blocked, function, arguments):
        with pytest.raises(NetworkBlocked):
            getattr(socket, function)(*arguments)
        assert blocked().startswith(function)

    def test_blocks_asyncio(self, blocked):
        async def connect():
            await asyncio.get_running_loop().sock_connect(closed_socket(), OUTSIDE)

        with pytest.raises(NetworkBlocked):
            asyncio.run(connect())
        assert str(OUTSIDE) in blocked()

    @pytest.mark.parametrize("environment", [None, {}, {"PYTHONPATH": "/nowhere"}])
    def test_covers_subprocesses_and_their_children(self, blocked, environment):
        parent = "import subprocess, sys; subprocess.run(sys.argv[1:], env={}, check=True)"
        command = [sys.executable, "-c", parent, sys.executable, "-c", SWALLOW_ERROR]

        subprocess.run(command, env=environment, check=True)

        assert str(OUTSIDE) in blocked()

    def test_exempts_package_installers(self, blocked):
        command = [sys.executable, "-c", SWALLOW_ERROR]

        subprocess.run(command, env=installer_environment(), check=True)

        assert blocked() == ""

    def test_fails_only_the_test_that_swallows_the_error(self, tmp_path):
        (tmp_path / "test_example.py").write_text(
            f"import os\ndef test_swallows(): exec({SWALLOW_ERROR!r})\n"
            "def test_has_no_proxy(): assert 'https_proxy' not in os.environ\n"
        )
        environment = {
            "PATH": os.defpath,
            "PYTHONPATH": str(CHECKOUT),
            "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
            "https_proxy": "http://127.0.0.1:9",
        }

        result = subprocess.run(
            [sys.executable, "-m", "pytest", "-p", "tests.network.plugin"],
            cwd=tmp_path,
            env=environment,
            capture_output=True,
            text=True,
        )

        assert "1 failed, 1 passed" in result.stdout
        assert f"Blocked network access: connect {OUTSIDE}" in result.stdout
