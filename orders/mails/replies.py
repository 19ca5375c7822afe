"""Decide whether an email that the mail server rejected can be sent later.

A 5xx reply is permanent only if it blames the recipient or the message. Services also use 5xx for
missing credentials, an unverified sender and a spent quota, at any step of the conversation.
Enhanced status codes (RFC 3463) are optional, so the text counts too.
"""

from __future__ import annotations

import re
from typing import Literal

Step = Literal["MAIL", "RCPT", "DATA"]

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
    """The mail server has certainly not accepted the email, but may accept it later."""


class Refused(Exception):
    """The mail server has certainly not accepted the email, and will not accept it."""


def rejection(step: Step, code: int, reply: bytes | str) -> NotSent | Refused:
    """Return the error for a reply. It omits addresses, because logs cannot be erased."""
    text = reply.decode(errors="replace") if isinstance(reply, bytes) else reply
    text = " ".join(text[:1000].replace("\0", "").split())
    shown = _ADDRESS_OR_URL.sub(lambda match: "[address]" if "@" in match[0] else match[0], text)
    is_permanent = _is_permanent(step, code, _ADDRESS_OR_URL.sub("", text).lower())
    return (Refused if is_permanent else NotSent)(f"The mail server said {code} {shown}")


def _is_permanent(step: Step, code: int, text: str) -> bool:
    is_about_session = code in (503, 530, 534, 535, 538)
    if code < 500 or step == "MAIL" or is_about_session or _SENDER.search(text):
        return False
    if _RECIPIENT.search(text) or _MESSAGE.search(text):
        return True
    return step == "RCPT" and not _ACCOUNT.search(text)
