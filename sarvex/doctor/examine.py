"""Run every check in order. A check that fails or lacks a prerequisite stops no other."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial

from django.conf import settings
from django.core.checks import run_checks
from django.db import Error, connection

from audit.masking import error_line
from orders.core.lost_commits import Server, first_lost_write
from orders.core.restore_pause import closed_merchants
from orders.models import UnreadPeriod
from orders.recovery.alerts import pause_evidence
from orders.revocations.replay import pending
from sarvex import checks, health
from sarvex.doctor.background import check_backlog, check_heartbeats
from sarvex.doctor.clock import check_clock
from sarvex.doctor.findings import Finding, Status, from_checks, not_checked, ok, problem, warning
from sarvex.doctor.mail import check_failed_mails, check_mail
from sarvex.doctor.public_url import PublicUrl
from sarvex.doctor.upgrade import check_upgrade_steps
from sarvex.management.execute import database_error_message

Check = Callable[[], list[Finding]]

DATABASES = ["default"]
_NOT_MIGRATED = not_checked("migrations are missing", "Run `sarvex migrate`.")


def examine(*, wait: float, mail_to: str | None) -> Iterator[tuple[str, Finding]]:
    """Yield each finding with its area. `wait` is in seconds, for heartbeats."""
    public_url = PublicUrl()
    failed_mails: list[Check] = [_check_failed_mails] if settings.SENDS_MAIL else []
    areas: dict[str, list[Check]] = {
        "settings": [_check_settings],
        "database": [_check_database],
        "migrations": [_check_migrations],
        "privileges": [_check_privileges],
        "upgrade": [_check_upgrade_steps],
        "keys": [_check_keys],
        "restore": [_check_restore],
        "background": [partial(check_heartbeats, wait=wait), _check_backlog],
        "clock": [check_clock],
        "mail": [partial(check_mail, recipient=mail_to), *failed_mails],
        "url": [public_url.check],
        "proxy": [public_url.check_proxy],
    }
    # Each of these uses the database, and would wait for the same timeout again.
    dependent = {
        _check_migrations,
        _check_privileges,
        _check_upgrade_steps,
        _check_keys,
        _check_restore,
        _check_backlog,
        _check_failed_mails,
        check_clock,
    }
    for area, area_checks in areas.items():
        findings = []
        for check in area_checks:
            if check in dependent and connection.connection is None:
                findings.append(not_checked("the database is unavailable", "Fix it first."))
            else:
                findings += _run(check)
        faults = [finding for finding in findings if finding.status is not Status.OK]
        yield from ((area, finding) for finding in faults or findings)


def _run(check: Check) -> list[Finding]:
    try:
        return check()
    except Exception as error:  # noqa: BLE001 the other checks may explain it
        fix = "Fix the other findings, then run doctor again."
        return [not_checked(f"the check failed: {error_line(error)}", fix)]


def _check_settings() -> list[Finding]:
    found = run_checks(include_deployment_checks=True)
    messages = [message for message in found if not message.is_silenced()]
    return from_checks(messages, otherwise="the deployment checks pass")


def _check_database() -> list[Finding]:
    try:
        messages = checks.check_database_timeouts(None, databases=DATABASES)
        messages += checks.check_isolation_level(None, databases=DATABASES)
    except Error as error:
        connection.close()
        fix = (
            "Start PostgreSQL, or correct DATABASE_URL"
            " (docs/operators/configuration.md#database-and-redis)."
        )
        return [problem(database_error_message(error), fix)]
    state = health.database_state()
    if state == health.READ_ONLY:
        return [problem("it is read-only", "Point DATABASE_URL at the primary server.")]
    if state == health.DOWN:
        fix = "Run `sarvex migrate` to grant the privileges, and read PostgreSQL's log."
        return [problem("it accepts connections, but refuses Sarvex's statements", fix)]
    return from_checks(messages, otherwise="PostgreSQL accepts connections")


def _check_migrations() -> list[Finding]:
    if health.is_migrated():
        return [ok("all are applied")]
    return [problem("some are not applied", "Run `sarvex migrate`.")]


def _check_privileges() -> list[Finding]:
    messages = checks.check_role_privileges(None, databases=DATABASES, allow_owner=False)
    return from_checks(
        messages, otherwise="the role has what it needs and cannot alter the audit log"
    )


def _check_upgrade_steps() -> list[Finding]:
    return check_upgrade_steps() if health.is_migrated() else [_NOT_MIGRATED]


def _check_keys() -> list[Finding]:
    if not health.is_migrated():
        return [_NOT_MIGRATED]
    messages = checks.check_keys_match_data(None, databases=DATABASES)
    return from_checks(messages, otherwise="no stored secret or audit signature needs another key")


def _check_restore() -> list[Finding]:
    if not health.is_migrated():
        return [_NOT_MIGRATED]
    fix = "Run `sarvex after_restore` (docs/runbook.md#database-restored-or-failed-over)."
    if paused := closed_merchants().count():
        text = f"merchants take no payments until a restore is reconciled (paused: {paused})"
        return [problem(". ".join(filter(None, [text, pause_evidence()])), fix)]
    if (server := Server.read()) and (lost_at := first_lost_write(server)[0]):
        return [
            problem(f"the database lacks a write that was committed at {lost_at:%F %T} UTC", fix)
        ]
    fix = (
        "Run `sarvex after_restore` to see why (docs/operators/backups.md#access-after-a-restore)."
    )
    unread = [
        warning(f"{period} is paused until its payments are read after a restore", fix)
        for period in UnreadPeriod.objects.order_by("id")
    ]
    waiting = [
        warning(f"{entry.merchant_id or 'users'}: {entry} was lost, and waits to be repeated", fix)
        for entry in pending()
    ]
    return [*unread, *waiting] or [ok("no merchant is paused")]


def _check_backlog() -> list[Finding]:
    return check_backlog() if health.is_migrated() else [_NOT_MIGRATED]


def _check_failed_mails() -> list[Finding]:
    return check_failed_mails() if health.is_migrated() else [_NOT_MIGRATED]
