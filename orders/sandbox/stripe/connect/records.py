"""Connect's records."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, ClassVar

from ..fields import StripeObject, internal, nulls


@dataclass(slots=True)
class ConnectedAccount(StripeObject):
    """https://docs.stripe.com/api/accounts/object"""

    object: ClassVar[str] = "account"
    type: str = "standard"
    country: str = "US"
    default_currency: str = "usd"
    email: str | None = None
    business_type: str | None = None
    business_profile: dict[str, Any] | None = None
    capabilities: dict[str, str] = field(default_factory=dict)
    charges_enabled: bool = False
    details_submitted: bool = False
    payouts_enabled: bool = False
    requirements: dict[str, Any] | None = None
    metadata: dict[str, str] = field(default_factory=dict)


@dataclass(slots=True)
class AccountLink(StripeObject):
    """A single-use link to a connected account's onboarding."""

    object: ClassVar[str] = "account_link"
    expires_at: int
    account: str
    refresh_url: str
    return_url: str
    used: bool = False


@dataclass(slots=True)
class Transfer(StripeObject):
    """https://docs.stripe.com/api/transfers/object"""

    object: ClassVar[str] = "transfer"
    amount: int
    currency: str
    destination: str
    destination_payment: str
    amount_reversed: int = 0
    reversed: bool = False
    balance_transaction: str | None = None
    description: str | None = None
    metadata: dict[str, str] = field(default_factory=dict)
    source_type: str = "card"
    transfer_group: str | None = None
    reversal_ids: tuple[str, ...] = internal(())


@dataclass(slots=True)
class TransferReversal(StripeObject):
    """https://docs.stripe.com/api/transfer_reversals/object"""

    object: ClassVar[str] = "transfer_reversal"
    amount: int
    currency: str
    transfer: str
    destination_payment_refund: str
    balance_transaction: str | None = None
    metadata: dict[str, str] = field(default_factory=dict)


ConnectRecord = ConnectedAccount | AccountLink | Transfer | TransferReversal
# Fields of features that the sandbox does not simulate.
CONSTANT: dict[Any, dict[str, Any]] = {
    ConnectedAccount: {},
    Transfer: nulls("source_transaction", livemode=False),
    TransferReversal: nulls("source_refund"),
}
