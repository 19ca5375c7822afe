"""Parse `.env`: one NAME=value per line. Errors name the line and never show its content.

python-dotenv does not fit: it decodes backslashes in quoted passwords, lets an unclosed quote
swallow the following lines, and rejects `"Name" <address>`.
"""

from __future__ import annotations

import json
import re
from dataclasses import dataclass

from django.core.exceptions import ImproperlyConfigured

KEY_VARIABLES = ("SECRET_KEY", "SECRET_KEY_FALLBACKS", "SARVEX_ENCRYPTION_KEYS")
KEY_HELP = "CHANGELOG.md#misread-keys"

_ASSIGNMENT = re.compile(r"(?:export\s+)?([A-Za-z_0-9]+)\s*=(.*)")
_SINGLE_QUOTED = re.compile(r"'([^']*)'(?:\s*#.*)?")
_DOUBLE_QUOTED = re.compile(r'"((?:\\.|[^"\\])*)"(?:\s*#.*)?')
_NAMED_ADDRESS = re.compile(r'("[^"]*"\s*<[^<>]+>)(?:\s+#.*)?')
_QUOTES = tuple("'\"\u2018\u2019\u201c\u201d\u201e")
# Whitespace, and invisible characters left by copying from a web page or joining two files.
_OUTER_WHITESPACE = re.compile(r"^[\s\ufeff\u200b]+|[\s\ufeff\u200b]+$")
_UNREADABLE = re.compile(r"[\x00\ufffd]")
_OUR_NAMES = re.compile(r"(?i)SARVEX_\w+|SECRET_KEY\w*|DATABASE_URL|REDIS_URL|ALLOWED_HOSTS")


@dataclass(frozen=True, slots=True)
class Assignment:
    line: int
    value: str
    is_literal: bool = False  # `$` in it does not refer to another variable


def parse(content: bytes) -> dict[str, Assignment]:
    """Return the assignments by name. As in a shell, the last one of a name wins.

    Raises:
        ImproperlyConfigured: a line is malformed or ambiguous.
    """
    assignments = {}
    decoded = content.decode(json.detect_encoding(content), "replace")  # harmless in a comment
    for number, text in enumerate(re.split(r"\r\n|\r|\n", decoded), start=1):
        line = _OUTER_WHITESPACE.sub("", text)
        if not line or line.startswith("#"):
            continue
        match = _ASSIGNMENT.fullmatch(line)
        if match is None or _is_wrapped_key(*match.groups()):
            raise ImproperlyConfigured(
                f".env line {number} is neither NAME=value on one line nor a # comment"
            )
        name, value = match.groups()
        if _OUR_NAMES.fullmatch(name) and not name.isupper():
            raise _invalid(name, number, "must have its name in capitals")
        assignments[name] = _assignment(name, number, value)
    return assignments


def _is_wrapped_key(name: str, value: str) -> bool:
    """Whether the line is a Fernet key by itself, whose padding looks like an assignment."""
    return len(name) == 43 and not name.isupper() and not value


def _assignment(name: str, line: int, text: str) -> Assignment:
    value = text.strip()
    if quoted := _SINGLE_QUOTED.fullmatch(value):
        assignment = Assignment(line, quoted[1], is_literal=True)
    elif quoted := _DOUBLE_QUOTED.fullmatch(value):
        unescaped = re.sub(r'\\([\\"$`])', r"\1", quoted[1])
        assignment = Assignment(line, unescaped, is_literal="\\$" in quoted[1])
    elif address := _NAMED_ADDRESS.fullmatch(value):
        assignment = Assignment(line, address[1])
    elif value.startswith(_QUOTES):
        raise _invalid(name, line, "must have one pair of straight quotes around its whole value")
    elif re.match(r"\s+#\S", text):
        raise _invalid(name, line, "is ambiguous: quote the value, or put a space after #")
    else:
        assignment = Assignment(line, re.sub(r"\s+#.*", "", text).strip())
    if _UNREADABLE.search(assignment.value):
        raise _invalid(name, line, "is not valid text: save the file as UTF-8")
    return assignment


def _invalid(name: str, line: int, problem: str) -> ImproperlyConfigured:
    warning = f". Before you change this line, read {KEY_HELP}" if name in KEY_VARIABLES else ""
    return ImproperlyConfigured(f"{name} (.env line {line}) {problem}{warning}")
