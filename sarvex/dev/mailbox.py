"""The mail server of `make run`. It prints emails instead of delivering them.

`python -m sarvex.dev.mailbox PORT`. Security notices, which setting up the demo causes, and
mail about the demo's own purchases go to its log instead.
"""

from __future__ import annotations

import asyncio
import re
import sys
from email import message_from_bytes
from email.message import EmailMessage
from email.policy import default as modern

from aiosmtpd.smtp import SMTP, Envelope, Session

from sarvex.dev.console import show
from sarvex.dev.demo import GALLERY_MEMBER
from sarvex.dev.demos.demo_buyers import ERRAND_DOMAIN, NAMES, email_of
from sarvex.dev.samples.baskets import basket
from sarvex.dev.samples.stories import STORIES

SAMPLE_BUYERS = {
    basket(story.buyer, currency="usd")["buyer"]["email"] for story in STORIES.values()
} | set(map(email_of, NAMES))


class Mailbox:
    """An SMTP handler that accepts every email."""

    async def handle_DATA(self, server: SMTP, session: Session, envelope: Envelope) -> str:  # noqa: N802
        text = text_of(envelope)
        if is_background_mail(envelope.rcpt_tos, text.partition("\n")[0]):
            print(text, file=sys.stderr)
        else:
            show(text)
        return "250 Printed"


def is_background_mail(recipients: list[str], heading: str) -> bool:
    """Whether the demo itself caused the email. A user can sign in as any of its buyers."""
    if re.match(rf"mail to (\S+: +Security notice |{GALLERY_MEMBER}@.* for order #)", heading):
        return True
    is_sample = all(email in SAMPLE_BUYERS or email.endswith(ERRAND_DOMAIN) for email in recipients)
    return is_sample and "sign-in code" not in heading


def text_of(envelope: Envelope) -> str:
    """Format an email for the terminal."""
    assert isinstance(envelope.content, bytes)
    message = message_from_bytes(envelope.content, EmailMessage, policy=modern)
    body = message.get_body(("plain",))
    text = body.get_content() if body else ""
    lines = [f"mail to {', '.join(envelope.rcpt_tos)}: {message['Subject']}", *text.splitlines()]
    return "\n  ".join(lines).rstrip()


async def serve(port: int) -> None:
    loop = asyncio.get_running_loop()
    server = await loop.create_server(lambda: SMTP(Mailbox()), "127.0.0.1", port)
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(serve(int(sys.argv[1])))
