"""after_restore: reconcile the lost period with the providers before payments resume."""

from __future__ import annotations

import time
from collections import Counter, defaultdict
from collections.abc import Iterable
from datetime import UTC, datetime
from typing import Any

from django.core.management.base import CommandError, CommandParser
from django.utils import timezone
from django.utils.dateparse import parse_datetime

from audit.management.base import ENVIRONMENT, SarvexCommand
from idempotency import replay_cache
from orders.anomalies.anomaly_kinds import ORPHAN_CHARGE
from orders.buyers.oauth_tokens import count_signed_in_assistants, sign_out_assistants
from orders.handlers.registry import known_handlers
from orders.management.restore_options import add_access_options, logs_at
from orders.models import Merchant, UnreadPeriod
from orders.reconciliation.after_restore import (
    ReconciliationIncomplete,
    close_merchants,
    closed_merchants,
    reconcile_merchant,
    time_to_wait,
)
from orders.reconciliation.restored_mandates import ACTIVE, ACTOR, SUSPENDED
from orders.reconciliation.unread_periods import end_period, read_skipped
from orders.recovery.review import merchants_to_review
from orders.recovery.run import Recovery
from orders.revocations.lock_down import secure
from orders.revocations.replay import apply_pending, pending

Handlers = defaultdict[str, set[str]]


class Command(SarvexCommand):
    help = (
        "Reconcile with the payment providers after a database restore or a failover that lost"
        " commits. Charges, captures, refunds and voids return 503 for each merchant until its"
        " payments are reconciled. Lost orders are then rebuilt, and unshipped ones are held until"
        " the merchant has checked them. Logged revocations and erasures are applied again,"
        " mandates are suspended and sessions end. Run the command again without --since to resume."
    )

    stealth_options = ("is_secured",)  # set by `restore`, which has already secured the data
    requires_system_checks = (ENVIRONMENT, "settings")

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--since",
            help=(
                "the earliest time from which commits may be lost, such as 2026-01-31T14:05Z (UTC"
                " if no offset is given); omit it to resume with the merchants that are still"
                " closed"
            ),
        )
        parser.add_argument(
            "--skip",
            action="append",
            default=[],
            metavar="MERCHANT:HANDLER",
            help=(
                "reopen the merchant without reconciling this provider; a payment that was lost"
                " there can then be charged again, and mandates cannot resume until it is read"
            ),
        )
        parser.add_argument(
            "--give-up",
            action="append",
            default=[],
            metavar="MERCHANT:HANDLER",
            help="let mandates resume without the lost payments of this skipped provider",
        )
        add_access_options(parser)

    def handle(self, *args: Any, **options: Any) -> None:
        skip = _handlers(options["skip"], "--skip")
        given_up = _handlers(options["give_up"], "--give-up")
        if not options.get("is_secured"):
            self._write(self._close(options))
        if options["sign_out_assistants"]:
            count = count_signed_in_assistants()
            sign_out_assistants(actor=ACTOR, now=timezone.now())
            self.stdout.write(f"{count} assistants are signed out until buyers connect them again")
        self._write(read_skipped())
        if seconds := time_to_wait().total_seconds():
            self.stdout.write(f"waiting {seconds:.0f} s for requests in flight")
            time.sleep(seconds)
        discrepancies: Counter[str] = Counter()
        still_closed = [
            merchant.id
            for merchant in closed_merchants()
            if not self._reconcile(
                merchant,
                discrepancies,
                skip=skip[merchant.id],
                suspend_mandates=options["suspend_mandates"],
            )
        ]
        if active := discrepancies.pop(ACTIVE, 0):
            self.stdout.write(f"{active} mandates are active and may allow too much: review them")
        if suspended := discrepancies.pop(SUSPENDED, 0):
            self.stdout.write(f"{suspended} mandates are suspended until their owners resume them")
        recovery = Recovery()
        self._write(recovery.run())
        for lines in apply_pending():
            self._write(lines)
        unread = self._review_unread(skip=skip, given_up=given_up)
        self._write(recovery.summary())
        if still_closed:
            raise CommandError(f"still closed: {', '.join(still_closed)}. Run after_restore again")
        if unread:
            raise CommandError(f"not counted: {', '.join(unread)}. Run after_restore again")
        if recovery.may_work_later:
            raise CommandError("some orders are not recovered yet. Run after_restore again")

    def _close(self, options: dict[str, Any]) -> list[str]:
        """Pause payments, secure the restored data, and return the lines to print.

        Print nothing here: the first output tells the operator that the services can start.
        """
        logs, lines = logs_at(options["log"]), []
        if options["since"]:
            count = close_merchants(_parse_time(options["since"]), actor=ACTOR, now=timezone.now())
            lines.append(f"payments are paused for {count} merchants until they are reconciled")
            if not replay_cache.evict_all():
                lines.append(
                    "Redis did not respond: flush it, or it may replay responses that the"
                    " database lost"
                )
        elif not (
            options["log"] or merchants_to_review() or pending() or UnreadPeriod.objects.all()
        ):
            raise CommandError(
                "no merchant is closed; use --since to give the time from which commits were lost"
            )
        return lines + secure(
            logs, keep_mandates=options["keep_mandates"], keep_sessions=options["keep_sessions"]
        )

    def _review_unread(self, *, skip: Handlers, given_up: Handlers) -> list[str]:
        """Return the providers that are still unread, except those that this run was to skip."""
        unread = []
        for period in UnreadPeriod.objects.order_by("id"):
            if period.handler in given_up[period.merchant_id]:
                end_period(period, is_read=False)
                self.stdout.write(f"{period}: given up; mandates may allow too much")
            elif period.handler in skip[period.merchant_id]:
                self.stdout.write(
                    f"{period}: skipped. Until a worker has read it, suspended mandates cannot"
                    " resume, and active ones may allow too much"
                )
            elif period.merchant.mandates.exists():  # only mandates depend on the unread period
                unread.append(str(period))
        return unread

    def _write(self, lines: Iterable[str]) -> None:
        for line in lines:
            self.stdout.write(line)
            self.stdout.flush()

    def _reconcile(
        self,
        merchant: Merchant,
        discrepancies: Counter[str],
        *,
        skip: set[str],
        suspend_mandates: bool,
    ) -> bool:
        """Reconcile one merchant, and return whether its payments can resume."""
        try:
            for progress in reconcile_merchant(
                merchant, actor=ACTOR, skip=skip, suspend_mandates=suspend_mandates
            ):
                for finding in progress.findings:
                    discrepancies[finding.kind] += 1
                    if finding.kind != ORPHAN_CHARGE:  # its recovery reports it
                        self.stdout.write(f"{merchant.id}: {finding.line()}")
                until = min(progress.until, timezone.now()).isoformat(timespec="minutes")
                self.stdout.write(f"{merchant.id}: {progress.read} payments read, until {until}")
        except ReconciliationIncomplete as error:
            self.stdout.write(f"{merchant.id}: stays closed: {error}")
            return False
        self.stdout.write(f"{merchant.id}: open")
        return True


def _handlers(pairs: list[str], option: str) -> Handlers:
    """Return the handlers that an option names, by merchant."""
    handlers: Handlers = defaultdict(set)
    for pair in pairs:
        merchant_id, _, handler = pair.partition(":")
        if handler not in known_handlers() or not Merchant.objects.filter(id=merchant_id).exists():
            raise CommandError(
                f"{option} {pair}: name a merchant and a handler, such as acme:adyen"
            )
        handlers[merchant_id].add(handler)
    return handlers


def _parse_time(text: str) -> datetime:
    """Parse a timestamp, and reject one in the future."""
    try:
        timestamp = parse_datetime(text)
    except ValueError:
        timestamp = None
    if timestamp is None:
        raise CommandError(f"--since {text}: use the format 2026-01-31T14:05Z")
    timestamp = timestamp if timestamp.tzinfo else timestamp.replace(tzinfo=UTC)
    if timestamp > timezone.now():
        raise CommandError(f"--since {text} is in the future")
    return timestamp
