"""Read the Subresource Integrity hashes of providers' files."""

from __future__ import annotations

import re

from sarvex.config.readers import env, invalid

_DIGIT = "[A-Za-z0-9+/]"
_PAIR = re.compile(
    rf"(https?://\S+)=(sha256-{_DIGIT}{{43}}=|sha384-{_DIGIT}{{64}}|sha512-{_DIGIT}{{86}}==)"
)


def integrity_hashes(name: str) -> dict[str, str]:
    """Return the hashes by URL. A browser may ignore a malformed hash, so that stops startup."""
    hashes = {}
    for pair in env.str(name, default="").replace(",", " ").split():
        if not (match := _PAIR.fullmatch(pair)):
            raise invalid(name, "must be URL=sha384-HASH pairs, separated by commas")
        hashes[match[1]] = match[2]
    return hashes
