"""The depth of a test run: `SARVEX_PROOF=quick` (the default) or `full`.

`make proof` runs the tests at `full`, and the commands that repeat them many times.
"""

from __future__ import annotations

import os

LEVEL = os.environ.get("SARVEX_PROOF") or "quick"
IS_FULL = LEVEL == "full"


def times(*, quick: int, full: int) -> int:
    """Return the repetition count for the current level."""
    return full if IS_FULL else quick
