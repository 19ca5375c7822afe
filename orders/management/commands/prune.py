"""prune: delete what has been kept for as long as it must be."""

from __future__ import annotations

from typing import Any

from django.core.management.base import BaseCommand, CommandParser

from orders.tasks import prune_what_is_old


class Command(BaseCommand):
    """Delete trail lines, arrivals, delivered events and keys that are old enough."""

    help = (
        "Delete records older than SARVEX_AUDIT_RETENTION. Payment records and unfinished work"
        " are kept."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--legacy-guest-carts",
            action="store_true",
            help="also delete the abandoned guest carts that earlier releases stored",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        """Prune, and print how much was deleted.

        As the task, so that `/metrics` counts it as a successful prune.
        """
        arguments = {"legacy_guest_carts": options["legacy_guest_carts"]}
        gone = prune_what_is_old.apply(kwargs=arguments, throw=True).get()
        self.stdout.write(
            f"{gone.lines} lines of the trail, {gone.rest.arrivals} arrivals, {gone.rest.events}"
            f" events, {gone.merchant_events} merchants' events and {gone.rest.keys} keys deleted;"
            f" {gone.rest.answers} answers forgotten"
        )
        if gone.guest_carts or gone.sessions:
            self.stdout.write(
                f"{gone.guest_carts} guest carts and {gone.sessions} sessions deleted"
            )
