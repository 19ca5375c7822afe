"""Tune Python's garbage collector for Sarvex's own processes."""

from __future__ import annotations

import gc


def collect_less_often() -> None:
    """Raise the collection threshold. Call this before Django's setup.

    Imports, migrations and queries allocate many objects. At Python's default threshold of 700,
    collections take a tenth or more of their time.
    """
    gc.set_threshold(20_000)
