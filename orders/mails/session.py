"""A reusable SMTP connection that distinguishes unsent emails from unknown outcomes."""

from __future__ import annotations

import smtplib
from contextlib import suppress

from django.core.mail import mailers
from django.core.mail.backends.smtp import EmailBackend

from audit.masking import error_line
from orders.mails.message import Message
from orders.mails.replies import NotSent, SmtpCommand, rejection


class Session:
    """Connects when needed, and disconnects after any failure."""

    def __init__(self) -> None:
        self._backend = mailers.default

    def send(self, message: Message) -> None:
        """Raises `NotSent` or `Refused`. After any other error, the email may have been sent."""
        try:
            if type(self._backend) is EmailBackend:
                self._send_by_smtp(self._backend, message)
            else:
                self._send_by_custom_backend(message)
        except Exception:
            self.close()
            raise

    def close(self) -> None:
        with suppress(OSError):
            self._backend.close()

    def _open(self) -> None:
        try:
            self._backend.open()
        except (OSError, ValueError) as error:  # smtplib cannot encode a non-ASCII password
            raise NotSent(f"Could not connect to the mail server: {error_line(error)}") from error

    def _send_by_smtp(self, backend: EmailBackend, message: Message) -> None:
        """`smtplib.sendmail` raises the same error for a disconnect before and after the body."""
        body = message.as_bytes().replace(b"\n.", b"\n..") + b".\r\n"
        is_reused = backend.connection is not None
        try:
            smtp = self._send_envelope(backend, message)
        except NotSent:
            if not is_reused:
                raise
            self.close()  # servers limit a connection's age and its number of emails
            smtp = self._send_envelope(backend, message)
        smtp.send(body)
        code, reply = smtp.getreply()
        if 400 <= code < 600:
            raise rejection("DATA", code, reply)
        if code // 100 != 2:
            raise smtplib.SMTPException("The mail server's reply cannot be read.")

    def _send_envelope(self, backend: EmailBackend, message: Message) -> smtplib.SMTP:
        self._open()
        smtp = backend.connection
        assert smtp is not None
        commands: tuple[tuple[SmtpCommand, str, int], ...] = (
            ("MAIL", f"FROM:<{message.sender}>", 2),
            ("RCPT", f"TO:<{message.recipient}>", 2),
            ("DATA", "", 3),
        )
        try:
            smtp.ehlo_or_helo_if_needed()
            for command, argument, expected_class in commands:
                code, reply = smtp.docmd(command, argument)
                if code // 100 != expected_class:
                    raise rejection(command, code, reply)
        except OSError as error:
            raise NotSent(f"The connection failed before sending: {error_line(error)}") from error
        return smtp

    def _send_by_custom_backend(self, message: Message) -> None:
        self._open()
        try:
            self._backend.send_messages([message.for_django()])
        except smtplib.SMTPRecipientsRefused as error:
            [reply] = error.recipients.values()
            raise rejection("RCPT", *reply) from None
        except (smtplib.SMTPHeloError, smtplib.SMTPSenderRefused) as error:
            raise rejection("MAIL", error.smtp_code, error.smtp_error) from None
        except smtplib.SMTPDataError as error:
            if error.smtp_code < 400:
                raise
            raise rejection("DATA", error.smtp_code, error.smtp_error) from None
        self.close()
