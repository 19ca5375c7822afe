"""reconcile_provider: compare a day of the providers' payments with Sarvex's records."""

from __future__ import annotations

from datetime import UTC, date, datetime, time, timedelta
from typing import Any

from django.core.management.base import CommandError, CommandParser
from django.utils import timezone

from audit.management.base import ENVIRONMENT, SarvexCommand
from orders.anomalies.watch_anomalies import watch_anomalies
from orders.handlers.base import ProviderUnreadable
from orders.handlers.registry import configured_handlers, known_handlers, label_of
from orders.models import ComparisonRun, Merchant
from orders.reconciliation.discrepancies import Discrepancy
from orders.reconciliation.reconcile_day import NotListedYet, reconcile_day, run_of

ACTOR = "system:reconcile-provider"


class Command(SarvexCommand):
    help = (
        "Reconcile one day of a merchant's payments with its providers. Syncs changes made at the"
        " provider and reports discrepancies that need review. Never submits a payment. An"
        " interrupted run resumes where it stopped. Warns if a provider has not listed the whole"
        " day yet. Exits with status 1 if a provider cannot be read or discrepancies remain."
    )
    requires_system_checks = (ENVIRONMENT, "settings")

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("merchant", help="merchant id, such as acme")
        parser.add_argument(
            "--date", help="UTC day to reconcile, as YYYY-MM-DD (default: yesterday)"
        )
        parser.add_argument(
            "--handler",
            choices=known_handlers(),
            help="payment handler (default: all that the merchant has configured)",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        merchant = Merchant.objects.filter(id=options["merchant"]).first()
        if merchant is None:
            raise CommandError(f"merchant {options['merchant']} does not exist")
        begin = datetime.combine(_day(options["date"]), time(), UTC)
        handlers = [options["handler"]] if options["handler"] else configured_handlers(merchant.id)
        if not handlers:
            raise CommandError(f"{merchant.id} has no payment provider; add one with set_provider")
        errors, review_count = [], 0
        for handler in handlers:
            run = run_of(merchant=merchant, handler=handler, begin=begin)
            # A single provider's lines have no prefix, as in earlier releases.
            prefix = f"{label_of(handler)}: " if len(handlers) > 1 else ""
            try:
                self._reconcile(run, prefix)
            except NotListedYet as notice:
                self.stderr.write(f"warning: {notice}.")
            except ProviderUnreadable as error:
                errors.append(f"{prefix}{error}; stopped after reading {run.read} payments")
                continue
            review_count += run.for_a_person
            self.stdout.write(
                f"{prefix}{run.read} payments read, {run.ours} of them made through Sarvex;"
                f" {run.for_a_person} to review"
            )
        watch_anomalies()
        if review_count:
            errors.append(f"{review_count} discrepancies need review")
        if errors:
            raise CommandError("; ".join(errors))

    def _reconcile(self, run: ComparisonRun, prefix: str) -> None:
        if run.compared_until > run.begins_at:
            self.stderr.write(f"{prefix}resuming an interrupted run at {run.compared_until:%H:%M}")
        for result in reconcile_day(run, actor=ACTOR):
            if isinstance(result, Discrepancy):
                self.stdout.write(f"{prefix}{result.line()}")
            else:
                until = f"{run.compared_until:%F %H:%M}"
                self.stderr.write(f"{prefix}until {until}: {run.read:,} payments")


def _day(text: str | None) -> date:
    if text is None:
        return timezone.now().astimezone(UTC).date() - timedelta(days=1)
    try:
        return date.fromisoformat(text)
    except ValueError as error:
        raise CommandError(f"--date {text}: use the format 2026-01-31") from error
