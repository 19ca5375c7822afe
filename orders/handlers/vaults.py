"""A handler's saved payment methods. Nothing here moves money."""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from typing import Any

# The key in `Outcome.details` for the ids of a saved method that only a charge's response has.
REPORTED = "saved_method"


class VaultUnavailable(Exception):
    """The provider did not respond, or rejected the merchant's setup. The message is logged."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SavingCharge:
    """A successful charge that was sent with `saves_method`."""

    customer: str  # from `create_customer`
    reference: str  # the provider's id of the payment
    token: str  # as it was charged; a sensitive token has been erased since
    prepared: str = ""  # the id that `prepare_charge` returned
    # The `details[REPORTED]` of its outcome. Empty if the response was lost.
    reported: dict[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True, kw_only=True)
class SavedMethod:
    """A method that a charge with `is_saved_method` can use. Each id has up to 255 characters."""

    token: str
    customer: str
    payment_method: dict[str, Any] = field(default_factory=dict)  # as in `Outcome`


class Vault(ABC):
    """Any method can raise `VaultUnavailable`, and can be repeated safely."""

    @abstractmethod
    def create_customer(self, reference: str) -> str:
        """Return a customer for one consent. `reference` is its id, without personal data."""

    @abstractmethod
    def find(self, charge: SavingCharge) -> SavedMethod | None:
        """Return the method that the charge saved, or None if the provider shows none yet."""

    @abstractmethod
    def remove(self, method: SavedMethod) -> None:
        """Delete the method at the provider. It is a success if the method is already gone."""
