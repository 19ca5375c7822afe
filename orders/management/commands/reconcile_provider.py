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
        "Reconcile one day of a merchant's payments with its provider. Syncs changes made at the"
        " provider and reports discrepancies that need review. Never submits a payment. An"
        " interrupted run resumes where it stopped."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        """Take the merchant and the day."""
        parser.add_argument("merchant", help="merchant id, such as acme")
        parser.add_argument("--date", help="YYYY-MM-DD, in UTC (default: yesterday)")
        parser.add_argument(
            "--handler",
            default="stripe",
            choices=known_handlers(),
            help="payment handler (default: stripe)",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        """Print each finding and the counts."""
        merchant = Merchant.objects.filter(id=options["merchant"]).first()
        if merchant is None:
            raise CommandError(f"merchant {options['merchant']} does not exist")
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
            raise CommandError(f"{error}; stopped after reading {run.read} payments") from error
        watch_anomalies()
        self.stdout.write(
            f"{run.read} payments read, {run.ours} of them made through Sarvex;"
            f" {run.for_a_person} for a person to look at"
        )
        if run.for_a_person:
            raise CommandError(f"{run.for_a_person} discrepancies need review")


def _day(text: str | None) -> date:
    if text is None:
        return timezone.now().astimezone(UTC).date() - timedelta(days=1)
    try:
        return date.fromisoformat(text)
    except ValueError as error:
        raise CommandError(f"--date {text}: use the format 2026-01-31") from error
