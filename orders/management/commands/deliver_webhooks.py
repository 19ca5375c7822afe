"""deliver_webhooks [--once]: send webhooks and email, and sync orders with stores."""

from __future__ import annotations

import os
import signal
from threading import Event, Thread
from typing import Any

import structlog
from django.core.management.base import BaseCommand, CommandParser

from idempotency.stopping import set_on_signals
from orders.mails.deliver import Postman
from orders.stores.sender import StoreSender, sync_due
from orders.webhooks.send import Sender

log = structlog.get_logger(__name__)

STORE_GRACE = 3.0  # seconds


class Command(BaseCommand):
    """Send what is due: all that is due now with --once, else until it is stopped."""

    help = "Deliver webhooks and email, and sync stores, until stopped."

    def add_arguments(self, parser: CommandParser) -> None:
        """Take --once."""
        parser.add_argument(
            "--once", action="store_true", help="deliver everything that is due, then exit"
        )

    def handle(self, *args: Any, **options: Any) -> None:
        """Send; when asked to stop, finish what is answered soon."""
        stop = Event()
        stores = StoreSender()
        store_thread = Thread(target=_sync_stores, args=(stores, stop), name="stores", daemon=True)
        if options["once"]:
            sync_due()
        else:
            set_on_signals(stop, signals=(signal.SIGTERM, signal.SIGINT))
            store_thread.start()
        sender, postman = Sender(), Postman(stop, once=options["once"])
        postman.start()
        sent = sender.run(stop, once=options["once"])
        postman.finish()
        if store_thread.is_alive():
            store_thread.join(STORE_GRACE)
        self.stdout.write(f"{sent} webhooks sent")
        if sender.is_waiting or stores.is_waiting:
            self.stdout.flush()
            os._exit(0)


def _sync_stores(stores: StoreSender, stop: Event) -> None:
    """End the process with its store sender, so that it is restarted rather than half alive."""
    try:
        stores.run(stop)
    except Exception:
        log.exception("store_sender_crashed")
        os._exit(1)
