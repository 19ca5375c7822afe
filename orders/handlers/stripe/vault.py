"""Saved cards: one Customer for each consent, with one attached PaymentMethod."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any
from urllib.parse import quote
from uuid import uuid4

import stripe

from orders.handlers.stripe.charge_params import CONFIRMATION_TOKEN
from orders.handlers.stripe.documents import id_of, nested, payment_method_of
from orders.handlers.stripe.errors import is_rejection, outcome_of_error
from orders.handlers.stripe.look_ups import read_intent
from orders.handlers.vaults import SavedMethod, SavingCharge, Vault, VaultUnavailable

MALFORMED = "Stripe's response is not the requested object."


@dataclass
class StripeVault(Vault):
    client: stripe.StripeClient

    def create_customer(self, reference: str) -> str:
        with _as_unavailable():
            # A fixed key would replay a stored error, while a spare Customer is harmless.
            customer = self._post("/v1/customers", metadata={"sarvex_consent": reference})
        if not id_of(customer).startswith("cus_"):
            raise VaultUnavailable(MALFORMED)
        return id_of(customer)

    def find(self, charge: SavingCharge) -> SavedMethod | None:
        with _as_unavailable():
            intent, _ = read_intent(self.client, charge.reference, expand=["payment_method"])
            method = nested(intent, "payment_method")
            # During a hand-off, the client secret can pay with a card that was never checked.
            is_checked = self._is_card_of(charge.token, method)
        if not is_checked or id_of(method.get("customer")) != charge.customer:
            return None
        return SavedMethod(
            token=id_of(method), customer=charge.customer, payment_method=payment_method_of(method)
        )

    def _is_card_of(self, token: str, method: dict[str, Any]) -> bool:
        """A ConfirmationToken does not name its PaymentMethod, but they share a fingerprint."""
        if not token.startswith(CONFIRMATION_TOKEN):
            return id_of(method) == token
        confirmation = self.client.raw_request("get", f"/v1/confirmation_tokens/{token}").data
        entered = nested(nested(confirmation, "payment_method_preview"), "card").get("fingerprint")
        return bool(entered) and entered == nested(method, "card").get("fingerprint")

    def remove(self, method: SavedMethod) -> None:
        """Detach the PaymentMethod. Stripe never deletes one, so a 404 means another account."""
        path = f"/v1/payment_methods/{quote(method.token, safe='')}"
        with _as_unavailable():
            try:
                document = self._post(f"{path}/detach")
            except stripe.StripeError as error:
                if not is_rejection(error):
                    raise
                # The error for a method that is already detached has no code.
                document = self.client.raw_request("get", path).data
        match document:
            case {"id": method.token, "customer": None}:
                return
        raise VaultUnavailable("Stripe did not detach the payment method.")

    def _post(self, path: str, **params: Any) -> Any:
        key = f"sarvex-vault-{uuid4()}"
        return self.client.raw_request("post", path, idempotency_key=key, **params).data


@contextmanager
def _as_unavailable() -> Iterator[None]:
    try:
        yield
    except stripe.StripeError as error:
        raise VaultUnavailable(outcome_of_error(error).message) from error
    except Exception as error:  # the SDK could not parse the response
        raise VaultUnavailable(MALFORMED) from error
