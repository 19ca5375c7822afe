"""Every reason not to ship an order. Makes no query.

Most follow from the order's row. `orders.anomalies.current_holds` reads the others from their own
tables, and `Order.noted_holds` keeps their codes, so that an event needs no query either.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from enum import StrEnum

from orders.accounting.order_account import account_of
from orders.accounting.order_units import digital_lines, has_shipped, units_of
from orders.accounting.owed_units import is_only_owed
from orders.accounting.shipments import paid_option
from orders.accounting.store_changes import CANCELLED, is_cancelled_in_store
from orders.base.erased import is_known_address
from orders.base.geography.addresses import blank_fields
from orders.models import Order, OrderRequest


class Code(StrEnum):
    """Most severe first."""

    TEST_ORDER = "test_order"
    RESTORING = "restoring"
    RESTORED = "restored"
    RECOVERED = "recovered"
    REFUND_PENDING = "refund_pending"
    DISPUTED = "disputed"
    CAPTURE_FAILED = "capture_failed"
    CANCELLATION_ACCEPTED = "cancellation_accepted"
    CANCELLED_IN_STORE = "cancelled_in_store"
    CHARGED_TWICE = "charged_twice"
    DIFFERS_AT_PROVIDER = "differs_at_provider"
    BEING_CHECKED = "being_checked"
    REFUND_TO_APPROVE = "refund_to_approve"
    INQUIRY = "inquiry"
    FRAUD_WARNING = "fraud_warning"
    REFUND_FAILED = "refund_failed"
    AMOUNT_UNASSIGNED = "amount_unassigned"
    CANCELLATION_REQUESTED = "cancellation_requested"
    ADDRESS_REQUESTED = "address_requested"
    ADDRESS_MISSING = "address_missing"
    LIKELY_DUPLICATE = "likely_duplicate"


@dataclass(frozen=True, slots=True)
class Hold:
    """`message` is the API's text. Pages prefer `detail`, and add the merchant's next step."""

    code: Code
    noun: str
    message: str
    advice: str = ""
    detail: str = ""

    @property
    def label(self) -> str:
        return self.noun.capitalize()

    @property
    def is_public(self) -> bool:
        """Whether a buyer or an agent may see it."""
        return self.code not in MERCHANT_ONLY

    def __str__(self) -> str:
        return f"{self.detail or self.message} {self.advice}".strip()


_DECIDE = "Decide on the request before you ship."
_CHECK = "Check that before you ship."
_TEXTS = {
    Code.TEST_ORDER: ("test order", "This is a test order: no real money was paid."),
    Code.RESTORING: (
        "restore",
        "The database was restored, and the payment is still being reconciled.",
    ),
    Code.RESTORED: (
        "database restore",
        "The database was restored from a backup, and this order may have shipped since.",
        _CHECK,
    ),
    Code.RECOVERED: (
        "recovered order",
        "This order was recovered after a database restore, and may have shipped already.",
        _CHECK,
    ),
    Code.REFUND_PENDING: (
        "pending refund",
        "A full refund is in progress.",
        "Do not ship unless it fails.",
    ),
    Code.DISPUTED: (
        "dispute",
        "The buyer's bank disputes this payment.",
        "If you ship, you may lose both the items and the payment.",
    ),
    Code.CAPTURE_FAILED: (
        "failed capture",
        "The provider failed the capture, so the order is not paid.",
    ),
    Code.CANCELLATION_ACCEPTED: (
        "accepted cancellation",
        "The buyer's cancellation was accepted.",
        "Do not ship.",
    ),
    Code.CANCELLED_IN_STORE: (
        "cancellation in the store",
        CANCELLED,
        "Refund or void it, or reopen it in the store.",
    ),
    Code.CHARGED_TWICE: (
        "second payment",
        "The order was paid twice.",
        "Refund the extra payment.",
    ),
    Code.DIFFERS_AT_PROVIDER: (
        "payment discrepancy",
        "The provider's record differs from the order.",
        "Check the payment there before you continue.",
    ),
    Code.BEING_CHECKED: (
        "unconfirmed refund",
        "A refund may have been sent, and is being checked.",
        "Wait for its outcome.",
    ),
    Code.REFUND_TO_APPROVE: (
        "refund to approve",
        "A refund is awaiting approval.",
        "Do not ship before it is decided.",
    ),
    Code.INQUIRY: (
        "bank inquiry",
        "The buyer's bank opened an inquiry about this payment.",
        "It may become a dispute.",
    ),
    Code.FRAUD_WARNING: ("fraud warning", "This payment has a fraud warning."),
    Code.REFUND_FAILED: (
        "failed refund",
        "A failed refund may be for items that have not shipped.",
        "Refund the buyer before you ship.",
    ),
    Code.AMOUNT_UNASSIGNED: (
        "amount without items",
        "No items were chosen for money that came off the payment, so some may not be paid for.",
        "Assign it to items or call it goodwill before you ship.",
    ),
    Code.CANCELLATION_REQUESTED: (
        "request to cancel",
        "The buyer has asked to cancel this order or some of its items.",
        _DECIDE,
    ),
    Code.ADDRESS_REQUESTED: (
        "address request",
        "A change of the shipping address was requested.",
        _DECIDE,
    ),
    Code.ADDRESS_MISSING: (
        "missing address",
        "The order has no shipping address.",
        "Add it with “Edit shipping”.",
    ),
    Code.LIKELY_DUPLICATE: ("possible duplicate", "This order may be a duplicate."),
}
HOLDS = {code: Hold(code, *_TEXTS[code]) for code in Code}
# The texts for money that has gone back after a refund failed.
MAY_BE_REPAID = replace(
    HOLDS[Code.REFUND_FAILED],
    detail="The refund of the remaining items failed, but a later one may have been for them.",
    advice="Check that before you refund or ship them.",
)
_PAID_ANOTHER_WAY = Hold(
    Code.REFUND_PENDING,
    "full refund",
    "Refunds, including money paid another way, cover the whole payment.",
    "Do not ship.",
)
AFTER_RESTORE = {Code.RESTORED, Code.RECOVERED}
MERCHANT_ONLY = {
    Code.TEST_ORDER,
    Code.RESTORING,
    *AFTER_RESTORE,
    Code.CHARGED_TWICE,
    Code.DIFFERS_AT_PROVIDER,
    Code.REFUND_TO_APPROVE,
    Code.FRAUD_WARNING,
    Code.LIKELY_DUPLICATE,
}
# These cannot be overridden.
NOT_OVERRIDABLE = {Code.TEST_ORDER, Code.RESTORING}
# By a request's type and status. An accepted cancellation stands, also if its refund has failed.
REQUEST_HOLDS: dict[tuple[str, str], Code] = {
    (OrderRequest.Type.CANCEL, OrderRequest.Status.PENDING): Code.CANCELLATION_REQUESTED,
    (OrderRequest.Type.CANCEL, OrderRequest.Status.ACCEPTED): Code.CANCELLATION_ACCEPTED,
    (OrderRequest.Type.ADDRESS, OrderRequest.Status.PENDING): Code.ADDRESS_REQUESTED,
}


def shipping_holds(
    order: Order, found: Mapping[str, str] | None = None, *, resending: bool = False
) -> list[Hold]:
    """Return the reasons not to ship what is left of an order, most severe first.

    `found` maps the codes from other tables to their details. It defaults to the noted ones.
    A shipped order has none, except when `resending` a parcel.
    """
    if (order.status not in Order.UNSHIPPED or has_shipped(order)) and not resending:
        return []
    if found is None:
        found = dict.fromkeys(order.noted_holds or (), "")
    is_paid_in_part = 0 < order.amount_kept - order.amount_refunded_offline < order.amount_total
    applies = {
        Code.TEST_ORDER: order.is_excluded,
        Code.REFUND_PENDING: order.is_being_refunded,
        Code.DISPUTED: order.amount_disputed,
        Code.CAPTURE_FAILED: order.capture_failed,
        Code.CANCELLED_IN_STORE: is_cancelled_in_store(order),
        Code.CHARGED_TWICE: order.charged_twice,
        Code.DIFFERS_AT_PROVIDER: order.provider_differs and not order.capture_failed,
        Code.FRAUD_WARNING: order.fraud_warning,
        Code.REFUND_FAILED: is_only_owed(order),
        Code.AMOUNT_UNASSIGNED: is_paid_in_part and account_of(order).may_ship_unpaid,
        Code.ADDRESS_MISSING: _lacks_address(order),
    }
    texts = {Code.REFUND_PENDING: _PAID_ANOTHER_WAY} if order.amount_refunded_offline else {}
    if not applies[Code.ADDRESS_MISSING] and (hold := _missing_details(order)):
        applies[hold.code], texts[hold.code] = True, hold
    if not resending and (hold := _shipped_before(order)):
        applies[hold.code], texts[hold.code] = True, hold
    return [
        replace(texts.get(code, hold), detail=found.get(code, ""))
        for code, hold in HOLDS.items()
        if applies.get(code) or code in found
    ]


def _shipped_before(order: Order) -> Hold | None:
    """Return a hold if the order pays for items that have shipped under a lapsed authorisation."""
    if not (name := order.checkout.shipped_order):
        return None
    message = f"Items of this purchase have already shipped as order {name}, which was not paid."
    advice = "Keep this payment, send only what that order's parcels lack, and check the stock."
    return Hold(Code.LIKELY_DUPLICATE, "earlier shipment", message, advice)


def _missing_details(order: Order) -> Hold | None:
    """Return a hold if the parcel still lacks a required field that it was paid without."""
    names = (order.checkout.pricing or {}).get("missing_fields")
    missing = names and blank_fields(names, order.buyer, order.shipping_address or {})
    if missing and _has_goods(order):
        message = f"The order lacks details that the store requires: {', '.join(missing)}."
        advice = "Add them with “Edit shipping”, or ship anyway. Adding an email needs a manager."
        return Hold(Code.ADDRESS_MISSING, "incomplete address", message, advice)
    return None


def _has_goods(order: Order) -> bool:
    digital = digital_lines(order)
    return any(line.unshipped for line in units_of(order) if line.index not in digital)


def _lacks_address(order: Order) -> bool:
    address, checkout = order.shipping_address or {}, order.checkout
    if checkout.pricing is None:  # a server that sets the prices may keep the addresses too
        return False
    if is_known_address(address) and address.get("line1"):
        return False
    option = paid_option(checkout)
    return _has_goods(order) and not (option and option.pickup)
