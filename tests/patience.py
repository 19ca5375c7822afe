"""How long a test waits for what must come: only what hangs takes so long, however busy."""

from __future__ import annotations

import os
import time

# In seconds. Lower it to see a hanging test fail sooner.
PATIENCE = float(os.environ.get("SARVEX_TEST_PATIENCE") or 600)


def eventually(holds):
    """Return as soon as `holds()` is true."""
    deadline = time.monotonic() + PATIENCE
    while not holds():
        assert time.monotonic() < deadline, "the condition never became true"
        time.sleep(0.05)
