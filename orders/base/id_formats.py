"""Patterns that classify a search term without querying the database."""

from __future__ import annotations

import re
from urllib.parse import unquote

ORDER_ID = re.compile(r"[0-9a-f]{24}")
PART_OF_ORDER_ID = re.compile(r"[0-9a-f]{6,23}")
CHECKOUT_ID = re.compile(r"cs_[0-9a-f]{32}")
OPERATION_ID = re.compile(r"op_[0-9a-f]{32}")
ORDER_REQUEST_ID = re.compile(r"orq_[0-9a-f]{32}")
# Mandates, cards, beneficiaries, payouts and confirmation intents.
SPENDING_ID = re.compile(r"(?:mnd|crd|ben|pyt|ci)_[0-9a-f]{32}")
# Audit entry ids, event ids and the public prefix of API keys.
ATTEMPT_ID = re.compile(r"mut_[0-9a-f]{32}")
EVENT_ID = re.compile(r"evt_[0-9a-f]{32}")
API_KEY = re.compile(r"svx_[a-z]+_[0-9a-f]{8}")
# The idempotency key sent to a provider: `acme:KEY`, or a hash if that is too long.
HANDLER_KEY = re.compile(r"[a-z0-9][a-z0-9_-]{0,62}:.+|[0-9a-f]{64}")
# Stripe's payments, charges, refunds, disputes and events.
PROVIDER_ID = re.compile(r"(?:pi|ch|py|re|pyr|dp|du|evt)_[A-Za-z0-9]{6,250}")
# Its cards, their spending, transfers and connected accounts. SKUs can begin like these.
SPENDING_PROVIDER_ID = re.compile(r"(?:ic|iauth|ipi|tr|acct)_[A-Za-z0-9]{6,250}")
# An idempotency key or request id: visible ASCII.
KEY = re.compile(r"[\x21-\x7e]{1,255}")
FULL_EMAIL = re.compile(r"[^@\s]+@[^@\s]+\.[^@\s.]+")  # a complete email address
EMAIL = re.compile(r"[^@\s]+@[^@\s]+")
MAX_TERM_LENGTH = 500  # longer than any stored id, key, name or address
_LINK = re.compile(r"://|\.[a-z]{2,}/|^\W*/|_secret_")
# A buyer's link may leave out the `cs_`.
_LINKED_ID = re.compile(r"\b(?:(cs_|op_|orq_)?([0-9a-f]{32})(?(1)|_secret_)|[0-9a-f]{24}\b)")
_LINK_SECRET = re.compile(r"((?:[0-9a-f]{32}|visit)_secret_)\w+")


def unquoted(text: str) -> str:
    """Strip surrounding whitespace and one pair of quotes. Idempotency keys may be quoted."""
    text = text.strip()
    return text[1:-1].strip() if len(text) > 2 and text[0] == text[-1] == '"' else text


def id_in_link(text: str) -> str:
    """Return the id of the order, checkout, operation or order request that a link opens, or ""."""
    matches = _LINKED_ID.finditer(unquote(text)) if _LINK.search(unquote(text)) else ()
    # A redirector may have an id of its own, which only looks like an order's.
    match = max(matches, key=lambda each: bool(each[2]), default=None)
    if match is None:
        return ""
    return f"{match[1] or 'cs_'}{match[2]}" if match[2] else match[0]


def without_link_secret(text: str) -> str:
    """Return a search term that is safe to show, save and link to. It finds the same order."""
    return _LINK_SECRET.sub(r"\1", text)


def looks_like_an_id(text: str) -> bool:
    """Whether the text is a Sarvex or provider id, and therefore not a name."""
    kinds = (ORDER_ID, CHECKOUT_ID, OPERATION_ID, PROVIDER_ID, ATTEMPT_ID, API_KEY, SPENDING_ID)
    return any(kind.fullmatch(text) for kind in kinds)
