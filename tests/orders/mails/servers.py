"""A real mail server on loopback, which takes mails, refuses them, hangs or dies."""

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

from tests.patience import PATIENCE

TAKES, DIES, HANGS = "250 OK", "dies", "hangs"


@dataclass
class MailServer:
    """What a mail server has got, and what it does with the next mail.

    `answer` is an SMTP reply, or what it does once it has the whole mail, before it replies.
    """

    port: int = 0
    answer: str = TAKES
    answer_to_sender: str = TAKES
    answer_to_recipient: str = TAKES
    answer_to_data: str = TAKES  # the command, before the message
    per_connection: int | None = None  # mails, after which it disconnects
    by_connection: Counter[Session] = field(default_factory=Counter)
    received: list[EmailMessage] = field(default_factory=list)
    has_received: Event = field(default_factory=Event)

    async def handle_MAIL(  # noqa: N802
        self, server: SMTP, session: Session, envelope: Envelope, address: str, options: list[str]
    ) -> str:
        envelope.mail_from = address
        return DIES if self.by_connection[session] == self.per_connection else self.answer_to_sender

    async def handle_RCPT(  # noqa: N802
        self, server: SMTP, session: Session, envelope: Envelope, address: str, options: list[str]
    ) -> str:
        if self.answer_to_recipient == TAKES:
            envelope.rcpt_tos.append(address)
        return self.answer_to_recipient

    async def handle_DATA(self, server: SMTP, session: Session, envelope: Envelope) -> str:  # noqa: N802
        assert isinstance(envelope.content, bytes)
        self.received.append(message_from_bytes(envelope.content, EmailMessage, policy=modern))
        self.by_connection[session] += 1
        self.has_received.set()
        if self.answer == HANGS:
            await asyncio.Event().wait()
        return self.answer


class _Protocol(SMTP):
    async def push(self, status: str | bytes) -> None:
        if status == DIES:
            assert isinstance(self.transport, asyncio.Transport)
            self.transport.abort()
        else:
            await super().push(status if isinstance(status, bytes) else status.encode())

    async def smtp_DATA(self, arg: str) -> None:  # noqa: N802
        answer = self.event_handler.answer_to_data
        await (super().smtp_DATA(arg) if answer == TAKES else self.push(answer))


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
    server = asyncio.run_coroutine_threadsafe(starting, loop).result(PATIENCE)
    mails.port = server.sockets[0].getsockname()[1]
    try:
        yield mails
    finally:
        asyncio.run_coroutine_threadsafe(_end(server), loop).result(PATIENCE)
        loop.call_soon_threadsafe(loop.stop)
        thread.join(PATIENCE)
        loop.close()


async def _end(server: asyncio.Server) -> None:
    """Close the server, and cut off who is still served."""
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
