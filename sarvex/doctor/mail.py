"""Check the mail server. Nothing is sent without a recipient."""

from __future__ import annotations

import smtplib
from contextlib import suppress

from django.conf import settings
from django.core.mail import EmailMessage, get_connection
from django.core.mail.backends.base import BaseEmailBackend

from audit.masking import error_line
from sarvex.doctor.findings import Finding, ok, problem, warning

HELP = "docs/configuration.md#email"
SUBJECT, BODY = "Test email from Sarvex", "`sarvex doctor` sent this email to test the mail server."


def check_mail(*, recipient: str | None) -> list[Finding]:
    if not settings.SENDS_MAIL:
        text = "EMAIL_HOST is not set: no receipts, invitations or password resets are sent"
        fix = f"Set EMAIL_HOST and DEFAULT_FROM_EMAIL ({HELP})."
        return [(problem if recipient else warning)(text, fix)]
    connection = get_connection()
    try:
        return [_try_server(connection, recipient)]
    finally:
        with suppress(OSError):
            connection.close()


def _try_server(connection: BaseEmailBackend, recipient: str | None) -> Finding:
    server = f"{settings.EMAIL_HOST}:{settings.EMAIL_PORT}"
    try:
        connection.open()
    except smtplib.SMTPAuthenticationError as error:
        fix = f"Check EMAIL_HOST_USER and EMAIL_HOST_PASSWORD ({HELP})."
        return problem(f"{server} rejects the credentials: {error_line(error)}", fix)
    except OSError as error:
        fix = f"Check EMAIL_HOST, EMAIL_PORT, EMAIL_USE_TLS and EMAIL_USE_SSL ({HELP})."
        return problem(f"cannot use {server}: {error_line(error)}", fix)
    if not recipient:
        return ok(f"{server} accepts the connection; test delivery with --send-mail ADDRESS")
    try:
        EmailMessage(SUBJECT, BODY, to=[recipient], connection=connection).send()
    except (OSError, ValueError) as error:
        fix = "Check the address, and that the mail server lets DEFAULT_FROM_EMAIL send to it."
        return problem(f"{server} did not accept the test email: {error_line(error)}", fix)
    return ok(f"{server} accepted the test email; check that it arrives")
