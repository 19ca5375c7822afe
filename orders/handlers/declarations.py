"""A handler's declarations: its provider's capabilities, and which look-ups are conclusive."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass
from datetime import timedelta

PAYMENT_METHODS = ("card", "google_pay", "apple_pay", "link")
OPERATION_TYPES = frozenset({"charge", "capture", "void", "refund"})


@dataclass(frozen=True, slots=True, kw_only=True)
class Capabilities:
    """The provider's name and features. Sarvex rejects other requests before sending them."""

    label: str = ""  # the provider's display name; defaults to the handler's name
    payment_methods: tuple[str, ...] = PAYMENT_METHODS
    manual_capture: bool = True
    # A token is one payment, so a database constraint gives it to one live charge at a time.
    exclusive_tokens: bool = False
    # Returns the part of an exclusive token that identifies its payment. Must never raise.
    token_identity: Callable[[str], str] = str
    # Tokens contain card data, so they are erased once their charge can never be sent again.
    sensitive_tokens: bool = False
    # Reduces a token to the parts that look-ups need, with `[erased]` for the rest. Must never
    # raise. Without it, an erasure replaces any token that is not a plain id.
    erase_token: Callable[[str], str] | None = None
    # Matches the provider's ids in full, where they have no prefix.
    id_pattern: re.Pattern[str] | None = None
    # A token that any test account accepts, for `check_provider`.
    test_token: str = ""
    # In characters, for a token that is JSON text. The API accepts 200,000 at most.
    max_token_length: int = 8192
    # How many characters of `ChargeRequest.sealed_cart` the provider can keep with a payment.
    max_sealed_cart_length: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class Proof:
    """When an empty look-up proves that a request had no effect."""

    # The operation types whose look-up is known to be complete. An empty look-up of any other type
    # leaves the operation unknown until an event, a cancellation or staff resolve it.
    absence: frozenset[str] = OPERATION_TYPES
    # How long after `SARVEX_STALE_AFTER` a request can still be missing from a look-up.
    absence_delay: timedelta = timedelta(0)
