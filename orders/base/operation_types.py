"""Display labels and audit types for operations and order actions."""

from __future__ import annotations

from typing import NamedTuple


class ActionLabels(NamedTuple):
    """The labels of one action.

    `noun` is used in "refund of 5.00 USD", `money` in "nothing was refunded", and `order` in
    "cannot be refunded". `trail` is the mutation type in the audit log. `entry` labels the action
    in the history, and `request` labels its request.
    """

    noun: str
    money: str
    order: str
    audit_type: str
    entry: str
    request: str


ACTION_LABELS = {
    # A charge creates an order.
    "charge": ActionLabels(
        "charge", "charged", "paid", "create", "Payment", "Completing the checkout"
    ),
    "capture": ActionLabels(
        "capture", "captured", "captured", "capture", "Capture", "Capturing the money"
    ),
    "refund": ActionLabels("refund", "refunded", "refunded", "refund", "Refund", "A refund"),
    "void": ActionLabels("release", "released", "voided", "void", "Release", "Voiding the order"),
    "payout": ActionLabels("payout", "paid out", "", "payout", "Payout", "A payout"),
    "onboarding": ActionLabels(
        "onboarding", "created", "", "onboarding", "Onboarding", "Creating the beneficiary"
    ),
    "card_issue": ActionLabels(
        "card issue", "issued", "", "card_issue", "Card issue", "Creating the card"
    ),
    "activate": ActionLabels(
        "activation", "activated", "", "activate", "Activation", "Activating the card"
    ),
    "freeze": ActionLabels("freeze", "sent", "", "freeze", "Freeze", "Freezing the card"),
    "unfreeze": ActionLabels(
        "unfreeze", "unfrozen", "", "unfreeze", "Unfreeze", "Unfreezing the card"
    ),
    "close": ActionLabels("closure", "sent", "", "close", "Closure", "Closing the card"),
    "card_spend": ActionLabels(
        "card payment", "spent", "", "card_spend", "Card payment", "A card payment"
    ),
    "confirm": ActionLabels(
        "confirmation", "", "confirmed", "confirm", "Confirming", "Confirming the order"
    ),
    "ship": ActionLabels("shipping", "", "shipped", "ship", "Shipping", "Shipping the order"),
}
