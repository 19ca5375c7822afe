"""seed_orders N: generate synthetic purchases, to test lists and search at scale."""

from __future__ import annotations

import secrets
import time
from argparse import ArgumentTypeError
from collections.abc import Iterator
from datetime import datetime, timedelta
from itertools import islice
from typing import Any

from django.conf import settings
from django.core.management.base import CommandError, CommandParser
from django.utils import timezone

from audit.management.base import SarvexCommand
from orders.management.seed import balance, writing
from orders.management.seed.purchases import FIRST_NUMBER, Purchase, PurchaseGenerator
from orders.merchants.merchants import create_merchant
from orders.models import Merchant
from orders.reports import attempt_rollups, rollups

DEFAULT_MERCHANT = "seeded"
BATCH_SIZE = 2_500  # purchases per transaction; a batch takes seconds and little memory
MAX_COUNT = 100_000_000
BAR_WIDTH = 30


def number(text: str) -> int:
    """Return a number of orders, which may be written 1_000_000 or 1,000,000."""
    digits = text.replace(",", "").replace("_", "")
    if not digits.isdigit() or not 1 <= int(digits) <= MAX_COUNT:
        raise ArgumentTypeError(f"{text!r} is not a number of orders from 1 to {MAX_COUNT:,}")
    return int(digits)


class Command(SarvexCommand):
    help = (
        "Generate N sample purchases with past dates for load tests, most of them with orders."
        " Calls no provider and queues no background work. The rows cannot be deleted."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("count", metavar="N", type=number, help="number of purchases")
        parser.add_argument(
            "--merchant",
            default=DEFAULT_MERCHANT,
            help=(f"merchant id (default: {DEFAULT_MERCHANT}, created if missing)"),
        )
        parser.add_argument(
            "--days", type=int, default=365, help=("number of past days to cover (default: 365)")
        )
        parser.add_argument(
            "--new-merchants",
            type=number,
            metavar="M",
            help="spread the purchases over M new merchants, instead of using --merchant",
        )
        parser.add_argument(
            "--jobs",
            type=int,
            choices=range(1, 5),
            default=1,
            help="batches to write at once; 2 keeps PostgreSQL and Python both busy (default: 1)",
        )
        parser.add_argument(
            "--yes",
            action="store_true",
            help="confirm the seeding; required if DATABASE_URL is set",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        if settings.DATABASE_URL_IS_GIVEN and not options["yes"]:
            raise CommandError(
                "DATABASE_URL is set, so this may be a production database. Seeded orders cannot"
                " be deleted. Pass --yes to continue"
            )
        if options["days"] < 1:
            raise CommandError("--days must be 1 or more")
        count, until = options["count"], timezone.now() - timedelta(minutes=5)
        since, run = until - timedelta(days=options["days"]), f"seed-{secrets.token_hex(4)}"
        started, jobs = time.monotonic(), options["jobs"]
        if new_merchants := options["new_merchants"]:
            merchants, target = _new_merchants(new_merchants, run), f"{new_merchants:,} merchants"
            self._write(_spread(count, merchants, since=since, until=until), count, jobs)
        else:
            merchant = self._merchant(options["merchant"])
            target, first = merchant.id, FIRST_NUMBER + merchant.checkouts.count()
            generator = PurchaseGenerator(
                merchant=merchant.id, currency=merchant.currency, run=run, first_number=first
            )
            self._write(generator.purchases(count, since=since, until=until), count, jobs)
            self._summarise(merchant, run=run, since=since)
        self.stdout.write("refreshing the planner's statistics …")
        writing.refresh_statistics()
        elapsed = time.monotonic() - started
        self.stdout.write(f"{count:,} purchases written for {target} in {elapsed:.0f} s")

    def _write(self, purchases: Iterator[Purchase], count: int, jobs: int) -> None:
        started, written = time.monotonic(), 0
        batches = iter(lambda: list(islice(purchases, BATCH_SIZE)), [])
        for size in writing.write_all(batches, jobs=jobs):
            written += size
            self._show_progress(written, count, elapsed=time.monotonic() - started)

    def _summarise(self, merchant: Merchant, *, run: str, since: datetime) -> None:
        self.stdout.write("adding payouts and rollups …")
        writing.refresh_statistics()
        now = timezone.now()
        balance.add_payouts(merchant.id, run=run, since=since, now=now)
        rollups.rebuild(merchant.id, now=now)
        attempt_rollups.rebuild(merchant, now=now)

    def _merchant(self, merchant_id: str) -> Merchant:
        merchant = Merchant.objects.filter(id=merchant_id).first()
        if merchant is None and merchant_id == DEFAULT_MERCHANT:
            create_merchant(
                merchant_id=DEFAULT_MERCHANT,
                name="Seeded",
                currency="usd",
                confirm="automatic",
                idempotency="required",
            )
            merchant = Merchant.objects.get(id=DEFAULT_MERCHANT)
        if merchant is None:
            raise CommandError(
                f"merchant {merchant_id} does not exist; create it with create_merchant"
            )
        return merchant

    def _show_progress(self, written: int, count: int, *, elapsed: float) -> None:
        """Show a progress bar: in place on a terminal, and otherwise at every tenth."""
        remaining = elapsed / written * (count - written)
        filled = BAR_WIDTH * written // count
        line = (
            f"[{'#' * filled}{'.' * (BAR_WIDTH - filled)}] {written:,} of {count:,},"
            f" {written / elapsed:,.0f}/s, {_format_duration(remaining)} left"
        )
        if self.stdout.isatty():
            self.stdout.write(f"\r{line:<79}", ending="" if written < count else "\n")
            self.stdout.flush()
        elif written == count or 10 * written // count > 10 * (written - BATCH_SIZE) // count:
            self.stdout.write(line)


def _new_merchants(count: int, run: str) -> list[Merchant]:
    merchants = [
        Merchant(id=f"{run}-{index}", name=f"Sample shop {index}", currency="usd")
        for index in range(1, count + 1)
    ]
    return Merchant.objects.bulk_create(merchants, batch_size=1_000)


def _spread(
    count: int, merchants: list[Merchant], *, since: datetime, until: datetime
) -> Iterator[Purchase]:
    per_merchant, remainder = divmod(count, len(merchants))
    for index, merchant in enumerate(merchants):
        generator = PurchaseGenerator(
            merchant=merchant.id, currency=merchant.currency, run=merchant.id
        )
        yield from generator.purchases(per_merchant + (index < remainder), since=since, until=until)


def _format_duration(seconds: float) -> str:
    minutes, remainder = divmod(round(seconds), 60)
    return f"{minutes} min {remainder:02} s" if minutes else f"{remainder} s"
