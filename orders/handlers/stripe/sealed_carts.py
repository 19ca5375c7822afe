"""Keep a sealed cart in a PaymentIntent's metadata, which has 50 values of 500 characters."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

PART_LENGTH = 500
KEYS = [f"sarvex_cart_{number}" for number in range(1, 31)]
MAX_LENGTH = PART_LENGTH * len(KEYS)


def to_metadata(sealed: str) -> dict[str, str]:
    parts = (sealed[start : start + PART_LENGTH] for start in range(0, len(sealed), PART_LENGTH))
    return dict(zip(KEYS, parts, strict=False))


def from_metadata(metadata: Mapping[str, Any]) -> str:
    return "".join(str(metadata.get(key, "")) for key in KEYS)
