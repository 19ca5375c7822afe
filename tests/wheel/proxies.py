"""Debian's Caddy and nginx, run with the shipped configurations on loopback.

Only listening addresses and the paths of certificates and logs are replaced.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import socket
import ssl
from contextlib import closing, contextmanager
from dataclasses import dataclass
from http.client import HTTPSConnection
from pathlib import Path

import requests

from sarvex.dev.account import server_account
from tests.support.deployment.processes import free_port, started
from tests.support.runner.timeouts import TEST_TIMEOUT, eventually
from tests.wheel.installations import run

HOST = "localhost"  # no public CA certifies this name, so Caddy would not ask one
FILES = {"caddy": "Caddyfile", "nginx": "nginx.conf"}
# In place of /etc/nginx/nginx.conf.
NGINX_MAIN = """
daemon off;
pid nginx.pid;
events { worker_connections 768; }
http {
    access_log default.log;
    client_body_temp_path body;
    fastcgi_temp_path fastcgi;
    proxy_temp_path proxy;
    scgi_temp_path scgi;
    uwsgi_temp_path uwsgi;
    include nginx.conf;
}
"""


@dataclass
class Proxy:
    name: str
    folder: Path
    certificate: Path
    port: int
    http_port: int

    @property
    def url(self):
        return f"https://{HOST}:{self.port}"

    @property
    def logs(self):
        return "".join(path.read_text() for path in self.folder.glob("*.log"))

    def session(self):
        session = requests.Session()
        session.verify, session.trust_env = str(self.certificate), False
        return session

    def begin_post(self, path, *, length, headers=()):
        """Send the headers and the first byte of a body."""
        context = ssl.create_default_context(cafile=self.certificate)
        connection = HTTPSConnection(HOST, self.port, context=context, timeout=TEST_TIMEOUT)
        connection.request("POST", path, b"{", {"Content-Length": str(length), **dict(headers)})
        return closing(connection)


def program(name):
    path = shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin")
    assert path, f"{name} is not installed: run `make system-packages`"
    return path


@contextmanager
def running_proxy(name, configuration, *, folder, certificate, port):
    """Run the proxy as an unprivileged user, with its files in a new `folder`."""
    proxy = Proxy(name, folder, certificate, port, free_port())
    account = server_account(folder)
    folder.mkdir()
    account.own(folder)
    options = account.spawn_arguments() | {"cwd": folder, "env": {"HOME": str(folder)}}
    command = {"caddy": _caddy, "nginx": _nginx}[name](proxy, configuration, options)
    with started(command, folder / "output.log", **options) as process:
        ports = (port, proxy.http_port)
        eventually(lambda: process.poll() is not None or all(map(is_listening, ports)))
        assert process.poll() is None, proxy.logs
        yield proxy


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def _caddy(proxy, text, options):
    caddy = program("caddy")
    text = _replace(text, r"(?m)^\{$", f"{{\nhttp_port {proxy.http_port}\nhttps_port {proxy.port}")
    text = _replace(text, rf"(?m)^{HOST}(:{proxy.port})? \{{$", r"\g<0>\nbind 127.0.0.1")
    text = _replace(text, r"# tls \S+ \S+", f"tls {proxy.certificate} {proxy.certificate}")
    version = re.findall(r"\d+", run(caddy, "version", **options))[:3]
    if tuple(map(int, version)) >= (2, 6, 4):
        text = _replace(text, r"# On Caddy 2\.6\.4 or later.*: (.*)\n.*\n.*", r"\1")
    (proxy.folder / "Caddyfile").write_text(text)
    adapted = json.loads(run(caddy, "adapt", "--config=Caddyfile", **options))
    assert adapted["admin"] == {"disabled": True}
    assert "acme" not in json.dumps(adapted)
    assert adapted["apps"]["tls"]["certificates"]["load_files"]
    return [caddy, "run", "--config=Caddyfile"]


def _nginx(proxy, text, options):
    text = _replace(text, r" *listen \[::\].*\n", "")
    text = _replace(text, r"listen 80\b", f"listen 127.0.0.1:{proxy.http_port}")
    text = _replace(text, rf"listen (443|{proxy.port})\b", f"listen 127.0.0.1:{proxy.port}")
    text = _replace(text, r"/etc/letsencrypt/\S+\.pem", str(proxy.certificate))
    text = _replace(text, "/var/log/nginx", str(proxy.folder))
    (proxy.folder / "nginx.conf").write_text(text)
    (proxy.folder / "main.conf").write_text(NGINX_MAIN)
    return [program("nginx"), "-p", proxy.folder, "-c", "main.conf", "-e", "main.log"]


def _replace(text, pattern, replacement):
    text, count = re.subn(pattern, replacement, text)
    assert count, f"the configuration has no {pattern}"
    return text
