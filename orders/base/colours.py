"""Keep text readable on a colour that a merchant chose."""

from __future__ import annotations

# The relative luminance at which black and white have the same contrast, 4.58:1 (WCAG 2).
_LUMINANCE_THRESHOLD = 0.1791


def text_on(colour: str) -> str:
    """Return black or white, whichever has more contrast with a `#rrggbb` colour."""
    channels = (byte / 255 for byte in bytes.fromhex(colour.removeprefix("#")))
    red, green, blue = (
        value / 12.92 if value <= 0.04045 else ((value + 0.055) / 1.055) ** 2.4
        for value in channels
    )
    return (
        "#000000"
        if 0.2126 * red + 0.7152 * green + 0.0722 * blue > _LUMINANCE_THRESHOLD
        else "#ffffff"
    )
