"""deliver_outbox [--once]: deliver what is due, for a shell and for tests."""

from __future__ import annotations

import time
from datetime import timedelta
from typing import Any

from django.conf import settings
from django.core.management.base import BaseCommand, CommandParser
from django.utils.module_loading import import_string

from idempotency.delivery import deliver_due

PAUSE = 1.0  # seconds between two looks at an empty outbox


class Command(BaseCommand):
    """Deliver due events: all that are due now with --once, else until it is stopped."""

    help = "Deliver due outbox events until stopped."

    def add_arguments(self, parser: CommandParser) -> None:
        """Take --once."""
        parser.add_argument(
            "--once", action="store_true", help="deliver everything that is due, then exit"
        )

    def handle(self, *args: Any, **options: Any) -> None:
        """Deliver, saying what was done."""
        while True:
            totals = deliver_due(at_most=timedelta(hours=1))
            if options["once"] or totals.delivered or totals.failed:
                self.stdout.write(
                    f"{totals.delivered} delivered, {totals.failed} put off or parked"
                )
            if options["once"]:
                if count := import_string(settings.OUTBOX_STORE_SYNC)():
                    self.stdout.write(f"{count} store syncs run")
                return
            time.sleep(PAUSE)
