"""deliver_webhooks [--once]: send webhooks and email, and sync orders with stores."""

from __future__ import annotations

import os
import signal
import time
from threading import Event, Thread
from typing import Any

import structlog
from django.conf import settings
from django.core.management.base import BaseCommand, CommandParser
from django.utils.module_loading import import_string

from idempotency.stopping import set_on_signals
from orders.mails.deliver import Postman
from orders.models import Store
from orders.stores.sender import TICK, StoreSender, sync_due
from orders.webhooks.send import Sender

log = structlog.get_logger(__name__)

STORE_GRACE = 3.0  # seconds
HEARTBEAT_INTERVAL = 2.0  # seconds


class Command(BaseCommand):
    help = "Deliver webhooks and email, and sync stores, until stopped."

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--once", action="store_true", help="deliver everything that is due, then exit"
        )

    def handle(self, *args: Any, **options: Any) -> None:
        """On a stop signal, wait briefly for the deliveries in progress."""
        stop = Event()
        stores = _StoreThread(stop)
        if options["once"]:
            sync_due()
        else:
            set_on_signals(stop, signals=(signal.SIGTERM, signal.SIGINT))
        sender, mailer = Sender(), Postman(stop, once=options["once"])
        mailer.start()
        heartbeat, next_heartbeat = import_string(settings.WEBHOOK_HEARTBEAT), 0.0

        def each_round() -> None:
            nonlocal next_heartbeat
            if time.monotonic() >= next_heartbeat:
                next_heartbeat = time.monotonic() + HEARTBEAT_INTERVAL
                heartbeat()
            stores.start_if_needed()

        once = options["once"]
        sent = sender.run(stop, once=once, each_round=None if once else each_round)
        mailer.finish()
        if stores.is_alive():
            stores.join(STORE_GRACE)
        self.stdout.write(f"{sent} webhooks sent")
        if sender.is_waiting or stores.sender.is_waiting:
            self.stdout.flush()
            os._exit(0)


class _StoreThread(Thread):
    """Runs the store sender, which holds a database connection, once a store exists."""

    def __init__(self, stop: Event) -> None:
        super().__init__(name="stores", daemon=True)
        self.sender = StoreSender()
        self._stopping, self._next_check = stop, 0.0

    def start_if_needed(self) -> None:
        if self.ident is None and time.monotonic() >= self._next_check:
            self._next_check = time.monotonic() + TICK
            if Store.objects.exists():
                self.start()

    def run(self) -> None:
        """Exit on a crash, so that the process restarts instead of running without store sync."""
        try:
            self.sender.run(self._stopping)
        except Exception:
            log.exception("store_sender_crashed")
            os._exit(1)
