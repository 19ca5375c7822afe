"""Distinguish refunds from the released remainder of a partial capture.

A capture made with an API version before 2025-03-31 lists its remainder as a Refund.
"""

from __future__ import annotations

from typing import Any

import stripe

from orders.handlers.stripe.documents import id_of, nested, operation_of
from orders.handlers.stripe.lists import Listing
from orders.handlers.stripe.look_ups import refunds_of


def released_amount(intent: dict[str, Any]) -> int:
    """Return the part of a captured payment's authorisation that was not captured."""
    is_captured = intent.get("status") == "succeeded"
    return int(intent["amount"]) - int(intent.get("amount_received") or 0) if is_captured else 0


def real_refunds(client: stripe.StripeClient, intent: dict[str, Any]) -> list[dict[str, Any]]:
    """Return the refunds of a payment's captured money, newest first."""
    return split_refunds(client, intent)[0]


def split_refunds(
    client: stripe.StripeClient, intent: dict[str, Any]
) -> tuple[list[dict[str, Any]], tuple[str, ...]]:
    """Return the real refunds, and the id of any that only releases the remainder."""
    refunds = refunds_of(client, id_of(intent))
    if not any(_may_be_release(refund, intent) for refund in refunds):
        return refunds, ()
    # A dashboard refund can have the same amount; only the balance transaction differs.
    expanded = Listing(
        client,
        "/v1/refunds",
        payment_intent=id_of(intent),
        expand=["data.balance_transaction"],
    )
    refunds = list(expanded)
    release = next((refund for refund in reversed(refunds) if _is_release(refund, intent)), None)
    real = [refund for refund in refunds if refund is not release]
    return real, (id_of(release),) if release else ()


def _may_be_release(refund: dict[str, Any], intent: dict[str, Any]) -> bool:
    released = released_amount(intent)
    return released > 0 and refund.get("amount") == released and not operation_of(refund)


def _is_release(refund: dict[str, Any], intent: dict[str, Any]) -> bool:
    if not _may_be_release(refund, intent):
        return False
    if refund["amount"] > intent["amount_received"]:
        return True
    if not refund.get("balance_transaction"):
        # A completed refund always debits the balance.
        return refund.get("status") == "succeeded"
    category = nested(refund, "balance_transaction").get("reporting_category")
    return category == "partial_capture_reversal"
