"""A loopback SMTP server that can accept a message, reject it, hang or disconnect."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from email import message_from_bytes
from email.message import EmailMessage
from email.policy import default as modern
from threading import Event, Thread

from aiosmtpd.smtp import SMTP, Envelope, Session

from tests.support.runner.timeouts import TEST_TIMEOUT

ACCEPTS, DISCONNECTS, HANGS = "250 OK", "dies", "hangs"


@dataclass
class MailServer:
    """The received messages, and the configured reply to each SMTP stage.

    `reply` applies after the whole message has arrived. It is an SMTP reply, `DISCONNECTS` or
    `HANGS`.
    """

    port: int = 0
    reply: str = ACCEPTS
    reply_to_sender: str = ACCEPTS
    reply_to_recipient: str = ACCEPTS
    reply_to_data: str = ACCEPTS  # the command, before the message
    per_connection: int | None = None  # disconnect after this many messages
    by_connection: Counter[Session] = field(default_factory=Counter)
    received: list[EmailMessage] = field(default_factory=list)
    has_received: Event = field(default_factory=Event)

    async def handle_MAIL(  # noqa: N802
        self, server: SMTP, session: Session, envelope: Envelope, address: str, options: list[str]
    ) -> str:
        envelope.mail_from = address
        return (
            DISCONNECTS
            if self.by_connection[session] == self.per_connection
            else self.reply_to_sender
        )

    async def handle_RCPT(  # noqa: N802
        self, server: SMTP, session: Session, envelope: Envelope, address: str, options: list[str]
    ) -> str:
        if self.reply_to_recipient == ACCEPTS:
            envelope.rcpt_tos.append(address)
        return self.reply_to_recipient

    async def handle_DATA(self, server: SMTP, session: Session, envelope: Envelope) -> str:  # noqa: N802
        assert isinstance(envelope.content, bytes)
        self.received.append(message_from_bytes(envelope.content, EmailMessage, policy=modern))
        self.by_connection[session] += 1
        self.has_received.set()
        if self.reply == HANGS:
            await asyncio.Event().wait()
        return self.reply


class _Protocol(SMTP):
    async def push(self, status: str | bytes) -> None:
        if status == DISCONNECTS:
            assert isinstance(self.transport, asyncio.Transport)
            self.transport.abort()
        else:
            await super().push(status if isinstance(status, bytes) else status.encode())

    async def smtp_DATA(self, arg: str) -> None:  # noqa: N802
        reply = self.event_handler.reply_to_data
        await (super().smtp_DATA(arg) if reply == ACCEPTS else self.push(reply))


@contextmanager
def mail_server() -> Iterator[MailServer]:
    """Serve until the block ends."""
    mails, loop = MailServer(), asyncio.new_event_loop()

    def protocol() -> SMTP:
        return _Protocol(mails, hostname="mail.test", loop=loop)

    # In a browser test, this thread already runs Playwright's event loop.
    thread = Thread(target=loop.run_forever, daemon=True)
    thread.start()
    starting = loop.create_server(protocol, "127.0.0.1", 0)
    server = asyncio.run_coroutine_threadsafe(starting, loop).result(TEST_TIMEOUT)
    mails.port = server.sockets[0].getsockname()[1]
    try:
        yield mails
    finally:
        asyncio.run_coroutine_threadsafe(_shut_down(server), loop).result(TEST_TIMEOUT)
        loop.call_soon_threadsafe(loop.stop)
        thread.join(TEST_TIMEOUT)
        loop.close()


async def _shut_down(server: asyncio.Server) -> None:
    """Close the server and cancel its open connections."""
    server.close()
    others = asyncio.all_tasks() - {asyncio.current_task()}
    for task in others:
        task.cancel()
    await asyncio.gather(*others, return_exceptions=True)


def text_of(mail: EmailMessage, kind: str = "plain") -> str:
    """Return a mail's plain text, or its `html`."""
    body = mail.get_body((kind,))
    assert isinstance(body, EmailMessage)
    return str(body.get_content())
