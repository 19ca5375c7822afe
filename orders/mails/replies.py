"""Classify SMTP errors as temporary or permanent.

A 5xx reply is permanent only if it concerns the recipient or the message. Servers also use 5xx for
missing credentials, an unverified sender and an exceeded quota, in reply to any command.
Enhanced status codes (RFC 3463) are optional, so the reply text is also matched.
"""

from __future__ import annotations

import re
from typing import Literal

SmtpCommand = Literal["MAIL", "RCPT", "DATA"]

_ADDRESS_OR_URL = re.compile(r"[^\s<>]*@[^\s<>]*|https?://\S+")
_SENDER = re.compile(r"sender (address|verif)|from address|storedrv\.submission|^5\.1\.[78]\b")
_RECIPIENT = re.compile(
    r"^#?5\.(1\.([1-46]|10)|2\.[12])\b|no such (user|mailbox|recipient)|user unknown"
    r"|(unknown|invalid|inactive) (user|recipient|rcpt)|mailbox (is )?(full|quota)"
    r"|illegal address|address blacklisted|suppression list"
)
_MESSAGE = re.compile(r"^5\.(2\.3|3\.4|6\.\d+)\b|message (is )?too (big|large|long)|message size")
_ACCOUNT = re.compile(
    r"^5\.(7\.\d+|4\.[56])\b|sender|sending|authenticat|\bauth\b|authori[sz]|relay|tls"
    r"|quota|limit|exceeded|too many|credits|try again later|rcpthosts|client host"
    r"|\b(helo|ehlo)\b|outgoing mail"
)


class NotSent(Exception):
    """A temporary failure. The email was not accepted and is safe to retry."""


class MailRejected(Exception):
    """A permanent failure. The email was not accepted."""


def rejection(step: SmtpCommand, code: int, reply: bytes | str) -> NotSent | MailRejected:
    """Return the error for an SMTP reply. Addresses are masked, because logs cannot be erased."""
    text = reply.decode(errors="replace") if isinstance(reply, bytes) else reply
    text = " ".join(text[:1000].replace("\0", "").split())
    masked = _ADDRESS_OR_URL.sub(lambda match: "[address]" if "@" in match[0] else match[0], text)
    is_permanent = _is_permanent(step, code, _ADDRESS_OR_URL.sub("", text).lower())
    return (MailRejected if is_permanent else NotSent)(f"The mail server said {code} {masked}")


def _is_permanent(command: SmtpCommand, code: int, text: str) -> bool:
    is_session_error = code in (503, 530, 534, 535, 538)
    if code < 500 or command == "MAIL" or is_session_error or _SENDER.search(text):
        return False
    if _RECIPIENT.search(text) or _MESSAGE.search(text):
        return True
    return command == "RCPT" and not _ACCOUNT.search(text)
