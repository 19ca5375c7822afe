"""Names and status labels of mandates, cards, beneficiaries, payouts and approvals."""

from __future__ import annotations

from orders.base.mandate_terms import LIMITS, TERMS
from orders.core.messages.operation_messages import payment_method_name
from orders.models import Card, Mandate
from orders.purchases.actors import agent_name
from orders.ui.states import State

STATES = {
    "active": State("Active", "good", "check"),
    "approved": State("Approved", "good", "check"),
    "cancelled": State("Cancelled", "idle", "cross"),
    "close_pending": State("Closing", "busy", "half"),
    "closed": State("Closed", "idle", "cross"),
    "exhausted": State("Used up", "idle", "half"),
    "expired": State("Expired", "idle", "cross"),
    "failed": State("Failed", "bad", "cross"),
    "freeze_pending": State("Freezing", "busy", "half"),
    "frozen": State("Frozen", "warn", "ring"),
    "indeterminate": State("Being checked", "warn", "dot"),
    "onboarding": State("Onboarding", "warn", "half"),
    "paid": State("Paid", "good", "check"),
    "pending": State("Pending", "busy", "half"),
    "rejected": State("Rejected", "bad", "cross"),
    "revoked": State("Revoked", "bad", "cross"),
    "scheduled": State("Not started", "busy", "ring"),
    "suspended": State("Suspended", "warn", "ring"),
    "unfreeze_pending": State("Unfreezing", "busy", "half"),
    "used": State("Used", "idle", "check"),
}
LIMIT_NAMES = {name: TERMS[name].label for name in LIMITS}


def state_of(status: str) -> State:
    """Return the label of an API status."""
    return STATES.get(status) or State(reason_text(status).capitalize(), "idle", "ring")


def reason_text(code: str) -> str:
    """Return a reason code as words."""
    return code.replace("_", " ").replace(".", ": ")


def mandate_name(mandate: Mandate) -> str:
    kind = "Budget" if mandate.owner_id else "Mandate"
    return mandate.description or f"{kind} for {agent_name(mandate.agent)}"


def card_name(card: Card) -> str:
    """Return a name such as "Visa •••• 4242", or the end of the id until the card is issued."""
    if not card.last4:
        return f"Card …{card.id[-6:]}"
    return payment_method_name({"brand": card.brand.lower() or "card", "last4": card.last4})
