"""Rules for actor names, so that no actor can impersonate another in the audit log."""

from __future__ import annotations

import re
from unicodedata import combining, normalize

# The suffix of a merchant's users, as in `merchant:anna@pages`. API keys cannot use it.
USER_SUFFIX = "@pages"
# The suffixes of agents without an API key: a buyer's connected assistant, and a guest.
CONNECTIONS, GUESTS = "@buyers", "@guests"
# Invisible characters that Python considers printable.
INVISIBLE_CHARS = re.compile("[\u034f\u115f\u1160\u17b4\u17b5\u2800\u3164\uffa0]")


def connection_id_of(actor: str) -> str:
    """Return the actor's connection id, or "" if it is not a connected assistant."""
    is_connection = actor.startswith("agent:") and actor.endswith(CONNECTIONS)
    return actor.removeprefix("agent:").removesuffix(CONNECTIONS) if is_connection else ""


def is_guest(actor: str) -> bool:
    return actor.startswith("agent:") and actor.endswith(GUESTS)


def is_one_line(name: str) -> bool:
    """Whether a name is non-empty and printable, without surrounding whitespace."""
    return name.isprintable() and bool(name) and name == name.strip()


def has_invisible_chars(name: str) -> bool:
    """Whether a name contains invisible characters, which can disguise it as another name."""
    return bool(INVISIBLE_CHARS.search(name))


def looks_like_user(name: str) -> bool:
    """Whether an API key's name could be mistaken for that of a merchant's user.

    The comparison ignores character width, accents and case. Any non-ASCII suffix counts as an
    imitation, because `pages` can be spelt with Cyrillic letters.
    """
    _, at_sign, suffix = normalize("NFKC", name).rpartition(USER_SUFFIX[0])
    plain = "".join(
        character for character in normalize("NFKD", suffix) if not combining(character)
    ).casefold()
    return bool(at_sign) and (not plain.isascii() or plain.startswith(USER_SUFFIX[1:]))
