"""Random ids in Stripe's format."""

from __future__ import annotations

import random

_random = random.Random()  # noqa: S311 - ids are not secrets


def new_id(prefix: str) -> str:
    """Return `prefix_` and 24 random characters. Like Stripe's ids, they do not sort by time."""
    return f"{prefix}_{_random.getrandbits(96):024x}"
