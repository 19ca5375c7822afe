"""Erase the buyer from a stored Shop Pay token."""

from __future__ import annotations

import json

from orders.base.erased import ERASED
from orders.handlers.shop_pay import tokens


def erase_token(text: str) -> str:
    """Keep only the session's ids. A look-up can use the result, but a charge cannot."""
    try:
        session = tokens.parse(text)
    except tokens.InvalidToken:
        return ERASED
    ids = {"token": session.token, "sourceIdentifier": session.source_identifier}
    return json.dumps({**ids, "paymentRequest": {"paymentMethod": ERASED}})
