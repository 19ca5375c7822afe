"""Tune Python's garbage collector for Sarvex's own processes."""

from __future__ import annotations

import atexit
import gc


def raise_gc_threshold() -> None:
    """Raise the collection threshold. Call this before Django's setup.

    Building queries allocates many short-lived objects. At Python's default threshold of 700,
    collections take about a tenth of a page's time. The second threshold keeps a command from
    scanning all that it has imported a second time.
    """
    gc.set_threshold(20_000, 40)
    atexit.register(gc.freeze)  # otherwise exiting collects every loaded class and function
