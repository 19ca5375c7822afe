"""What can be done with an order and its money, and what programs and people call it."""

from __future__ import annotations

from typing import NamedTuple


class Verb(NamedTuple):
    """The words for one verb.

    `noun` is the thing ("refund of 5.00 USD"); `money` what happened to the money ("nothing was
    refunded"); `order` what the order cannot be ("cannot be refunded"); `trail` the mutation type
    of the audit trail, and `entry` what the history calls it; `request` is what people are told of
    a request for it.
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
