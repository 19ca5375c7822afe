"""deliver_outbox [--once]: deliver due outbox events from a shell or a test."""

from __future__ import annotations

import time
from datetime import timedelta
from typing import Any

from django.conf import settings
from django.core.management.base import CommandParser
from django.utils.module_loading import import_string

from audit.management.base import ENVIRONMENT, SarvexCommand
from idempotency.delivery import deliver_due

POLL_INTERVAL = 1.0  # seconds between polls of an empty outbox


class Command(SarvexCommand):
    help = (
        "Deliver due outbox events until stopped. In production, the background processes do this."
    )
    requires_system_checks = (ENVIRONMENT, "settings")

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--once",
            action="store_true",
            help="deliver the due events and run the due store syncs, then exit",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        while True:
            totals = deliver_due(time_limit=timedelta(hours=1))
            if options["once"] or totals.delivered or totals.failed:
                self.stdout.write(
                    f"{totals.delivered} delivered, {totals.failed} postponed or dead-lettered"
                )
            if options["once"]:
                if count := import_string(settings.OUTBOX_STORE_SYNC)():
                    self.stdout.write(f"{count} store syncs run")
                return
            time.sleep(POLL_INTERVAL)
