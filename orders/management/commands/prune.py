"""prune: delete records after their retention period."""

from __future__ import annotations

from typing import Any

from django.core.management.base import CommandParser

from audit.management.base import SarvexCommand
from orders.tasks import prune_expired


class Command(SarvexCommand):
    help = (
        "Delete expired data, such as audit entries, logged requests, delivered events and"
        " idempotency keys older than SARVEX_AUDIT_RETENTION. Payment records and unfinished work"
        " are kept."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--legacy-guest-carts",
            action="store_true",
            help="also delete the abandoned guest carts that earlier releases stored",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        """Run the Celery task in this process, so that `/metrics` counts a successful prune."""
        arguments = {"legacy_guest_carts": options["legacy_guest_carts"]}
        pruned = prune_expired.apply(kwargs=arguments, throw=True).get()
        self.stdout.write(
            f"{pruned.audit_entries} audit entries,"
            f" {pruned.idempotency.logged_requests} logged requests,"
            f" {pruned.idempotency.events} events, {pruned.merchant_events} merchants' events and"
            f" {pruned.idempotency.keys} keys deleted;"
            f" {pruned.idempotency.responses} stored responses cleared"
        )
        if pruned.guest_carts or pruned.sessions:
            self.stdout.write(
                f"{pruned.guest_carts} guest carts and {pruned.sessions} sessions deleted"
            )
