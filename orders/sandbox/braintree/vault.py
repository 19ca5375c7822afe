"""Customers and their vaulted cards, which can be charged any number of times."""

from __future__ import annotations

from ..simulator import Account
from . import nodes, nonces, records
from .records import CARD, CUSTOMER, ApiError, Record

# The outcome of a vaulted card's charges, by the behaviour of the card that was saved.
REUSE_BEHAVIOURS = {"challenge_later": "challenge", "decline_later": "expired"}


def create_customer(account: Account) -> Record:
    return records.create(account, CUSTOMER, cards=[])


def customer_of(account: Account, global_id: str) -> Record:
    customer = _find(account, CUSTOMER, global_id)
    if customer is None:
        raise ApiError("The customer ID is invalid.", "91510")
    return customer


def store(account: Account, transaction: Record) -> None:
    """Vault the card of an authorised transaction. Its 3-D Secure result is not kept."""
    has_customer = transaction["customer"] is not None
    customer = (
        account[CUSTOMER][transaction["customer"]] if has_customer else create_customer(account)
    )
    card = records.create(
        account,
        CARD,
        customer=customer["id"],
        behaviour=transaction["behaviour"],
        method=transaction["method"],
    )
    customer["cards"].append(card["id"])
    transaction["customer"] = customer["id"]
    if account.options["links_vaulted_cards"]:
        transaction["card"] = card["id"]


def card_nonces(account: Account, customer_id: str) -> list[Record]:
    """Create a nonce for each of a customer's cards, as the browser's vault manager does."""
    customer, cards = customer_of(account, customer_id), []
    for card_id in customer["cards"]:
        saved = account[CARD][card_id]["behaviour"]
        behaviour = REUSE_BEHAVIOURS.get(saved, saved)
        nonce = nonces.create(account, behaviour, customer=customer["id"])
        cards.append({"nonce": nonce, "behaviour": behaviour})
    return cards


def find_card(account: Account, card_id: str) -> Record | None:
    """Return a card by its global or legacy id, or None if the id may be a nonce."""
    card: Record | None = account[CARD].get(card_id) or _find(account, CARD, card_id)
    if card and card.get("is_deleted"):
        raise records.not_found()
    return card


def delete_card(account: Account, card_id: str) -> None:
    card = find_card(account, card_id)
    if card is None:
        raise records.not_found()
    card["is_deleted"] = True
    account[CUSTOMER][card["customer"]]["cards"].remove(card["id"])


def _find(account: Account, kind: str, global_id: str) -> Record | None:
    try:
        return nodes.by_global_id(account, global_id, kind)
    except ApiError:
        return None
