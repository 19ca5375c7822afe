"""Sarvex's metadata in PayPal's only free field, `custom_id`, which holds 127 characters.

The format is `PREFIX.operation.merchant.checkout.order.request.shop_order`: a refund's `custom_id`
allows no colon. The last four are hexadecimal ids in Base64. A refund has its own prefix, because a
refund from PayPal's dashboard can inherit the `custom_id` of its capture.
"""

from __future__ import annotations

import re
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Mapping
from dataclasses import dataclass
from hashlib import sha256

from orders.handlers.payouts import REFERENCE_DIGEST

CHARGE, REFUND, PAYOUT = "svx", "svr", "svp"
MAX_MERCHANT_LENGTH = 23
# The packed metadata keys, with each value's prefix and number of hexadecimal digits.
PACKED = (
    ("sarvex_checkout", "cs_", 32),
    ("sarvex_order", "", 24),
    ("sarvex_request", "", 16),
    ("sarvex_shop_order", "", 16),
)
FORMAT = re.compile(
    r"(\w+)\.([\w-]{1,64})\.([\w-]{0,23})"
    r"\.([\w-]{22}|)\.([\w-]{16}|)\.([\w-]{11}|)\.([\w-]{11}|)",
    re.ASCII,
)
ITEM_FORMAT = re.compile(rf"{PAYOUT}\.([\w-]{{0,23}})\.([0-9a-f]*)", re.ASCII)


@dataclass(frozen=True, slots=True)
class Metadata:
    """The decoded values. All are empty for an object that Sarvex did not create."""

    operation: str = ""
    merchant: str = ""  # possibly shortened: see `merchant_id`
    checkout: str = ""
    order: str = ""
    request: str = ""
    shop_order: str = ""

    def merchant_id(self, own_id: str) -> str:
        """Return the merchant's id. Another merchant's long id stays shortened."""
        return own_id if self.merchant == _shorten(own_id) else self.merchant

    def is_same_request(self, request_digest: str) -> bool:
        """Whether it was sent with the same idempotency key, possibly by a lost operation."""
        return bool(request_digest) and self.request == request_digest


def encode(prefix: str, metadata: Mapping[str, str]) -> str:
    """Return the `custom_id` for a request's metadata."""
    merchant = _shorten(metadata.get("sarvex_merchant", ""))
    packed = [_pack(metadata.get(key, "").removeprefix(start), size) for key, start, size in PACKED]
    return ".".join([prefix, metadata["sarvex_operation"], merchant, *packed])


def decode(prefix: str, custom_id: str) -> Metadata:
    """Return the metadata in a `custom_id`."""
    match = FORMAT.fullmatch(custom_id)
    if match is None or match[1] != prefix:
        return Metadata()
    values = [
        packed and start + urlsafe_b64decode(f"{packed}==").hex()
        for packed, (_, start, _) in zip(match.groups()[3:], PACKED, strict=True)
    ]
    return Metadata(match[2], match[3], *values)


def encode_item_id(metadata: Mapping[str, str]) -> str:
    """Return a payout's `sender_item_id`, which holds 63 characters: `svp.merchant.digest`."""
    merchant = _shorten(metadata.get("sarvex_merchant", ""))
    return ".".join([PAYOUT, merchant, metadata.get(REFERENCE_DIGEST, "")])


def decode_item_id(item_id: str, own_id: str) -> tuple[str, str]:
    """Return the merchant's id and the reference digest, or empty values."""
    match = ITEM_FORMAT.fullmatch(item_id)
    return (Metadata(merchant=match[1]).merchant_id(own_id), match[2]) if match else ("", "")


def _pack(digits: str, size: int) -> str:
    if not re.fullmatch(f"[0-9a-f]{{{size}}}", digits):
        return ""
    return urlsafe_b64encode(bytes.fromhex(digits)).decode().rstrip("=")


def _shorten(merchant_id: str) -> str:
    """Merchant ids are lower case, so a shortened id cannot equal another merchant's id."""
    if len(merchant_id) <= MAX_MERCHANT_LENGTH:
        return merchant_id
    return f"{merchant_id[:6]}H{sha256(merchant_id.encode()).hexdigest()[:16]}"
