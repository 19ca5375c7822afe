"""Read SECRET_KEY, its fallbacks and the encryption keys, and their misparsed variants.

Releases up to 0.2.0 kept trailing spaces and comments in a key, and ran on the development key if
they skipped its line. Such a key may protect stored data, so it counts as a fallback for as long as
the line is unchanged. Variants are never stored, so replacing a leaked key retires them too.
"""

from __future__ import annotations

import os
import re
from base64 import urlsafe_b64decode, urlsafe_b64encode
from dataclasses import dataclass
from io import StringIO
from pathlib import Path

import environ

from sarvex.config.readers import env, home_folder, items
from sarvex.config.variables import variables
from sarvex.home import development_secret, existing_development_secret


@dataclass(frozen=True, slots=True, kw_only=True)
class Keys:
    secret: str
    fallbacks: list[str]
    encryption: list[str]
    misread_encryption: list[str]  # these only decrypt
    misread_variables: list[str]  # names and line numbers, for messages


def read_keys(home: Path, *, is_development: bool = True) -> Keys:
    """Only development gets a generated secret key. Elsewhere a missing one is empty."""
    secret = env.str("SECRET_KEY", default="")
    if not secret and is_development:
        secret = development_secret(home)
    fallbacks = items("SECRET_KEY_FALLBACKS")
    encryption = items("SARVEX_ENCRYPTION_KEYS")

    old_secret, old_fallbacks, old_encryption = _legacy_keys()
    known = {"", secret, *fallbacks}
    known_bytes = {b"", *map(_fernet_bytes, encryption)}
    misread = {
        "SECRET_KEY": [key for key in [old_secret] if secret and key not in known],
        "SECRET_KEY_FALLBACKS": [key for key in old_fallbacks if key not in known],
        "SARVEX_ENCRYPTION_KEYS": [
            key for key in old_encryption if _fernet_bytes(key) not in known_bytes
        ],
    }
    return Keys(
        secret=secret,
        fallbacks=[*fallbacks, *misread["SECRET_KEY"], *misread["SECRET_KEY_FALLBACKS"]],
        encryption=[*map(_canonical, encryption)],
        misread_encryption=[*map(_canonical, misread["SARVEX_ENCRYPTION_KEYS"])],
        misread_variables=[variables.label(name) for name, keys in misread.items() if keys],
    )


def _legacy_keys() -> tuple[str, list[str], list[str]]:
    """Return the secret key, fallbacks and encryption keys as django-environ alone reads them."""

    class ReleasedEnv(environ.Env):  # type: ignore[misc]
        ENVIRON = {
            name: os.environ[name] for name in variables if not variables.assignment_of(name)
        }

    try:
        lines = variables.file_content.decode().splitlines()
        # django-environ would log each line that it skips, secrets included.
        accepted = [line for line in lines if re.match(r"(export )?[A-Za-z_0-9]+=", line)]
        ReleasedEnv.read_env(StringIO("\n".join(accepted)))
        old = ReleasedEnv()
        home = home_folder(old)
        return (
            old.str("SECRET_KEY", default="") or existing_development_secret(home),
            [key.strip() for key in old.list("SECRET_KEY_FALLBACKS", default=[])],
            old.list("SARVEX_ENCRYPTION_KEYS", default=[]),
        )
    except UnicodeDecodeError, RecursionError:
        return "", [], []  # earlier releases could not start with this file


def _canonical(key: str) -> str:
    """Since cryptography 51, Fernet rejects keys with `+`, `/` or stray characters."""
    return urlsafe_b64encode(_fernet_bytes(key)).decode() or key


def _fernet_bytes(key: str) -> bytes:
    """Decode a key, ignoring stray characters; empty if it is invalid."""
    try:
        decoded = urlsafe_b64decode(key)
    except ValueError:
        return b""
    return decoded if len(decoded) == 32 else b""
