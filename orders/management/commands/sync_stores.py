"""sync_stores [MERCHANT]: write due orders to their stores, and read changes back."""

from __future__ import annotations

from typing import Any

from django.core.management.base import CommandError, CommandParser
from django.db.models import Count
from django.db.models.functions import Now

from audit.management.base import SarvexCommand
from orders.models import Store, StoreOrder
from orders.stores.sender import sync_due


class Command(SarvexCommand):
    help = "Write due orders to their stores and read shipments back now, then exit."

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "merchant", nargs="?", help="the merchant whose stores to retry and poll (default: all)"
        )

    def handle(self, *args: Any, merchant: str | None, **options: Any) -> None:
        stores = Store.objects.filter(merchant_id=merchant) if merchant else Store.objects.all()
        if merchant and not stores.exists():
            raise CommandError(f"The merchant {merchant!r} has no remote store.")
        stores.update(poll_due_at=Now(), paused_until=None)
        unsynced = StoreOrder.unsynced().filter(store__in=stores)
        self.stdout.write(f"Retrying {StoreOrder.wake(unsynced)} orders that are not synced.")
        sync_due(merchant or "")
        counts = unsynced.values_list("state").annotate(Count("order")).order_by("state")
        summary = ", ".join(f"{count} {state}" for state, count in counts)
        self.stdout.write(f"Not synced: {summary}." if summary else "All orders are synced.")
        for store in stores.filter(failures__gt=0):
            self.stderr.write(f"{store}: {store.last_error}")
