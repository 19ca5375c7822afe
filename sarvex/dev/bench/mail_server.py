"""An SMTP server on loopback that counts the emails it receives."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import SMTP, Envelope, Session


@dataclass
class Inbox:
    """`settings` make an installation send its emails here."""

    settings: dict[str, str]
    by_domain: Counter[str] = field(default_factory=Counter)

    async def handle_DATA(self, server: SMTP, session: Session, envelope: Envelope) -> str:  # noqa: N802
        self.by_domain.update(address.rpartition("@")[2] for address in envelope.rcpt_tos)
        return "250 OK"


@contextmanager
def mail_server(port: int) -> Iterator[Inbox]:
    inbox = Inbox(
        {
            "EMAIL_HOST": "127.0.0.1",
            "EMAIL_PORT": str(port),
            "EMAIL_HOST_USER": "",
            "EMAIL_USE_TLS": "0",
            "EMAIL_USE_SSL": "0",
            "DEFAULT_FROM_EMAIL": "Sarvex <sarvex@example.net>",
            "SARVEX_URL": "http://127.0.0.1",  # without it, receipts have no link
        }
    )
    server = Controller(inbox, hostname="127.0.0.1", port=port, server_hostname="bench.test")
    server.start()
    try:
        yield inbox
    finally:
        server.stop()
