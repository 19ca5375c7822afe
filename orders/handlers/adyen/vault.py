"""The cards that buyers save while they pay. Each consent is a shopper of its own."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any

from orders.handlers.adyen import cards
from orders.handlers.adyen.client import NO_ACQUIRER, Client
from orders.handlers.adyen.tokens import STORED_ID, STORED_ID_FORMAT, payment_fields
from orders.handlers.base import SECURITY_CODE_REQUIRED, ChargeRequest, Outcome, Result
from orders.handlers.vaults import SavedMethod, SavingCharge, Vault, VaultUnavailable

NOT_ENABLED, NO_SECURITY_CODE = "107", "14_029"
NOT_STORED = ("800", "803")  # the shopper has no stored card, or not this one
GONE = Outcome(
    result=Result.DECLINED,
    code="card_declined",
    decline_code="payment_method_removed",
    message="The buyer's saved card is no longer available.",
)
CANNOT_SAVE = Outcome(
    result=Result.DECLINED,
    code="saving_not_enabled",
    message="The shop cannot save cards. Pay without saving your card.",
)
NEEDS_SECURITY_CODE = Outcome(
    result=Result.NOT_SENT,
    code="misconfigured",
    decline_code=SECURITY_CODE_REQUIRED,
    message=(
        f"The shop's Adyen account requires a security code for stored cards ({NO_SECURITY_CODE})."
        " The shop can ask Adyen Support to waive it (SkipCvCForOneClick)."
    ),
    misconfigured=True,
)


@dataclass(frozen=True)
class AdyenVault(Vault):
    client: Client

    def create_customer(self, reference: str) -> str:
        """A shopper needs no request. This one only fails early if `find` would not be allowed."""
        self._cards(reference)
        return reference

    def find(self, charge: SavingCharge) -> SavedMethod | None:
        stored = self._cards(charge.customer)
        own = [card for card in stored if card.get("firstPspReference") == charge.reference]
        # The field is optional, and only this consent's payment stores a card for the shopper.
        if len(stored) == 1 and not stored[0].get("firstPspReference"):
            own = stored
        match own:
            case [{"id": str(token)} as card] if STORED_ID_FORMAT.fullmatch(token):
                method = cards.describe(str(card.get("brand") or "scheme"), card.get("lastFour"))
                return SavedMethod(token=token, customer=charge.customer, payment_method=method)
        return None

    def remove(self, method: SavedMethod) -> None:
        self._call("delete_card", method.customer, method.token)

    def _cards(self, shopper: str) -> list[dict[str, Any]]:
        stored = self._call("list_cards", shopper).get("storedPaymentMethods")
        return (
            [card for card in stored if isinstance(card, dict)] if isinstance(stored, list) else []
        )

    def _call(self, name: str, shopper: str, *path: str) -> dict[str, Any]:
        if not self.client.secrets:
            raise VaultUnavailable("The merchant has no usable Adyen credentials.")
        response = self.client.call_for_shopper(name, shopper, *path)
        if not isinstance(response, Outcome):
            return response
        if _is_not_stored(response):
            return {}
        raise VaultUnavailable(response.message)


def explain(error: Outcome, request: ChargeRequest) -> Outcome:
    """Return a charge's error, in the buyer's terms if it is about saving or the saved card."""
    if request.is_saved_method and _is_not_stored(error):
        return replace(GONE, response=error.response)
    if _lacks_security_code(error) and STORED_ID in payment_fields(request)["paymentMethod"]:
        return replace(NEEDS_SECURITY_CODE, response=error.response)
    if request.is_saved_method and _is_setup_error(error):
        return replace(error, misconfigured=True)
    had_no_effect = error.result is not Result.UNKNOWN
    if request.saves_method and had_no_effect and error.response.get("error_code") == NOT_ENABLED:
        return replace(CANNOT_SAVE, response=error.response)
    return error


def _is_not_stored(error: Outcome) -> bool:
    return error.result is Result.DECLINED and error.response.get("error_code") in NOT_STORED


def _lacks_security_code(error: Outcome) -> bool:
    return error.result is Result.DECLINED and error.response.get("error_code") == NO_SECURITY_CODE


def _is_setup_error(error: Outcome) -> bool:
    code = error.response.get("error_code", "").partition("_")[0]
    return error.result is Result.DECLINED and code in (NOT_ENABLED, NO_ACQUIRER)
