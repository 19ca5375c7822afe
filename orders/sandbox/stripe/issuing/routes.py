"""Issuing's endpoints and test helpers."""

from __future__ import annotations

from ..endpoints import Endpoint
from ..readings import retriever
from . import authorizations, cardholders, cards, transactions
from .records import Authorization, Cardholder, CardTransaction, IssuedCard

AUTHORIZATIONS = "test_helpers/issuing/authorizations"
TRANSACTIONS = "test_helpers/issuing/transactions"
API = {
    ("GET", "issuing/cardholders"): Endpoint(cardholders.list_all, "cardholder[]"),
    ("GET", "issuing/cardholders/*"): Endpoint(retriever(Cardholder), "cardholder"),
    ("POST", "issuing/cardholders"): Endpoint(cardholders.create, "cardholder"),
    ("GET", "issuing/cards"): Endpoint(cards.list_all, "card[]"),
    ("GET", "issuing/cards/*"): Endpoint(retriever(IssuedCard), "card"),
    ("POST", "issuing/cards"): Endpoint(cards.create, "card"),
    ("POST", "issuing/cards/*"): Endpoint(cards.update, "card"),
    ("POST", "ephemeral_keys"): Endpoint(cards.create_ephemeral_key, "ephemeral_key"),
    ("GET", "issuing/authorizations"): Endpoint(authorizations.list_all, "authorization[]"),
    ("GET", "issuing/authorizations/*"): Endpoint(retriever(Authorization), "authorization"),
    ("GET", "issuing/transactions"): Endpoint(transactions.list_all, "transaction[]"),
    ("GET", "issuing/transactions/*"): Endpoint(retriever(CardTransaction), "transaction"),
    ("POST", AUTHORIZATIONS): Endpoint(
        authorizations.show, "authorization", first=authorizations.create
    ),
    ("POST", f"{AUTHORIZATIONS}/*/increment"): Endpoint(
        authorizations.show, "authorization", first=authorizations.increment
    ),
    ("POST", f"{AUTHORIZATIONS}/*/capture"): Endpoint(authorizations.capture, "authorization"),
    ("POST", f"{AUTHORIZATIONS}/*/expire"): Endpoint(authorizations.expire, "authorization"),
    ("POST", f"{AUTHORIZATIONS}/*/reverse"): Endpoint(authorizations.reverse, "authorization"),
    ("POST", f"{TRANSACTIONS}/create_force_capture"): Endpoint(
        transactions.force_capture, "transaction"
    ),
    ("POST", f"{TRANSACTIONS}/create_unlinked_refund"): Endpoint(
        transactions.unlinked_refund, "transaction"
    ),
    ("POST", f"{TRANSACTIONS}/*/refund"): Endpoint(transactions.refund, "transaction"),
}
