"""reconcile_provider: compare a merchant's day at its provider with ours, beginning at its list."""

from __future__ import annotations

from datetime import UTC, date, datetime, time, timedelta
from typing import Any

from django.core.management.base import BaseCommand, CommandError, CommandParser
from django.utils import timezone

from orders.anomalies.watch_anomalies import watch_anomalies
from orders.handlers.base import ProviderUnreadable
from orders.handlers.registry import known_handlers
from orders.models import Merchant
from orders.reconciliation.compare_day import compare_day, run_of
from orders.reconciliation.differences import Difference

ACTOR = "system:reconcile-provider"


class Command(BaseCommand):
    """Tell and mend what differs; ends with an error while something needs a person."""

    help = (
        "Compare the payments that a merchant's provider made on a day (UTC; yesterday) with ours,"
        " take over what we did not know, and tell what a person must look at. Never sends. After a"
        " kill it goes on where it was."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        """Take the merchant and the day."""
        parser.add_argument("merchant")
        parser.add_argument("--date", help="YYYY-MM-DD, in UTC; yesterday when it is left out")
        parser.add_argument("--handler", default="stripe", choices=known_handlers())

    def handle(self, *args: Any, **options: Any) -> None:
        """Print each finding and the counts."""
        merchant = Merchant.objects.filter(id=options["merchant"]).first()
        if merchant is None:
            raise CommandError(f"there is no merchant {options['merchant']}")
        begin = datetime.combine(_day(options["date"]), time(), UTC)
        run = run_of(merchant=merchant, handler=options["handler"], begin=begin)
        if run.compared_until > begin:
            self.stderr.write(f"goes on at {run.compared_until:%H:%M}, where it was cut short")
        try:
            for result in compare_day(run, actor=ACTOR):
                if isinstance(result, Difference):
                    self.stdout.write(result.line())
                else:
                    self.stderr.write(f"until {run.compared_until:%F %H:%M}: {run.read:,} payments")
        except ProviderUnreadable as error:
            raise CommandError(f"{error}; read {run.read} payments until then") from error
        watch_anomalies()
        self.stdout.write(
            f"{run.read} payments read, {run.ours} of them made through Sarvex;"
            f" {run.for_a_person} for a person to look at"
        )
        if run.for_a_person:
            raise CommandError(f"{run.for_a_person} differences need a person")


def _day(text: str | None) -> date:
    if text is None:
        return timezone.now().astimezone(UTC).date() - timedelta(days=1)
    try:
        return date.fromisoformat(text)
    except ValueError as error:
        raise CommandError(f"--date {text}: write it as 2026-01-31") from error
