"""Issuing's records. Cardholders and cards are stored by id and embedded when rendered."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, ClassVar

from ..fields import StripeObject, internal, nulls

REQUEST_EVENT = "issuing_authorization.request"


@dataclass(slots=True)
class Cardholder(StripeObject):
    """https://docs.stripe.com/api/issuing/cardholders/object"""

    object: ClassVar[str] = "issuing.cardholder"
    name: str
    billing: dict[str, Any]
    type: str = "individual"
    status: str = "active"
    email: str | None = None
    phone_number: str | None = None
    metadata: dict[str, str] = field(default_factory=dict)


@dataclass(slots=True)
class IssuedCard(StripeObject):
    """https://docs.stripe.com/api/issuing/cards/object"""

    object: ClassVar[str] = "issuing.card"
    cardholder: str
    currency: str
    exp_month: int
    exp_year: int
    last4: str
    spending_controls: dict[str, Any]
    status: str = "inactive"
    type: str = "virtual"
    cancellation_reason: str | None = None
    lifecycle_controls: dict[str, Any] | None = None
    metadata: dict[str, str] = field(default_factory=dict)
    revealed: bool = internal(False)  # a request has expanded `number` or `cvc`


@dataclass(slots=True)
class Authorization(StripeObject):
    """https://docs.stripe.com/api/issuing/authorizations/object"""

    object: ClassVar[str] = "issuing.authorization"
    card: str
    cardholder: str
    currency: str
    merchant_currency: str
    merchant_data: dict[str, Any]
    authorization_method: str = "online"
    card_presence: str = "not_present"
    wallet: str | None = None
    amount: int = 0
    merchant_amount: int = 0
    approved: bool = False
    status: str = "pending"
    pending_request: dict[str, Any] | None = None
    request_history: list[dict[str, Any]] = field(default_factory=list)
    transactions: list[str] = field(default_factory=list)
    captured: int = internal(0)

    @property
    def held(self) -> int:
        """The authorized amount that is not yet captured."""
        is_open = self.approved and self.status == "pending"
        return max(0, self.amount - self.captured) if is_open else 0


@dataclass(slots=True)
class CardTransaction(StripeObject):
    """https://docs.stripe.com/api/issuing/transactions/object. A capture's amount is negative."""

    object: ClassVar[str] = "issuing.transaction"
    type: str
    amount: int
    currency: str
    merchant_amount: int
    merchant_currency: str
    merchant_data: dict[str, Any]
    card: str
    cardholder: str
    authorization: str | None = None
    wallet: str | None = None
    refunded: int = internal(0)


@dataclass(slots=True)
class IssuingSettings:
    """An account's real-time authorization endpoint."""

    object: ClassVar[str] = "issuing_settings"
    id: str = "issuing_settings"
    created: int = 0
    url: str | None = None
    secret: str = ""
    on_timeout: str = "decline"
    timeout_ms: int = 2000
    delivery: str = "normal"


IssuingRecord = Cardholder | IssuedCard | Authorization | CardTransaction | IssuingSettings
# Fields of features that the sandbox does not simulate.
CONSTANT: dict[Any, dict[str, Any]] = {
    Cardholder: nulls(
        "company individual preferred_locales spending_controls",
        livemode=False,
        requirements={"disabled_reason": None, "past_due": []},
    ),
    IssuedCard: nulls(
        "latest_fraud_warning personalization_design replaced_by replacement_for "
        "replacement_reason second_line shipping wallets",
        brand="Visa",
        livemode=False,
    ),
    Authorization: nulls(
        "amount_details fleet fuel network_data verified_by_fraud_challenge",
        balance_transactions=[],
        livemode=False,
        metadata={},
        verification_data=nulls(
            "authentication_exemption postal_code three_d_secure",
            address_line1_check="not_provided",
            address_postal_code_check="not_provided",
            cvc_check="match",
            expiry_check="match",
        ),
    ),
    CardTransaction: nulls(
        "amount_details balance_transaction dispute network_data", livemode=False, metadata={}
    ),
}
