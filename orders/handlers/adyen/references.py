"""The `reference` of a request: the only Sarvex field that Adyen signs in its webhooks.

Its 80 characters hold the operation id, the kind of request, and in Base64 a digest of the merchant
id, the checkout id and the request digits. Stored references must stay readable.
"""

from __future__ import annotations

import re
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Mapping
from dataclasses import dataclass
from hashlib import sha256

SALE, AUTHORISE, CAPTURE, VOID, REFUND = "s", "a", "c", "v", "r"
PSP_REFERENCE = re.compile(r"[A-Z0-9]{16}")
REFERENCE = re.compile(r"(\w{1,37})-([sacvr])-([\w-]{38})", re.ASCII)


@dataclass(frozen=True, slots=True)
class Reference:
    """A parsed reference. Every field is empty for a reference that Sarvex did not write."""

    operation_id: str = ""
    kind: str = ""
    merchant_digest: str = ""
    checkout_id: str = ""
    request_digits: str = ""

    @property
    def is_charge(self) -> bool:
        return self.kind in (SALE, AUTHORISE)

    def merchant_id(self, candidate: str) -> str:
        """Return the candidate if it sent the request. Merchants can share an Adyen account."""
        if self.merchant_digest == _digest(candidate):
            return candidate
        return self.merchant_digest and f"other:{self.merchant_digest}"


def build(kind: str, metadata: Mapping[str, str], merchant_id: str) -> str:
    """Return the reference for a request. It is the same for every attempt."""
    digits = (
        _digest(metadata.get("sarvex_merchant", merchant_id))
        + _hex(metadata.get("sarvex_checkout", "").removeprefix("cs_"), length=32)
        + _hex(metadata.get("sarvex_request", ""), length=16)
    )
    packed = urlsafe_b64encode(bytes.fromhex(digits)).decode().rstrip("=")
    return f"{metadata['sarvex_operation']}-{kind}-{packed}"


def parse(reference: object) -> Reference:
    """Read a `merchantReference`."""
    match = REFERENCE.fullmatch(reference) if isinstance(reference, str) else None
    if match is None:
        return Reference()
    digits = urlsafe_b64decode(f"{match[3]}==").hex()
    merchant, checkout, request = digits[:8], digits[8:40], digits[40:]
    return Reference(
        operation_id=match[1],
        kind=match[2],
        merchant_digest=merchant,
        checkout_id=f"cs_{checkout}" if int(checkout, 16) else "",
        request_digits=request if int(request, 16) else "",
    )


def _digest(merchant_id: str) -> str:
    return sha256(merchant_id.encode()).hexdigest()[:8]


def _hex(text: str, *, length: int) -> str:
    return text if re.fullmatch(f"[0-9a-f]{{{length}}}", text) else "0" * length
