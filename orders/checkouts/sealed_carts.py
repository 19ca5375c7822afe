"""A paid checkout, encrypted so that its provider can keep it without reading it.

If a restore loses the order, this brings back its buyer and the prices that were paid.
"""

from __future__ import annotations

import zlib
from typing import Any

import orjson

from orders.models import CheckoutSession
from orders.models.secrets import SecretUnreadable, decrypt_bytes, encrypt_bytes

CONTACT = ("buyer", "shipping_address", "metadata", "locale")
CONTENTS = (
    "line_items",
    "amount_subtotal",
    "shipping_amount",
    "tax_amount",
    "discount_amount",
    "amount_total",
    "pricing",
)


def seal(checkout: CheckoutSession, buyer: dict[str, Any], *, max_length: int) -> str:
    """Return the whole checkout if it fits, or else all but its note, its buyer, or nothing."""
    for names in ((*CONTACT, *CONTENTS, "note"), CONTACT + CONTENTS, ()) if max_length else ():
        fields = {name: getattr(checkout, name) for name in names}
        data = orjson.dumps([checkout.id, fields | {"buyer": checkout.buyer | buyer}])
        if len(sealed := encrypt_bytes(zlib.compress(data, 1))) <= max_length:
            return sealed
    return ""


def unseal(sealed: str, checkout_id: str) -> dict[str, Any]:
    """Return the checkout's fields; none if the text is another's, or its key has been retired."""
    try:
        sealed_id, fields = orjson.loads(zlib.decompress(decrypt_bytes(sealed)))
    except SecretUnreadable, zlib.error:
        return {}
    return dict(fields) if sealed_id == checkout_id else {}
