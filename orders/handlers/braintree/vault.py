"""Saved cards: one customer for each consent, with one vaulted card. Ids are global ids."""

from __future__ import annotations

import re
from base64 import urlsafe_b64encode
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from orders.handlers.braintree import queries
from orders.handlers.braintree.client import Client, Node
from orders.handlers.braintree.errors import READ_ERRORS, Failure, failed_look_up
from orders.handlers.braintree.outcomes import charge_outcome, describe_card
from orders.handlers.braintree.transactions import Transaction
from orders.handlers.vaults import SavedMethod, SavingCharge, Vault, VaultUnavailable
from orders.models import Consent
from orders.models.borrowed_connection import borrowed_connection

# A nonce is longer, and has hyphens or underscores.
LEGACY_CARD_ID = re.compile(r"[0-9a-z]{4,12}")


@dataclass
class BraintreeVault(Vault):
    new_client: Callable[[], Client]

    def create_customer(self, reference: str) -> str:
        # Custom fields would need setup in the Control Panel.
        fields = {"customer": {"company": f"Sarvex consent {reference}"}}
        with _as_unavailable():
            return _id(self.new_client().mutate(queries.CREATE_CUSTOMER, fields))

    def find(self, charge: SavingCharge) -> SavedMethod | None:
        """Read the transaction directly, because the search can lag."""
        with _as_unavailable():
            client = self.new_client()
            transaction = client.transaction(charge.reference, queries.SAVING_TRANSACTION)
            customer = transaction.node["customer"]
            if not customer or _id(customer) != charge.customer:
                return None
            card = transaction.node["paymentMethod"] or _customers_card(transaction)
            if not card or card["usage"] != "MULTI_USE":
                return None
            details = describe_card(card["details"])
            return SavedMethod(token=_id(card), customer=charge.customer, payment_method=details)

    def remove(self, method: SavedMethod) -> None:
        client, fields = self.new_client(), {"paymentMethodId": method.token}
        with _as_unavailable():
            try:
                client.read(
                    queries.DELETE_METHOD,
                    "deletePaymentMethodFromVault.clientMutationId",
                    input=fields,
                )
            except Failure as failure:
                if not failure.is_missing:
                    raise
                # Another account's keys would not find the card either, nor its customer.
                client.read(queries.CUSTOMER, "node.id", id=method.customer)


def is_legacy_id_of_saved_card(token: str) -> bool:
    """Whether the token is the other id of a consent's card, which its global id encodes."""
    if not (global_ids := global_ids_of(token)):
        return False
    with borrowed_connection():
        return Consent.objects.filter(handler="braintree", token__in=global_ids).exists()


def global_ids_of(token: str) -> list[str]:
    """Return the global ids that a card with this legacy id can have."""
    if not LEGACY_CARD_ID.fullmatch(token):
        return []
    names = (f"paymentmethod_{token}", f"paymentmethod_cc_{token}")
    return [urlsafe_b64encode(name.encode()).decode().rstrip("=") for name in names]


def _customers_card(transaction: Transaction) -> Node | None:
    """Return the customer's only card, if it looks like the one that was charged.

    Braintree documents a transaction's `paymentMethod` only for a card that was vaulted before.
    """
    connection = transaction.node["customer"]["paymentMethods"] or {}
    cards: list[Node] = [edge["node"] for edge in connection.get("edges") or ()]
    charged = charge_outcome(transaction).payment_method
    return cards[0] if len(cards) == 1 and describe_card(cards[0]["details"]) == charged else None


def _id(node: Node) -> str:
    global_id = node["id"]
    if not (isinstance(global_id, str) and 0 < len(global_id) <= 255):
        raise ValueError("The object has no usable id.")
    return global_id


@contextmanager
def _as_unavailable() -> Iterator[None]:
    try:
        yield
    except READ_ERRORS as error:
        is_missing = isinstance(error, Failure) and error.is_missing
        message = "Braintree cannot find the customer or the payment with the merchant's keys."
        raise VaultUnavailable(message if is_missing else failed_look_up(error).message) from None
