"""Recognise raw card data in a payment token, so that it is rejected before it is stored."""

from __future__ import annotations

import re

from audit.masking import passes_luhn_check

# Card networks start with 2 to 6. Some providers' token ids are long numbers too, but not those.
NUMBER = r"[2-6](?:[ -]?[0-9]){12,18}"
NUMBER_FIELD = re.compile(rf'"(?:card_?)?number"\s*:\s*"?({NUMBER})', re.IGNORECASE)
SECURITY_CODE_FIELD = re.compile(r'"cv[cv]"\s*:\s*"?[0-9]', re.IGNORECASE)


def has_card_data(token: str) -> bool:
    """Whether a token is a card number, or JSON text with a card number or security code."""
    numbers = [token] if re.fullmatch(NUMBER, token) else NUMBER_FIELD.findall(token)
    return any(map(passes_luhn_check, numbers)) or bool(SECURITY_CODE_FIELD.search(token))
