"""What can be true of a purchase, and the facts that its sentences need."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum

from orders.core.error_charges import ErrorCharge


class Sign(StrEnum):
    """What can be true of a purchase, the gravest first."""

    CHARGED_TWICE = "charged_twice"
    CHARGED_WITHOUT_ORDER = "charged_without_order"
    DISPUTED = "disputed"
    DISPUTE_LOST = "dispute_lost"
    BEING_CHECKED = "being_checked"
    DIFFERS_AT_PROVIDER = "differs_at_provider"
    REFUND_FAILED = "refund_failed"
    RESTORING = "restoring"
    REFUND_TO_APPROVE = "refund_to_approve"
    INQUIRY = "inquiry"
    WAITING_FOR_BUYER = "waiting_for_buyer"
    WAITING_FOR_PROVIDER = "waiting_for_provider"
    UNDER_WAY = "under_way"
    REFUND_PENDING = "refund_pending"
    REFUNDED = "refunded"
    CANCELLED = "cancelled"
    FRAUD_WARNING = "fraud_warning"
    AUTHORISED = "authorized"
    OUT_OF_STOCK = "out_of_stock"
    TO_CONFIRM = "to_confirm"
    TO_SHIP = "to_ship"
    PARTIALLY_REFUNDED = "partially_refunded"
    SHIPPED = "shipped"
    # Without an order.
    RELEASED_UNCONFIRMED = "released_unconfirmed"
    LAPSED = "authorization_lapsed"
    REFUSED = "refused"
    NOT_SENT = "not_sent"
    CANCELED = "checkout_canceled"
    EXPIRED = "checkout_expired"
    UNPAID = "unpaid"


# The states without an order in which it is known that no money was taken.
NOTHING_TAKEN = {
    Sign.LAPSED,
    Sign.REFUSED,
    Sign.NOT_SENT,
    Sign.CANCELED,
    Sign.EXPIRED,
    Sign.UNPAID,
}
# The states in which other money may have moved than an order's amounts say.
IN_DOUBT = {
    Sign.CHARGED_TWICE,
    Sign.CHARGED_WITHOUT_ORDER,
    Sign.BEING_CHECKED,
    Sign.DIFFERS_AT_PROVIDER,
    Sign.RESTORING,
    Sign.WAITING_FOR_BUYER,
    Sign.WAITING_FOR_PROVIDER,
    Sign.UNDER_WAY,
    Sign.RELEASED_UNCONFIRMED,
}


class Release(StrEnum):
    """Why an authorisation ended without a capture."""

    VOIDED = "voided"  # through Sarvex
    EXPIRED = "expired"
    AT_PROVIDER = "at_provider"  # the provider does not say whether it expired or was cancelled


@dataclass(frozen=True, slots=True, kw_only=True)
class PurchaseFacts:
    """What the sentences about a purchase need. Amounts are in minor units of `currency`.

    `signs` is all that is true of it. `amount_unknown` is what may have moved, or moved without an
    order, and `unknown_verb` by what: charge, capture, refund or void.
    """

    signs: frozenset[Sign]
    currency: str
    amount_total: int
    amount_captured: int = 0
    amount_refunded: int = 0
    amount_refund_pending: int = 0
    amount_disputed: int = 0
    amount_refund_failed: int = 0
    amount_to_approve: int = 0
    amount_unknown: int = 0
    unknown_verb: str = ""
    other_amount: str = ""  # what the provider has instead of `amount_unknown`, as a sentence
    is_unshipped: bool = False
    is_in_stock: bool = True
    disputed_at: datetime | None = None
    answer_due_at: datetime | None = None
    capture_due_at: datetime | None = None
    differs: str = ""  # how the provider has the payment
    refusal: str = ""  # why the last try to pay was refused, as a sentence
    is_decline: bool = True  # false where that attempt failed for another reason
    private_error: str = ""  # details of that failure which the buyer must not get
    provider: str = "the payment provider"
    fraud_warning: str = ""
    amount_unfunded: int = 0  # of refunds that wait for the merchant's balance
    action_expires_at: datetime | None = None
    error_charge: ErrorCharge | None = None  # the newest payment made in error; it has no order
    dashboard: str = "payment provider's dashboard"
    duplicate: str = ""  # the warning about its unresolved likely duplicates
    is_under_review: bool = False  # its dispute awaits no response from the merchant
    refund_failure: str = ""  # why the latest failed refund failed, as a sentence
    amount_refunded_offline: int = 0
    has_refund_after_offline: bool = False  # a late or dashboard refund followed that payment
    release: Release = Release.VOIDED
    has_unconfirmed_refund: bool = False  # staff released one that may still complete
