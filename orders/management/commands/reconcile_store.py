"""reconcile_store: compare a merchant's orders with their copies in its store."""

from __future__ import annotations

from datetime import timedelta
from typing import Any

from django.core.management.base import CommandError, CommandParser
from django.db.models import Q
from django.db.models.functions import Now

from audit.management.base import SarvexCommand
from orders.anomalies.watch_anomalies import watch_anomalies
from orders.merchants.lookup import NoSuchMerchant, find_merchant
from orders.models import Store
from orders.reconciliation.reconcile_store import WINDOW, StoreCounts, reconcile_store
from orders.stores.base import StoreError

MAX_DAYS = 3650


class Command(SarvexCommand):
    help = (
        "Compare a merchant's orders with its store, and report those that are missing,"
        " duplicated, different or unknown. Never writes to the store. Exits with status 1 if the"
        " store cannot be read or discrepancies remain."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("merchant", help="merchant id, such as acme")
        parser.add_argument(
            "--days",
            type=int,
            default=WINDOW.days,
            help="past days to compare (default: %(default)s); open findings are always checked",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        if not 1 <= options["days"] <= MAX_DAYS:
            raise CommandError(f"--days must be between 1 and {MAX_DAYS}")
        try:
            merchant = find_merchant(options["merchant"])
        except NoSuchMerchant as missing:
            raise CommandError(str(missing)) from missing
        window = timedelta(days=options["days"])
        stores = [
            store
            for store in merchant.stores.order_by("id")
            if store.id == merchant.store_id
            or store.orders.filter(Q(created_at__gte=Now() - window) | ~Q(state="synced")).exists()
        ]
        if not stores:
            self.stdout.write(f"{merchant.id} uses the built-in catalogue: nothing to reconcile")
            return
        errors = [error for store in stores if (error := self._reconcile(store, window))]
        watch_anomalies()
        if errors:
            raise CommandError("; ".join(errors))

    def _reconcile(self, store: Store, window: timedelta) -> str:
        """Print a store's progress, findings and summary, and return any error."""
        name, counts = store.public_url, StoreCounts()
        self.stderr.write(f"{name}: listing the orders of the last {window.days} days")
        try:
            for counts in reconcile_store(store, window=window):
                self.stderr.write(f"{name}: {counts.listed:,} listed, {counts.compared:,} compared")
        except StoreError as error:
            return f"{name} was not fully reconciled, and no finding was ended: {error}"
        finally:
            for discrepancy in counts.differences:
                self.stdout.write(discrepancy.line())
        count = len(counts.differences)
        self.stdout.write(
            f"{name}: {counts.listed:,} store orders read, {counts.compared:,} orders compared,"
            f" {counts.skipped:,} still being synced; discrepancies: {count}"
        )
        return f"{name}: discrepancies that need review: {count}" if count else ""
