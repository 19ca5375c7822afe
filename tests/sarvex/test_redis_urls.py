"""The cache, workers and beat reach Redis over a Unix socket and over verified TLS."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import tempfile
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace

import pytest
import redis
from celery import Celery
from django.db import connection
from kombu.exceptions import OperationalError

from idempotency.redis_client import redis_client
from sarvex.dev.servers import CHECKOUT
from sarvex.dev.tether import tethered
from sarvex.heartbeats import _REDIS_KEY
from tests.orders.webhooks.receivers import certificate_for
from tests.support.database.databases import database_url_of
from tests.support.deployment.processes import end, free_port
from tests.support.runner.timeouts import eventually

pytestmark = pytest.mark.system

PASSWORD, ENCODED_PASSWORD = "p@ss/;+1", "p%40ss%2F%3B%2B1"
TLS = "rediss://:{password}@localhost:{port}/3"
VERIFIED = TLS + "?ssl_ca_certs={certificate}"
UNIX = "unix://default:{password}@{socket}?db=3"


@contextmanager
def process(*command, **environment):
    child = subprocess.Popen(
        command,
        cwd=CHECKOUT,
        env={**os.environ, **environment},
        start_new_session=True,
        preexec_fn=tethered(signal.SIGTERM),
    )
    try:
        yield
    finally:
        end(child)


@pytest.fixture(scope="module")
def redis_server():
    """Run Debian's Redis, because the embedded server has no TLS."""
    with tempfile.TemporaryDirectory() as folder:  # pytest's are too long for a socket's path
        certificate = certificate_for("localhost", Path(folder))
        port, socket = free_port(), Path(folder, "redis.sock")
        options = {
            "dir": folder,
            "bind": "127.0.0.1",
            "port": 0,
            "unixsocket": socket,
            "requirepass": PASSWORD,
            "tls-port": port,
            "tls-cert-file": certificate,
            "tls-key-file": certificate,
            "tls-auth-clients": "no",
        }
        arguments = [part for name, value in options.items() for part in (f"--{name}", str(value))]
        with (
            process("redis-server", *arguments),
            redis.Redis(unix_socket_path=str(socket), password=PASSWORD, db=3) as client,
        ):
            eventually(socket.exists)
            values = {"certificate": certificate, "port": port, "socket": socket}
            yield SimpleNamespace(
                client=client, url=lambda url: url.format(password=ENCODED_PASSWORD, **values)
            )


@pytest.fixture
def clients(redis_server, load_settings, settings):
    """Return a function that gives the cache client and broker connection for a REDIS_URL."""

    @contextmanager
    def clients(url):
        loaded = load_settings("", REDIS_URL=redis_server.url(url))
        settings.REDIS_URL = loaded.REDIS_URL
        app = Celery(set_as_current=False, fixups=[])
        app.config_from_object(vars(loaded), namespace="CELERY")
        with redis_client.__wrapped__() as cache, app.connection_for_write() as broker:
            yield cache, broker

    redis_server.client.flushall()
    return clients


@pytest.mark.parametrize(
    "url",
    [
        UNIX,
        "unix://{socket}?db=3&password={password}",
        VERIFIED,
        VERIFIED + "&ssl_cert_reqs=CERT_REQUIRED&socket_timeout=30",
        TLS + "?ssl_cert_reqs=none",
    ],
)
def test_cache_and_broker_use_the_same_database(clients, redis_server, url):
    with clients(url) as (cache, broker):
        cache.set("cached", 1)
        broker.SimpleQueue("queued").put("message")

    assert redis_server.client.exists("cached", "queued") == 2


@pytest.mark.parametrize(
    ("url", "reason"),
    [(TLS, "self-signed"), (VERIFIED.replace("localhost", "127.0.0.1"), "IP address mismatch")],
)
def test_cache_and_broker_reject_an_untrusted_certificate(clients, url, reason):
    with clients(url) as (cache, broker):
        with pytest.raises(redis.ConnectionError, match=reason):
            cache.ping()
        with pytest.raises(OperationalError, match=reason):
            broker.ensure_connection(max_retries=0)


@pytest.mark.extended
@pytest.mark.usefixtures("alone")
@pytest.mark.parametrize("url", [UNIX, VERIFIED])
def test_a_worker_runs_what_beat_schedules(redis_server, settings, tmp_path, url):
    redis_server.client.flushall()
    sarvex = (sys.executable, "-m", "sarvex")
    environment = {
        "REDIS_URL": redis_server.url(url),
        # An empty database: the worker must find no other test's operations to send.
        "DATABASE_URL": database_url_of(connection.settings_dict["NAME"]),
        **dict.fromkeys(settings.API_BASE_SETTINGS.values(), "http://127.0.0.1:9"),
        "SARVEX_HOME": str(tmp_path),
    }

    with (
        process(*sarvex, "worker", "--queues=celery", "--concurrency=1", **environment),
        process(*sarvex, "beat", **environment),
    ):
        eventually(lambda: redis_server.client.hexists(_REDIS_KEY, "idempotency.deliver_due"))
