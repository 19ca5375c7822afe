"""The PayPal wallets that buyers save while they pay.

If PayPal saves a wallet after its response, that response names neither token nor customer, and
the token's webhook need not name the order. So Sarvex names each consent's customer in advance.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from hashlib import sha256
from http import HTTPStatus

from orders.handlers.paypal.client import Client
from orders.handlers.paypal.documents import Order, read_order
from orders.handlers.paypal.errors import PayPalError
from orders.handlers.paypal.fields import field, items, text
from orders.handlers.vaults import SavedMethod, SavingCharge, Vault, VaultUnavailable

TOKEN_CREATED = "VAULT.PAYMENT-TOKEN.CREATED"  # noqa: S105 (an event's type)
NOT_ENABLED = "NOT_ENABLED_TO_VAULT_PAYMENT_SOURCE"
VAULT_ID = re.compile(r"[0-9a-zA-Z_-]{1,255}")
INSTRUCTION = {
    "store_in_vault": "ON_SUCCESS",
    "usage_type": "MERCHANT",
    # Otherwise all consents of one PayPal account would share a token.
    "permit_multiple_payment_tokens": True,
}


@dataclass(frozen=True)
class PayPalVault(Vault):
    client: Client

    def create_customer(self, reference: str) -> str:
        """Return an id of PayPal's maximum length. PayPal creates the customer with the wallet."""
        return f"svx{sha256(reference.encode()).hexdigest()[:19]}"

    def find(self, charge: SavingCharge) -> SavedMethod | None:
        try:
            known = _wallet(**charge.reported) or self.announced(charge)
            return known or self.read(charge, needs_list=False)
        except PayPalError as error:
            raise VaultUnavailable(str(error)) from error

    def announced(self, charge: SavingCharge) -> SavedMethod | None:
        """Return the only wallet whose webhook names the charge's order or its own customer."""
        if (history := self.client.history) is None:
            return None
        events = history.about_payments([charge.reference]) + history.with_evidence(
            TOKEN_CREATED, charge.customer, "customer", "merchant_customer"
        )
        wallets = {
            (event.reference, text(event.evidence, "customer"))
            for event in events
            if event.type == TOKEN_CREATED and event.payment in ("", charge.reference)
        }
        return _wallet(*wallets.pop()) if len(wallets) == 1 else None

    def read(self, charge: SavingCharge, *, needs_list: bool = True) -> SavedMethod | None:
        """Return the order's wallet, or its customer's only one. Raises `PayPalError`."""
        try:
            order = read_order(self.client, charge.reference)
        except PayPalError as error:
            if error.is_not_found:
                return None
            raise
        ids = {"customer": charge.customer} | charge.reported | ids_of(order)
        if wallet := _wallet(**ids):
            return wallet
        customer = ids["customer"]
        tokens = self._tokens_of(customer, needs_list=needs_list) if customer else []
        if len(tokens) != 1 or text(tokens[0], "customer", "id") != customer:
            return None
        source = field(tokens[0], "payment_source", "paypal")
        payer = text(source, "payer_id") or text(source, "account_id")
        # PayPal does not promise that a customer of its choice has only one payer.
        is_own = (
            payer == order.payer_id if payer and order.payer_id else customer == charge.customer
        )
        return _wallet(text(tokens[0], "id"), customer) if source and is_own else None

    def _tokens_of(self, customer: str, *, needs_list: bool) -> list[object]:
        try:
            response = self.client.call("vault.list_customer_payment_tokens", customer_id=customer)
        except PayPalError as error:
            # If the account may not list tokens, only a webhook can still name the wallet.
            if error.is_not_found or (error.status == HTTPStatus.FORBIDDEN and not needs_list):
                return []
            raise
        return items(response.body, "payment_tokens")

    def remove(self, method: SavedMethod) -> None:
        try:
            response = self.client.call("vault.delete_payment_token", id=method.token)
        except PayPalError as error:
            if error.is_not_found:
                return
            raise VaultUnavailable(str(error)) from error
        if response.status != HTTPStatus.NO_CONTENT:
            raise VaultUnavailable("PayPal did not confirm the deletion.")


def ids_of(order: Order) -> dict[str, str]:
    """Return the `token` and the `customer` that a paid order shows."""
    token = "" if text(order.vault, "status") == "APPROVED" else text(order.vault, "id")
    ids = {"token": token, "customer": text(order.vault, "customer", "id")}
    return {name: value for name, value in ids.items() if VAULT_ID.fullmatch(value)}


def _wallet(token: str = "", customer: str = "") -> SavedMethod | None:
    if not VAULT_ID.fullmatch(token):
        return None
    return SavedMethod(token=token, customer=customer[:255], payment_method={"type": "paypal"})
