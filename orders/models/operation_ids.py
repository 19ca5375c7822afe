"""An operation's id, which is the one value that every provider keeps.

It sorts by creation time. So that a payment can be judged after a restore has lost its rows, it
also names its mandate and ends with its installation's signature.
"""

from __future__ import annotations

import re
from datetime import UTC, datetime

import uuid6
from django.conf import settings
from django.utils.crypto import salted_hmac

from orders.base.id_formats import OPERATION_ID

SIGNATURE_LENGTH = 5


def new_operation_id(mandate_id: str = "") -> str:
    """The UUID's version becomes 9, or else 8 followed by the mandate's last 8 digits."""
    digits = uuid6.uuid7().hex
    tag = f"8{mandate_id[-8:]}" if re.fullmatch("mnd_[0-9a-f]{32}", mandate_id) else "9"
    start = f"op_{digits[:12]}{tag}{digits[12 + len(tag) : -SIGNATURE_LENGTH]}"
    return _signed(start, settings.SECRET_KEY)


def mandate_id_suffix(operation_id: str) -> str | None:
    """Return how the mandate's id ends: empty without one, and None for an earlier release's id."""
    match = re.fullmatch("op_[0-9a-f]{12}(?:8([0-9a-f]{8})|9)[0-9a-f]+", operation_id)
    return (match[1] or "") if match else None


def is_from_this_installation(operation_id: str) -> bool:
    """False for another installation's id, even one with the same merchant and provider account."""
    keys = (settings.SECRET_KEY, *settings.SECRET_KEY_FALLBACKS)
    signed = (_signed(operation_id[:-SIGNATURE_LENGTH], key) for key in keys)
    return bool(OPERATION_ID.fullmatch(operation_id)) and operation_id in signed


def creation_time(operation_id: str) -> datetime:
    return datetime.fromtimestamp(int(operation_id[3:15], 16) / 1000, UTC)


def _signed(start: str, key: str) -> str:
    """A copy of the installation needs the same keys, but has its own URL or database name."""
    text = f"{settings.SARVEX_URL} {settings.DATABASES['default']['NAME']} {start}"
    signature = salted_hmac("sarvex.operations", text, key, algorithm="sha256")
    return start + signature.hexdigest()[:SIGNATURE_LENGTH]
