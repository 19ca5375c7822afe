"""The result of one check."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum

from django.core.checks import CheckMessage


class Status(StrEnum):
    OK = "ok"
    WARNING = "warning"
    PROBLEM = "problem"
    NOT_CHECKED = "not checked"


@dataclass(frozen=True, slots=True)
class Finding:
    status: Status
    text: str
    fix: str = ""


def ok(text: str) -> Finding:
    return Finding(Status.OK, text)


def warning(text: str, fix: str) -> Finding:
    return Finding(Status.WARNING, text, fix)


def problem(text: str, fix: str) -> Finding:
    return Finding(Status.PROBLEM, text, fix)


def not_checked(text: str, fix: str) -> Finding:
    return Finding(Status.NOT_CHECKED, text, fix)


def from_checks(messages: Iterable[CheckMessage], *, otherwise: str) -> list[Finding]:
    """Convert the messages of Django's system checks. `otherwise` describes their absence."""
    return [
        (problem if message.is_serious() and not message.is_silenced() else warning)(
            f"{message.msg} ({message.id})", message.hint or "Correct the setting, then restart."
        )
        for message in messages
    ] or [ok(otherwise)]
