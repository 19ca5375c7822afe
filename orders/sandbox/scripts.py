"""Build the simulators' replacements for the providers' browser scripts."""

from __future__ import annotations

from pathlib import Path

CARD_FIELDS = Path(__file__).with_name("card_fields.js")


def provider_script(source: Path) -> bytes:
    """Return a script in a scope of its own, in which `sandboxCard` is defined."""
    return b"(() => {\n%b\n%b})();\n" % (CARD_FIELDS.read_bytes(), source.read_bytes())
