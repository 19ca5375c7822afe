"""The timeout for a test and for each wait within it."""

from __future__ import annotations

import os
import time

from tests.support.runner import proof

# In seconds. Lower it to see a hanging test fail sooner.
TEST_TIMEOUT = float(os.environ.get("SARVEX_TEST_PATIENCE") or (900 if proof.IS_FULL else 300))


def eventually(condition):
    """Return as soon as `condition()` is true."""
    deadline = time.monotonic() + TEST_TIMEOUT
    while not condition():
        assert time.monotonic() < deadline, "the condition never became true"
        time.sleep(0.05)
