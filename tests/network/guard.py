"""Block and record every connection, datagram and name look-up that would leave loopback.

Subprocesses load a copy of this file as `sitecustomize`, so it uses only the standard library.

It wraps the `socket` module because an audit hook is not enough: `connect` resolves a host name
before it raises its event, and the event of `getaddrinfo` omits AI_NUMERICHOST. Sockets that native
code opens itself, such as libpq's, are not covered.
"""

from __future__ import annotations

import os
import socket
import subprocess
import sys
from contextlib import suppress
from functools import wraps
from ipaddress import ip_address
from pathlib import Path

LOG = "blocked.log"
EXEMPT = "SARVEX_TESTS_PACKAGE_INSTALLER"


class NetworkBlocked(OSError):
    """A test tried to reach a host outside loopback."""


def install(folder):
    """Guard this process and its Python descendants. `folder` holds `sitecustomize` and the log."""

    def block(call, target):
        message = f"{call} {target!r} in process {os.getpid()} ({' '.join(sys.orig_argv)[:120]!r})"
        with (folder / LOG).open("a", encoding="utf-8") as log:
            log.write(f"{message}\n")
        raise NetworkBlocked(f"Tests may only use loopback: {message}")

    # Each method takes its address as the last of at least this many arguments.
    for name, count in {"connect": 1, "connect_ex": 1, "sendto": 2, "sendmsg": 4}.items():
        setattr(socket.socket, name, _guard_method(getattr(socket.socket, name), count, block))
    for name in ("gethostbyname", "gethostbyname_ex", "gethostbyaddr"):
        setattr(socket, name, _guard_host_lookup(getattr(socket, name), block))
    socket.getaddrinfo = _guard_getaddrinfo(socket.getaddrinfo, block)
    socket.getnameinfo = _guard_getnameinfo(socket.getnameinfo, block)
    subprocess.Popen.__init__ = _guard_popen(subprocess.Popen.__init__, folder)
    os.environ["PYTHONPATH"] = _python_path(os.environ, folder)


def is_loopback(host):
    name = _text(host)
    try:
        address = ip_address(name)
    except ValueError:
        return name == "localhost"
    return (getattr(address, "ipv4_mapped", None) or address).is_loopback


def _text(host):
    return (host if isinstance(host, str) else host.decode("latin-1")).lower()


def _is_this_machine(host):
    """Whether the name may be resolved as `localhost`. Mail libraries look up the machine's own."""
    return is_loopback(host) or _text(host) == socket.gethostname().lower()


def _guard_method(original, count, block):
    @wraps(original)
    def guarded(self, *args):
        address = args[-1] if len(args) >= count else None
        if address and self.family != socket.AF_UNIX and not is_loopback(address[0]):
            block(original.__name__, address)
        return original(self, *args)

    return guarded


def _guard_host_lookup(original, block):
    @wraps(original)
    def guarded(host):
        if not _is_this_machine(host):
            block(original.__name__, host)
        return original("localhost")

    return guarded


def _guard_getaddrinfo(original, block):
    @wraps(original)
    def guarded(host, port, family=0, type=0, proto=0, flags=0):  # noqa: A002
        if host is None or flags & socket.AI_NUMERICHOST:
            return original(host, port, family, type, proto, flags)
        with suppress(socket.gaierror):  # parsing an IP address sends nothing
            return original(host, port, family, type, proto, flags | socket.AI_NUMERICHOST)
        if _text(host).endswith(".invalid"):  # never resolves: RFC 6761, section 6.4
            raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
        if not _is_this_machine(host):
            block("getaddrinfo", host)
        return original("localhost", port, family, type, proto, flags)

    return guarded


def _guard_getnameinfo(original, block):
    @wraps(original)
    def guarded(address, flags):
        if not is_loopback(address[0]) and not flags & socket.NI_NUMERICHOST:
            block("getnameinfo", address)
        return original(address, flags | socket.NI_NUMERICHOST)

    return guarded


def _guard_popen(original, folder):
    """Pass the guard on even to a process that is given an environment of its own."""

    @wraps(original)
    def guarded(self, *args, env=None, **options):
        env = os.environ if env is None else env
        original(self, *args, env={**env, "PYTHONPATH": _python_path(env, folder)}, **options)

    return guarded


def _python_path(environment, folder):
    paths = [path for path in str(environment.get("PYTHONPATH", "")).split(os.pathsep) if path]
    return os.pathsep.join(paths if str(folder) in paths else [str(folder), *paths])


if __name__ == "sitecustomize" and EXEMPT not in os.environ:
    install(Path(__file__).parent)
