"""An account's stored records. Amounts are in minor units, and times in Unix seconds.

Times follow the sandbox's clock. Fields have Stripe's names, except the `internal` ones. A new
field needs a default, so that older journals still load.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, ClassVar

from .bank_methods import BANK_METHODS
from .connect import records as connect
from .fields import StripeObject, internal
from .issuing import records as issuing


@dataclass(slots=True)
class PaymentIntent(StripeObject):
    """https://docs.stripe.com/api/payment_intents/object"""

    object: ClassVar[str] = "payment_intent"
    amount: int
    currency: str
    status: str = "requires_payment_method"
    capture_method: str = "automatic_async"
    metadata: dict[str, str] = field(default_factory=dict)
    latest_charge: str | None = None
    amount_capturable: int = 0
    amount_received: int = 0
    canceled_at: int | None = None
    cancellation_reason: str | None = None
    last_payment_error: dict[str, Any] | None = None
    allowed_payment_method_types: list[str] | None = None
    excluded_payment_method_types: list[str] | None = None
    automatic_payment_methods: dict[str, Any] | None = None
    payment_method_types: list[str] = field(default_factory=lambda: ["card"])
    client_secret: str | None = None
    customer: str | None = None
    description: str | None = None
    next_action: dict[str, Any] | None = None
    payment_method: str | None = None
    receipt_email: str | None = None
    review: str | None = None
    setup_future_usage: str | None = None
    shipping: dict[str, Any] | None = None
    challenged_method: str | None = internal()  # outlives a failed 3-D Secure challenge
    return_url: str | None = internal()
    pay_before: int | None = internal()  # when an open payment at a bank expires
    requests_three_d_secure: bool = internal(False)
    only_authorizes_cards: bool = internal(False)
    # Only journals of version 0.1.0 set these.
    confirmation_method: str = "automatic"
    statement_descriptor: str | None = None
    statement_descriptor_suffix: str | None = None
    transfer_group: str | None = None


@dataclass(slots=True)
class Charge(StripeObject):
    """https://docs.stripe.com/api/charges/object"""

    object: ClassVar[str] = "charge"
    amount: int
    currency: str
    payment_intent: str
    card: str = internal("pm_card_visa")
    status: str = "succeeded"
    paid: bool = True
    captured: bool = False
    amount_captured: int = 0
    amount_refunded: int = 0
    refunded: bool = False
    released: bool = internal(False)
    expired: bool = internal(False)
    capture_before: int | None = internal()
    metadata: dict[str, str] = field(default_factory=dict)
    dispute: str | None = internal()
    balance_transaction: str | None = None
    customer: str | None = None
    description: str | None = None
    failure_code: str | None = None
    failure_message: str | None = None
    payment_method: str | None = None
    receipt_email: str | None = None
    review: str | None = None
    shipping: dict[str, Any] | None = None
    method_type: str = internal("card")
    wallet: str | None = internal()
    authenticated: bool = internal(False)
    decline_code: str | None = internal()
    advice_code: str | None = internal()
    fraud_warning: str | None = internal()


@dataclass(slots=True)
class Refund(StripeObject):
    """https://docs.stripe.com/api/refunds/object"""

    object: ClassVar[str] = "refund"
    amount: int
    currency: str
    charge: str
    payment_intent: str
    status: str = "succeeded"
    ends: str = internal("succeeded")
    reason: str | None = None
    failure_reason: str | None = None
    # The refund's reference at the buyer's bank, set once it has succeeded.
    trace_reference: str | None = internal()
    metadata: dict[str, str] = field(default_factory=dict)
    balance_transaction: str | None = None
    customer: str | None = None
    failure_balance_transaction: str | None = None
    payment_method: str | None = None
    pending_reason: str | None = None
    is_release: bool = internal(False)  # of uncaptured money, before API version 2025-03-31
    method_type: str = internal("card")


@dataclass(slots=True)
class Dispute(StripeObject):
    """https://docs.stripe.com/api/disputes/object"""

    object: ClassVar[str] = "dispute"
    amount: int
    currency: str
    charge: str
    payment_intent: str
    reason: str
    status: str = "needs_response"
    due_by: int | None = internal()
    is_withdrawn: bool = internal(False)
    balance_transactions: list[dict[str, Any]] = field(default_factory=list)
    is_partial: bool = internal(False)
    refundable_override: bool | None = internal()

    @property
    def is_charge_refundable(self) -> bool:
        if self.refundable_override is not None:
            return self.refundable_override
        if self.status == "lost":
            return self.is_partial
        return self.status == "won" or self.status.startswith("warning")


@dataclass(slots=True)
class BalanceTransaction(StripeObject):
    """https://docs.stripe.com/api/balance_transactions/object"""

    object: ClassVar[str] = "balance_transaction"
    available_on: int
    amount: int
    currency: str
    fee: int
    net: int
    type: str
    reporting_category: str
    source: str
    payout: str | None = internal()


@dataclass(slots=True)
class Payout(StripeObject):
    """https://docs.stripe.com/api/payouts/object"""

    object: ClassVar[str] = "payout"
    amount: int
    currency: str
    status: str = "paid"
    automatic: bool = True
    reconciliation_status: str = "completed"
    balance_transaction: str | None = None
    failure_balance_transaction: str | None = None
    failure_code: str | None = None


@dataclass(slots=True)
class Customer(StripeObject):
    """https://docs.stripe.com/api/customers/object"""

    object: ClassVar[str] = "customer"
    description: str | None = None
    email: str | None = None
    name: str | None = None
    phone: str | None = None
    metadata: dict[str, str] = field(default_factory=dict)


@dataclass(slots=True)
class PaymentMethod(StripeObject):
    """https://docs.stripe.com/api/payment_methods/object"""

    object: ClassVar[str] = "payment_method"
    card: str = internal("pm_card_visa")  # the test card whose behaviour it has
    type: str = "card"
    customer: str | None = None
    metadata: dict[str, str] = field(default_factory=dict)
    wallet: str | None = internal()
    used: bool = internal(False)
    is_set_up: bool = internal(False)  # saved by a payment with `setup_future_usage=off_session`
    locale: str | None = internal()  # of the fields in which it was entered, for the bank's page
    email: str | None = internal()


@dataclass(slots=True)
class ConfirmationToken(StripeObject):
    """https://docs.stripe.com/api/confirmation_tokens/object"""

    object: ClassVar[str] = "confirmation_token"
    expires_at: int
    method: str = internal()  # the API reveals this id only once the token is used
    allowed_types: str = internal("")  # by the Payment Element, separated by spaces
    metadata: dict[str, str] = field(default_factory=dict)
    payment_intent: str | None = None
    return_url: str | None = None
    setup_future_usage: str | None = None


@dataclass(slots=True)
class Token(StripeObject):
    """A single-use card token, as Google Pay and Apple Pay return it to a browser."""

    object: ClassVar[str] = "token"
    card: str
    wallet: str | None = None
    used: bool = False


@dataclass(slots=True)
class SharedToken(StripeObject):
    """A shared payment token that an agent has granted to the account."""

    object: ClassVar[str] = "shared_payment.granted_token"
    usage_limits: dict[str, Any]
    shared_metadata: dict[str, str] = field(default_factory=dict)
    deactivated_at: int | None = None
    deactivated_reason: str | None = None
    card: str = internal("pm_card_visa")
    method_type: str = internal("card")
    wallet: str | None = internal()
    payment_intent: str | None = internal()


@dataclass(slots=True)
class Review(StripeObject):
    """https://docs.stripe.com/api/radar/reviews/object"""

    object: ClassVar[str] = "review"
    charge: str
    payment_intent: str
    open: bool = True
    opened_reason: str = "rule"
    closed_reason: str | None = None
    reason: str = "rule"


@dataclass(slots=True)
class FraudWarning(StripeObject):
    """https://docs.stripe.com/api/radar/early_fraud_warnings/object"""

    object: ClassVar[str] = "radar.early_fraud_warning"
    charge: str
    payment_intent: str
    actionable: bool = True
    fraud_type: str = "made_with_stolen_card"


@dataclass(slots=True)
class AccountOptions:
    object: ClassVar[str] = "account_options"
    id: str  # the account's id
    created: int = 0
    charges_enabled: bool = True
    insufficient_balance: bool = False
    legacy_partial_capture: bool = False
    payment_methods: list[str] = field(default_factory=lambda: list(BANK_METHODS))


@dataclass(slots=True)
class RestrictedKey:
    object: ClassVar[str] = "restricted_key"
    id: str  # the key itself
    created: int
    without: list[str]


@dataclass(slots=True)
class DeferredRequest:
    """A POST that got a 500 and has yet to be executed."""

    object: ClassVar[str] = "deferred_request"
    id: str  # the request's id
    created: int
    path: str
    form: dict[str, Any]
    key: str | None
    version: str
    origin: str
    completed: bool = False


@dataclass(slots=True)
class Event(StripeObject):
    """An event with its exact webhook body."""

    type: str
    body: bytes


@dataclass(slots=True)
class StoredResponse:
    """The stored response for an idempotency key."""

    key: str
    created: int
    fingerprint: str
    request_id: str
    status: int
    body: bytes


Record = (
    PaymentIntent | Charge | Refund | Dispute | BalanceTransaction | Payout | Customer
    | PaymentMethod | Token | SharedToken | Review | FraudWarning | AccountOptions | RestrictedKey
    | DeferredRequest | ConfirmationToken | connect.ConnectRecord | issuing.IssuingRecord
)  # fmt: skip
# The keys of journal entries. Each is the prefix of its ids, except `connected` (`acct_…`).
TYPES_BY_PREFIX: dict[str, type[Record]] = {
    "pi": PaymentIntent, "ch": Charge, "re": Refund, "dp": Dispute, "txn": BalanceTransaction,
    "po": Payout, "cus": Customer, "pm": PaymentMethod, "tok": Token, "spt": SharedToken,
    "prv": Review, "issfr": FraudWarning, "acct": AccountOptions, "rk": RestrictedKey,
    "req": DeferredRequest, "connected": connect.ConnectedAccount, "acctlink": connect.AccountLink,
    "tr": connect.Transfer, "trr": connect.TransferReversal, "ich": issuing.Cardholder,
    "ic": issuing.IssuedCard, "iauth": issuing.Authorization, "ipi": issuing.CardTransaction,
    "issuing": issuing.IssuingSettings, "ctoken": ConfirmationToken,
}  # fmt: skip
PREFIXES_BY_TYPE = {record_type: prefix for prefix, record_type in TYPES_BY_PREFIX.items()}
