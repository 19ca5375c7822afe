"""How much a run of the tests proves: `SARVEX_PROOF=quick`, the default, or `full`.

`make proof` runs everything that `full` means, and the commands that repeat it many times.
"""

from __future__ import annotations

import os

LEVEL = os.environ.get("SARVEX_PROOF") or "quick"
IS_FULL = LEVEL == "full"


def times(*, quick: int, full: int) -> int:
    """Return how often something is repeated in this run."""
    return full if IS_FULL else quick
