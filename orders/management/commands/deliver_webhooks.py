"""deliver_webhooks [--once]: send webhooks and email, and sync orders with stores."""

from __future__ import annotations

import math
import os
import signal
import time
from functools import partial
from threading import Event, Thread
from typing import Any

import structlog
from django.conf import settings
from django.core.management.base import CommandParser
from django.utils.module_loading import import_string

from audit.management.base import ENVIRONMENT, SarvexCommand
from idempotency.stopping import set_on_signals
from orders.core import lost_commits
from orders.due_work import SenderWatch
from orders.mails.deliver import Mailer
from orders.stores.sender import StoreSender, sync_due
from orders.webhooks.send import Sender

log = structlog.get_logger(__name__)

STORE_GRACE = 3.0  # seconds
HEARTBEAT_INTERVAL = 2.0  # seconds


class Command(SarvexCommand):
    help = "Deliver webhooks and email, and sync stores, until stopped."
    requires_system_checks = (ENVIRONMENT, "settings")

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--once", action="store_true", help="deliver everything that is due, then exit"
        )

    def handle(self, *args: Any, **options: Any) -> None:
        """On a stop signal, wait briefly for the deliveries in progress."""
        stop, once = Event(), options["once"]
        heartbeat, next_heartbeat = import_string(settings.WEBHOOK_HEARTBEAT), 0.0

        def note_heartbeat() -> None:
            nonlocal next_heartbeat
            if time.monotonic() >= next_heartbeat:
                next_heartbeat = time.monotonic() + HEARTBEAT_INTERVAL
                heartbeat()

        watch, stores = SenderWatch(stop), StoreSender()
        store_thread = Thread(target=_sync, args=[stores, watch, stop], name="stores", daemon=True)
        if once:
            sync_due()
        else:
            lost_commits.watch()
            set_on_signals(stop, signals=(signal.SIGTERM, signal.SIGINT))
            watch.start()
            store_thread.start()
        sender = Sender(partial(watch.wait, "webhooks", note_heartbeat))
        mailer = Mailer(stop, once=once, wait_for_work=partial(watch.wait, "mail"))
        mailer.start()
        sent = sender.run(stop, once=once, each_round=None if once else note_heartbeat)
        mailer.finish()
        if store_thread.is_alive():
            store_thread.join(STORE_GRACE)
        self.stdout.write(f"{sent} webhooks sent")
        if sender.is_waiting or stores.is_waiting:
            self.stdout.flush()
            os._exit(0)


def _sync(stores: StoreSender, watch: SenderWatch, stop: Event) -> None:
    """Exit on a crash, so that the process restarts instead of running without store sync."""
    try:
        watch.wait("stores", timeout=math.inf)  # without a store, hold no connection
        stores.run(stop, wait_for_work=partial(watch.wait, "stores"))
    except Exception:
        log.exception("store_sender_crashed")
        os._exit(1)
