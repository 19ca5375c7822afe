"""Write Sarvex's metadata into Shopify's fields, and read it back.

The order's name is the only Sarvex value that a submission stores, so it alone proves which
operation made a payment. The remaining metadata is added later, in a metafield.
"""

from __future__ import annotations

import re
from collections.abc import Mapping

import orjson

# A shop can add a prefix and a suffix to its order names.
ORDER_NAME = re.compile(r"(?<![a-z])(op_[0-9A-Za-z_]{1,37})(?:-([0-9a-f]{1,64}))?")
NOTE_LINE = re.compile(r"^(sarvex_[a-z_]+|reason): ([!-~]{1,64})\r?$", re.MULTILINE)
RECEIPT = "receipt"  # the metafield's key for the receipt's token


def order_name(metadata: Mapping[str, str]) -> str:
    """Return the operation id and the request digits, which identify a charge after a restore."""
    parts = (metadata.get("sarvex_operation"), metadata.get("sarvex_request"))
    return "-".join(part for part in parts if part)


def read_order(name: str, metafield: str = "") -> dict[str, str]:
    """Return an order's metadata; empty if Sarvex did not create the order."""
    match = ORDER_NAME.search(name)
    if match is None:
        return {}
    try:
        saved = orjson.loads(metafield).items()
    except ValueError, AttributeError:
        saved = ()
    metadata = {key: value for key, value in saved if isinstance(value, str)}
    metadata["sarvex_operation"] = match[1]
    if match[2]:
        metadata["sarvex_request"] = match[2]
    return metadata


def metafield(metadata: Mapping[str, str], receipt: str) -> str:
    """Return the metafield's value. It names the receipt because an order has no link to it."""
    return orjson.dumps({**metadata, RECEIPT: receipt}).decode()


def refund_note(metadata: Mapping[str, str], reason: str) -> str:
    """Return a refund's note, which only the shop's staff see."""
    names = ("sarvex_operation", "sarvex_merchant", "sarvex_request")
    values = {"reason": reason, **{name: metadata.get(name) for name in names}}
    return "\n".join(f"{name}: {value}" for name, value in values.items() if value)


def read_refund(note: str) -> dict[str, str]:
    """Return the metadata and the reason in a refund's note."""
    return dict(NOTE_LINE.findall(note))
