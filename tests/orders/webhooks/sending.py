"""Send webhooks as the sending process does, and let time pass for them."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from threading import Event, Thread

from django.db import connection

from orders.models import WebhookEndpoint
from orders.webhooks.send import Sender
from sarvex.dev.servers import CHECKOUT
from sarvex.dev.tether import tethered
from tests.audit.rules import sql
from tests.orders.webhooks.receivers import Receiver
from tests.support.database.databases import database_url_of
from tests.support.runner.timeouts import TEST_TIMEOUT


def send_due() -> int:
    """Number and send all due events, and return the number of deliveries."""
    return Sender().run(Event(), once=True)


def sender_process() -> subprocess.Popen[bytes]:
    """Start a process that sends webhooks from this process's database."""
    return subprocess.Popen(
        [sys.executable, "manage.py", "deliver_webhooks"],
        cwd=CHECKOUT,
        env={**os.environ, "DATABASE_URL": database_url_of(connection.settings_dict["NAME"])},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        preexec_fn=tethered(signal.SIGKILL),
    )


@contextmanager
def sending() -> Iterator[None]:
    """Number and send events until the block ends, then wait for the sender to stop."""
    stop = Event()
    sender = Thread(target=lambda: Sender().run(stop), daemon=True)
    sender.start()
    try:
        yield
    finally:
        stop.set()
        sender.join(TEST_TIMEOUT)


def wait_for(shop: Receiver, count: int) -> None:
    """Wait until the receiver has `count` webhooks."""
    deadline = time.monotonic() + TEST_TIMEOUT
    while len(shop.received) < count:
        assert time.monotonic() < deadline, "timed out waiting for webhooks"
        time.sleep(0.01)


def let_time_pass(endpoint: WebhookEndpoint, seconds: float) -> None:
    """Age an endpoint's failures and pending deliveries."""
    interval = f"{seconds} seconds"
    sql(
        "UPDATE orders_webhookendpoint SET failing_since = failing_since - %s::interval,"
        " rests_until = rests_until - %s::interval WHERE id = %s",
        interval,
        interval,
        endpoint.id,
    )
    sql(
        "UPDATE orders_webhookdelivery SET due_at = due_at - %s::interval,"
        " lease_until = lease_until - %s::interval WHERE endpoint_id = %s",
        interval,
        interval,
        endpoint.id,
    )
