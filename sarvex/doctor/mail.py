"""Check the mail server. Nothing is sent without a recipient."""

from __future__ import annotations

import re
import smtplib
from contextlib import suppress

from django.conf import settings
from django.core.mail import EmailMessage, mailers
from django.core.mail.backends.base import BaseEmailBackend
from django.core.mail.backends.smtp import EmailBackend

from audit.masking import error_line
from orders.mails import failures
from orders.mails.message import from_addresses
from orders.mails.replies import NotSent, rejection
from sarvex.doctor.findings import Finding, ok, problem, warning

HELP = "docs/operators/configuration.md#email"
RUNBOOK = "docs/runbook.md#mail-failing"
SUBJECT, BODY = "Test email from Sarvex", "`sarvex doctor` sent this email to test the mail server."
# RFC 3207 uses the code 530 for missing TLS, and RFC 4954 for missing credentials.
NEEDS_TLS = re.compile(r"(said |\()(538\b|530\b.*TLS)|AUTH extension not supported")
NEEDS_CREDENTIALS = re.compile(r"(said |\()530\b")
CHECK_CREDENTIALS = f"Check EMAIL_HOST_USER and EMAIL_HOST_PASSWORD ({HELP})."


def check_mail(*, recipient: str | None) -> list[Finding]:
    if not settings.SENDS_MAIL:
        text = "EMAIL_HOST is not set: no receipts, invitations or password resets are sent"
        fix = f"Set EMAIL_HOST and DEFAULT_FROM_EMAIL ({HELP})."
        return [(problem if recipient else warning)(text, fix)]
    connection = mailers.default
    try:
        finding = _try_server(connection, recipient)
    finally:
        with suppress(OSError):
            connection.close()
    settings_fix = _settings_fix(finding.text)
    return [problem(finding.text, settings_fix) if settings_fix else finding]


def check_failed_mails() -> list[Finding]:
    """Report real emails, because many servers reject a sender only after the message."""
    findings = []
    for report, rows, label in (
        (problem, failures.retrying(), "emails failed and will be retried"),
        (warning, failures.abandoned_mails(), "emails were given up in the last day"),
        (warning, failures.unconfirmed(), "emails of the last day may not have been sent"),
        (warning, failures.rejected_in_a_row(), "the last emails were all rejected"),
    ):
        if error := rows.order_by("created_at").values_list("error", flat=True).last():
            text = f"{label} ({rows.count()}); the latest: {error}"
            fix = _settings_fix(error) or f"Check the account at your mail service ({RUNBOOK})."
            findings.append(report(text, fix))
    return findings


def _settings_fix(error: str) -> str | None:
    """Name the settings to correct, if the error is about TLS or credentials."""
    if NEEDS_TLS.search(error):
        return f"Set EMAIL_USE_TLS=1, and the EMAIL_PORT for STARTTLS, usually 587 ({HELP})."
    if NEEDS_CREDENTIALS.search(error):
        return f"Set EMAIL_HOST_USER and EMAIL_HOST_PASSWORD: the server needs both ({HELP})."
    return CHECK_CREDENTIALS if "SMTPAuthenticationError" in error else None


def _try_envelope(smtp: smtplib.SMTP, server: str) -> Finding | None:
    """Begin an email from the sender to itself, and stop before its content."""
    fix = f"Check EMAIL_HOST_USER, EMAIL_USE_TLS, DEFAULT_FROM_EMAIL and your quota ({RUNBOOK})."
    try:
        _, sender = from_addresses(settings.DEFAULT_FROM_EMAIL)
        smtp.ehlo_or_helo_if_needed()
        code, reply = smtp.mail(sender)
        if code // 100 != 2:
            return problem(f"{server} rejects the sender: {rejection('MAIL', code, reply)}", fix)
        code, reply = smtp.rcpt(sender)
    except (OSError, ValueError) as error:
        return problem(f"cannot begin an email at {server}: {error_line(error)}", fix)
    # The sender's address need not have a mailbox.
    if code // 100 != 2 and isinstance(reason := rejection("RCPT", code, reply), NotSent):
        return warning(f"{server} may not relay emails: {reason}", fix)
    return None


def _try_server(connection: BaseEmailBackend, recipient: str | None) -> Finding:
    server = "the mail service"
    if isinstance(connection, EmailBackend):
        server = f"{connection.host}:{connection.port}"
    try:
        connection.open()
    except smtplib.SMTPAuthenticationError as error:
        return problem(f"{server} rejects the credentials: {error_line(error)}", CHECK_CREDENTIALS)
    except UnicodeEncodeError:
        return problem("the credentials can have only ASCII characters", CHECK_CREDENTIALS)
    except OSError as error:
        fix = f"Check EMAIL_HOST, EMAIL_PORT, EMAIL_USE_TLS and EMAIL_USE_SSL ({HELP})."
        return problem(f"cannot use {server}: {error_line(error)}", fix)
    if not recipient:
        smtp = getattr(connection, "connection", None)
        if isinstance(smtp, smtplib.SMTP) and (fault := _try_envelope(smtp, server)):
            return fault
        return ok(f"{server} accepts the connection; test delivery with --send-mail ADDRESS")
    try:
        connection.send_messages([EmailMessage(SUBJECT, BODY, to=[recipient])])
    except (OSError, ValueError) as error:
        fix = "Check the address, and that the mail server lets DEFAULT_FROM_EMAIL send to it."
        return problem(f"{server} did not accept the test email: {error_line(error)}", fix)
    return ok(f"{server} accepted the test email; check that it arrives")
