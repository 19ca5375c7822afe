"""after_restore: reconcile the lost period with the providers before payments resume."""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime
from typing import Any

from django.core.management.base import CommandError, CommandParser
from django.utils import timezone
from django.utils.dateparse import parse_datetime

from audit.management.base import ENVIRONMENT, SarvexCommand
from idempotency import replay_cache
from orders.buyers.oauth_tokens import count_signed_in_assistants, sign_out_assistants
from orders.core.lost_commits import pause_if_marks_are_lost
from orders.core.restore_pause import close_merchants, closed_merchants
from orders.handlers.registry import known_handlers
from orders.management.restore_options import add_access_options, logs_at
from orders.models import Merchant, UnreadPeriod
from orders.reconciliation.after_restore import ClosedAgain, reconcile_merchant, time_to_wait
from orders.reconciliation.restored_mandates import ACTOR
from orders.reconciliation.unread_periods import end_period, read_periods
from orders.recovery.review import merchants_to_review
from orders.recovery.run import Recovery
from orders.revocations.lock_down import secure
from orders.revocations.replay import apply_pending, pending

Handlers = defaultdict[str, set[str]]


class Command(SarvexCommand):
    help = (
        "Reconcile with the payment providers after a database restore or a failover that lost"
        " commits. Each merchant reopens once its providers are read. One that cannot be read yet"
        " stays paused until a worker has read it. Lost orders are rebuilt, and unshipped ones are"
        " held until the merchant has checked them. Logged revocations and erasures are applied"
        " again, mandates are suspended and sessions end."
    )

    stealth_options = ("is_secured",)  # set by `restore`, which has already secured the data
    requires_system_checks = (ENVIRONMENT, "settings")

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--since",
            help=(
                "the earliest time from which commits may be lost, such as 2026-01-31T14:05Z (UTC"
                " if no offset is given); omit it if Sarvex has noticed the loss, or to resume"
            ),
        )
        parser.add_argument(
            "--skip",
            action="append",
            default=[],
            metavar="MERCHANT:HANDLER",
            help="leave this provider paused, for a worker to read",
        )
        parser.add_argument(
            "--give-up",
            action="append",
            default=[],
            metavar="MERCHANT:HANDLER",
            help=(
                "resume this provider and the mandates without reading it; a payment that was lost"
                " there can then be charged again"
            ),
        )
        add_access_options(parser)

    def handle(self, *args: Any, **options: Any) -> None:
        skip = _handlers(options["skip"], "--skip")
        given_up = _handlers(options["give_up"], "--give-up")
        advice = [] if options.get("is_secured") else self._close(options)
        if options["sign_out_assistants"]:
            count = count_signed_in_assistants()
            sign_out_assistants(actor=ACTOR, now=timezone.now())
            advice.append(f"{count} assistants are signed out until buyers connect them again")
        recovery = Recovery()
        try:
            self._write(_reconcile(skip, given_up, suspend_mandates=options["suspend_mandates"]))
            self._write(recovery.run())
            advice += [line for lines in apply_pending() for line in lines]
            self._write(recovery.summary())
        finally:
            self._write(advice)
        periods = UnreadPeriod.objects.order_by("id")
        unread = {str(each): 0 for each in periods if each.handler not in skip[each.merchant_id]}
        if closed := [merchant.id for merchant in closed_merchants()]:
            raise CommandError(f"still closed: {', '.join(closed)}. Run after_restore again")
        if recovery.may_work_later:
            raise CommandError("some orders are not recovered yet. Run after_restore again")
        if unread:
            raise CommandError(
                f"still paused: {', '.join(unread)}. A worker resumes each once it can be read"
            )

    def _close(self, options: dict[str, Any]) -> list[str]:
        """Pause payments and secure the restored data. Return the advice that follows the result.

        Print nothing earlier: the first output tells the operator that the services can start.
        """
        logs, lines = logs_at(options["log"]), []
        if options["since"]:
            close_merchants(_parse_time(options["since"]), actor=ACTOR, now=timezone.now())
        else:
            pause_if_marks_are_lost()
        if options["since"] or closed_merchants():
            count = closed_merchants().count()
            lines.append(f"payments are paused for {count} merchants until they are reconciled")
            if not replay_cache.evict_all():
                lines.append(
                    "Redis did not respond: flush it, or it may replay responses that the"
                    " database lost"
                )
        elif not (options["log"] or merchants_to_review() or pending()):
            raise CommandError(
                "no merchant is closed; use --since to give the time from which commits were lost"
            )
        advice = secure(
            logs, keep_mandates=options["keep_mandates"], keep_sessions=options["keep_sessions"]
        )
        self._write(lines)
        return advice

    def _write(self, lines: Iterable[str]) -> None:
        for line in lines:
            self.stdout.write(line)
            self.stdout.flush()


def _reconcile(skip: Handlers, given_up: Handlers, *, suspend_mandates: bool) -> Iterator[str]:
    """Read the providers of open and closed merchants, and reopen the closed ones."""
    unread = defaultdict(set, {key: skip[key] | given_up[key] for key in {*skip, *given_up}})
    periods = UnreadPeriod.objects.filter(merchant__restored_since=None).order_by("id")
    yield from read_periods(row for row in periods if row.handler not in unread[row.merchant_id])
    if seconds := time_to_wait().total_seconds():
        yield f"waiting {seconds:.0f} s for requests in flight"
        time.sleep(seconds)
    for merchant in closed_merchants():
        try:
            yield from reconcile_merchant(
                merchant, actor=ACTOR, skip=unread[merchant.id], suspend_mandates=suspend_mandates
            )
        except ClosedAgain:
            yield f"{merchant.id}: stays closed: it was closed again during this run."
        else:
            yield f"{merchant.id}: open"
    for period in periods.all():
        if period.handler in given_up[period.merchant_id]:
            end_period(period, is_read=False)
            yield f"{period}: given up; lost payments can repeat, and mandates may allow too much"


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
