"""The MIME message of an email.

All emails have the same two parts. The `email` package takes longer to build those than the rest
of sending takes, so it only encodes the headers.
"""

from __future__ import annotations

import re
from binascii import b2a_qp
from dataclasses import dataclass
from email.header import Header
from email.utils import formataddr, formatdate, parseaddr
from functools import lru_cache

from django.conf import settings
from django.core.exceptions import ValidationError
from django.core.mail import EmailMultiAlternatives
from django.core.mail.backends.smtp import EmailBackend

from orders.base.emails import ascii_email
from orders.mails.replies import MailRejected
from orders.models import Mail
from orders.models.secrets import SecretUnreadable

BOUNDARY = "=_sarvex"  # quoted-printable text cannot contain "=_"
MAX_PLAIN_SUBJECT = 78 - len("Subject: ")
_PLAIN_ADDRESS = re.compile(r"[\w+-]+(\.[\w+-]+)*@([a-z0-9]+(-[a-z0-9]+)*\.)+[a-z]+", re.ASCII)


@dataclass(frozen=True, slots=True, kw_only=True)
class Message:
    """`sender` and `recipient` are the envelope's addresses. `headers` are already encoded."""

    sender: str
    recipient: str
    subject: str
    headers: dict[str, str]
    text: str
    html: str

    def as_bytes(self) -> bytes:
        lines = [
            f"Subject: {_subject(self.subject)}",
            f"To: {self.recipient}",
            *(f"{name}: {value}" for name, value in self.headers.items()),
            f"Date: {formatdate(usegmt=True).replace('GMT', '+0000')}",
            "MIME-Version: 1.0",
            f'Content-Type: multipart/alternative; boundary="{BOUNDARY}"\n',
            _part("plain", self.text),
            _part("html", self.html),
            f"--{BOUNDARY}--\n",
        ]
        return "\n".join(lines).replace("\n", "\r\n").encode("ascii")

    def for_django(self) -> EmailMultiAlternatives:
        headers = {name: value.replace("\n", "") for name, value in self.headers.items()}
        return EmailMultiAlternatives(
            subject=self.subject,
            body=self.text,
            from_email=headers.pop("From"),
            to=[self.recipient],
            reply_to=[headers.pop("Reply-To")] if "Reply-To" in headers else None,
            headers=headers,
            alternatives=[(self.html, "text/html")],
        )


def message_of(mail: Mail, *, shop_name: str, support_email: str) -> Message:
    """Raises `MailRejected` if the email cannot be read or addressed."""
    is_from_shop = mail.kind in Mail.TO_BUYERS
    try:
        text, html = mail.bodies()
        author, sender = from_addresses(
            settings.DEFAULT_FROM_EMAIL, shop_name if is_from_shop else ""
        )
    except SecretUnreadable as error:
        raise MailRejected("The email cannot be decrypted.") from error
    except ValueError as error:
        raise MailRejected("DEFAULT_FROM_EMAIL is not a valid address.") from error
    headers = {
        "From": author,
        "Message-ID": f"<{mail.id}@{sender.rpartition('@')[2]}>",
        "Auto-Submitted": "auto-generated",  # prevents out-of-office replies
    }
    if is_from_shop and support_email:
        headers["Reply-To"] = _ascii(support_email)
    return Message(
        sender=sender,
        recipient=_ascii(mail.recipient),
        subject=mail.subject,
        headers=headers,
        text=text,
        html=html,
    )


@lru_cache(maxsize=1024)
def from_addresses(default: str, name: str = "") -> tuple[str, str]:
    """Return the From header and the envelope's sender. Raises `ValueError`."""
    default_name, address = parseaddr(default)
    address = EmailBackend(alias="sender", host="").prep_address(address)
    name = " ".join((name or default_name).split())
    if name.isascii() and name.isprintable():
        return formataddr((name, address)), address
    return f"{Header(name, 'utf-8', header_name='From').encode()} <{address}>", address


def _ascii(address: str) -> str:
    try:
        return address if _PLAIN_ADDRESS.fullmatch(address) else ascii_email(address)
    except ValidationError as error:
        raise MailRejected(error.messages[0]) from error


def _subject(text: str) -> str:
    is_plain = text.isascii() and text.isprintable() and "=?" not in text
    if is_plain and len(text) <= MAX_PLAIN_SUBJECT:
        return text
    charset = "us-ascii" if is_plain else "utf-8"
    return Header(" ".join(text.split()), charset, header_name="Subject").encode()


def _part(subtype: str, body: str) -> str:
    encoded = b2a_qp(body.replace("\r\n", "\n").replace("\r", "\n").encode()).decode()
    return (
        f'--{BOUNDARY}\nContent-Type: text/{subtype}; charset="utf-8"\n'
        f"Content-Transfer-Encoding: quoted-printable\n\n{encoded}"
    )
