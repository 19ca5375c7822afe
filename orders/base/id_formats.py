"""What a pasted text can be, judged by its shape before the database is asked."""

from __future__ import annotations

import re

ORDER_ID = re.compile(r"[0-9a-f]{24}")
PART_OF_ORDER_ID = re.compile(r"[0-9a-f]{6,23}")
CHECKOUT_ID = re.compile(r"cs_[0-9a-f]{32}")
OPERATION_ID = re.compile(r"op_[0-9a-f]{32}")
# Mandates, cards, beneficiaries, payouts and confirmation intents.
SPENDING_ID = re.compile(r"(?:mnd|crd|ben|pyt|ci)_[0-9a-f]{32}")
# Our own attempts, events and API keys, as far as these may be shown.
ATTEMPT_ID = re.compile(r"mut_[0-9a-f]{32}")
EVENT_ID = re.compile(r"evt_[0-9a-f]{32}")
API_KEY = re.compile(r"svx_[a-z]+_[0-9a-f]{8}")
# What a provider gets as a key: `acme:KEY`, or a hash where that is too long.
HANDLER_KEY = re.compile(r"[a-z0-9][a-z0-9_-]{0,62}:.+|[0-9a-f]{64}")
# Stripe's payments, charges, refunds, disputes and events.
PROVIDER_ID = re.compile(r"(?:pi|ch|py|re|pyr|dp|du|evt)_[A-Za-z0-9]{6,250}")
# Its cards, their spending, transfers and connected accounts. SKUs can begin like these.
SPENDING_PROVIDER_ID = re.compile(r"(?:ic|iauth|ipi|tr|acct)_[A-Za-z0-9]{6,250}")
# An idempotency key, and what a request may be called: visible ASCII.
KEY = re.compile(r"[\x21-\x7e]{1,255}")
ADDRESS = re.compile(r"[^@\s]+@[^@\s]+\.[^@\s.]+")  # whole, as far as one can see
EMAIL = re.compile(r"[^@\s]+@[^@\s]+")
LONGEST = 500  # longer than any id, key, name or address that we keep


def unquoted(text: str) -> str:
    """Return a text without space around it and a pair of quotes, in which keys may be sent."""
    text = text.strip()
    return text[1:-1].strip() if len(text) > 2 and text[0] == text[-1] == '"' else text


def looks_like_an_id(text: str) -> bool:
    """Whether a text is an id of ours or of a provider, and so nobody's name."""
    kinds = (ORDER_ID, CHECKOUT_ID, OPERATION_ID, PROVIDER_ID, ATTEMPT_ID, API_KEY, SPENDING_ID)
    return any(kind.fullmatch(text) for kind in kinds)
