"""Purchase status flags, and the facts that status messages are built from."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum

from orders.accounting.shipping_holds import Hold
from orders.core.error_charges import ErrorCharge
from orders.core.purchase_status.progress import Progress


class StatusFlag(StrEnum):
    """A purchase's status flags, most severe first. Several can apply at once."""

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
    ITEMS_REFUNDED = "items_refunded"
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
    NOT_CHARGED = "not_charged"
    REFUSED = "refused"
    NOT_SENT = "not_sent"
    CANCELED = "checkout_canceled"
    EXPIRED = "checkout_expired"
    UNPAID = "unpaid"


# States without an order in which the buyer was definitely not charged.
UNCHARGED_FLAGS = {
    StatusFlag.LAPSED,
    StatusFlag.NOT_CHARGED,
    StatusFlag.REFUSED,
    StatusFlag.NOT_SENT,
    StatusFlag.CANCELED,
    StatusFlag.EXPIRED,
    StatusFlag.UNPAID,
}
# States in which the order's amounts may not match the money that actually moved.
IN_DOUBT = {
    StatusFlag.CHARGED_TWICE,
    StatusFlag.CHARGED_WITHOUT_ORDER,
    StatusFlag.BEING_CHECKED,
    StatusFlag.DIFFERS_AT_PROVIDER,
    StatusFlag.RESTORING,
    StatusFlag.WAITING_FOR_BUYER,
    StatusFlag.WAITING_FOR_PROVIDER,
    StatusFlag.UNDER_WAY,
    StatusFlag.RELEASED_UNCONFIRMED,
}


class Release(StrEnum):
    """Why an authorisation ended without a capture."""

    VOIDED = "voided"  # through Sarvex
    EXPIRED = "expired"
    AT_PROVIDER = "at_provider"  # the provider does not say whether it expired or was cancelled


@dataclass(frozen=True, slots=True, kw_only=True)
class PurchaseFacts:
    """The inputs to a purchase's status messages. Amounts are in minor units of `currency`.

    `flags` holds every status flag that applies. `amount_unknown` is the amount that may have
    moved, or that moved without an order. `unknown_operation_type` is its operation type: charge,
    capture, refund or void.
    """

    flags: frozenset[StatusFlag]
    currency: str
    amount_total: int
    amount_captured: int = 0
    amount_refunded: int = 0
    amount_refund_pending: int = 0
    amount_disputed: int = 0
    amount_refund_failed: int = 0
    amount_to_approve: int = 0
    amount_unknown: int = 0
    unknown_operation_type: str = ""
    other_amount: str = ""  # a sentence, if the provider's amount differs from `amount_unknown`
    is_unshipped: bool = False
    progress: Progress = field(default_factory=Progress)
    is_in_stock: bool = True
    disputed_at: datetime | None = None
    answer_due_at: datetime | None = None
    capture_due_at: datetime | None = None
    differs: str = ""  # the discrepancy with the provider's record
    decline_reason: str = ""  # why the last payment attempt failed, as a sentence
    is_decline: bool = True  # false if that attempt failed for another reason
    private_error: str = ""  # failure details that must not be shown to the buyer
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
    has_shipped_unpaid: bool = False  # under an authorisation that has lapsed since
    has_unconfirmed_refund: bool = False  # a user released one that may still complete
    holds: tuple[Hold, ...] = ()  # only for merchants and staff
    store_notice: str = ""  # about changes by the store's staff that have moved no money
    is_cancelled_in_store: bool = False
    is_test: bool = False
    is_excluded: bool = False  # a test purchase of a live merchant
