"""Display labels and audit types for operations and order actions."""

from __future__ import annotations

from typing import NamedTuple


class Verb(NamedTuple):
    """The labels of one action.

    `noun` is used in "refund of 5.00 USD", `money` in "nothing was refunded", and `order` in
    "cannot be refunded". `trail` is the mutation type in the audit log. `entry` labels the action
    in the history, and `request` labels its request.
    """

    noun: str
    money: str
    order: str
    trail: str
    entry: str
    request: str


VERBS = {
    # A charge creates an order.
    "charge": Verb("charge", "charged", "paid", "create", "Payment", "Completing the checkout"),
    "capture": Verb("capture", "captured", "captured", "capture", "Capture", "Capturing the money"),
    "refund": Verb("refund", "refunded", "refunded", "refund", "Refund", "A refund"),
    "void": Verb("release", "released", "voided", "void", "Release", "Voiding the order"),
    "payout": Verb("payout", "paid out", "", "payout", "Payout", "A payout"),
    "onboarding": Verb(
        "onboarding", "created", "", "onboarding", "Onboarding", "Creating the beneficiary"
    ),
    "card_issue": Verb("card issue", "issued", "", "card_issue", "Card issue", "Creating the card"),
    "activate": Verb(
        "activation", "activated", "", "activate", "Activation", "Activating the card"
    ),
    "freeze": Verb("freeze", "sent", "", "freeze", "Freeze", "Freezing the card"),
    "unfreeze": Verb("unfreeze", "unfrozen", "", "unfreeze", "Unfreeze", "Unfreezing the card"),
    "close": Verb("closure", "sent", "", "close", "Closure", "Closing the card"),
    "card_spend": Verb("card payment", "spent", "", "card_spend", "Card payment", "A card payment"),
    "confirm": Verb(
        "confirmation", "", "confirmed", "confirm", "Confirming", "Confirming the order"
    ),
    "ship": Verb("shipping", "", "shipped", "ship", "Shipping", "Shipping the order"),
}
