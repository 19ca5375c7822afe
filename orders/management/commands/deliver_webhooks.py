"""deliver_webhooks [--once]: send merchants' events to their endpoints, and mails to people."""

from __future__ import annotations

import os
import signal
from threading import Event
from typing import Any

from django.core.management.base import BaseCommand, CommandParser

from idempotency.stopping import set_on_signals
from orders.mails.deliver import Postman
from orders.webhooks.send import Sender


class Command(BaseCommand):
    """Send what is due: all that is due now with --once, else until it is stopped."""

    help = "Deliver webhooks and email until stopped."

    def add_arguments(self, parser: CommandParser) -> None:
        """Take --once."""
        parser.add_argument(
            "--once", action="store_true", help="deliver everything that is due, then exit"
        )

    def handle(self, *args: Any, **options: Any) -> None:
        """Send; when asked to stop, finish what is answered soon."""
        stop = Event()
        if not options["once"]:
            set_on_signals(stop, signals=(signal.SIGTERM, signal.SIGINT))
        sender, postman = Sender(), Postman(stop, once=options["once"])
        postman.start()
        sent = sender.run(stop, once=options["once"])
        postman.finish()
        self.stdout.write(f"{sent} webhooks sent")
        if sender.is_waiting:
            self.stdout.flush()
            os._exit(0)
