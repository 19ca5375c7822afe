"""Preconditions for completing or cancelling a checkout, and their errors."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Any

from orders.core.api_objects.operation_documents import OperationSummaryDocument, operation_document
from orders.core.charge_details import Payment
from orders.core.rules.restore_rules import reject_if_may_be_paid
from orders.currencies import format_amount
from orders.errors import Invalid, ServiceError
from orders.handlers.registry import amounts_of, capabilities_of, label_of
from orders.models import CheckoutSession, Operation


class CheckoutAlreadyCompleted(ServiceError):
    """The checkout already has an order, given in `order_id`."""

    code = "checkout_already_completed"


class CheckoutCanceled(ServiceError):
    """The checkout was cancelled before it was completed."""

    code = "checkout_canceled"


class PaidAndCanceled(CheckoutCanceled):
    """A late charge succeeded after the checkout was cancelled or changed."""

    code = "checkout_in_progress"


class CheckoutExpired(ServiceError):
    """The checkout is past its `expires_at`."""

    code = "checkout_expired"


class CheckoutInProgress(ServiceError):
    """Another request's charge is in progress or has an unknown outcome; see `operation`."""

    code = "checkout_in_progress"


class MerchantOrderAlreadyPaid(ServiceError):
    """Another checkout has paid for the same merchant order; `order_id` is its order."""

    code = "merchant_order_already_paid"


class AmountChanged(ServiceError):
    """The checkout's total differs from the total that the caller expects."""

    code = "amount_changed"


class OutOfStock(ServiceError):
    """The store has too little stock; `errors` lists the affected line items."""

    code = "out_of_stock"


class CheckoutNotReady(ServiceError):
    """The store will not sell the checkout as it is; `errors` names the fields to change."""

    code = "checkout_not_ready"


class CartNotOwned(ServiceError):
    """Another agent or the merchant controls the checkout's contents."""

    code = "forbidden"


PRECONDITIONS = (
    "checkout_open",
    "not_expired",
    "no_live_charge",
    "amount_as_expected",
    "merchant_order_unpaid",
)
PASSED: list[dict[str, Any]] = [{"name": name, "passed": True} for name in PRECONDITIONS]

# Error code -> the precondition that failed.
PRECONDITION_BY_ERROR: dict[str, str] = {
    "checkout_already_completed": "no_live_charge",
    "checkout_in_progress": "no_live_charge",
    "checkout_canceled": "checkout_open",
    "checkout_expired": "not_expired",
    "amount_changed": "amount_as_expected",
    "out_of_stock": "stock",
    "repeated_purchase": "not_repeated",
    "merchant_order_already_paid": "merchant_order_unpaid",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class CheckoutSnapshot:
    """A snapshot of a checkout, with the order or charge that blocks completing or cancelling it.

    `order_id` is a completed checkout's latest order. `operation` is the charge in progress, or a
    late charge that succeeded after the checkout was cancelled.
    """

    checkout: CheckoutSession
    order_id: str | None = None
    operation: Operation | None = None


def require_open(snapshot: CheckoutSnapshot, *, actor: str, now: datetime) -> None:
    """Raise the error for the locked checkout's status unless it is open."""
    status, operation = snapshot.checkout.status_at(now), snapshot.operation
    if status == CheckoutSession.Status.COMPLETED:
        raise CheckoutAlreadyCompleted(
            f"The checkout is already completed. Its order is {snapshot.order_id}.",
            order_id=snapshot.order_id,
        )
    if status == CheckoutSession.Status.COMPLETING:
        raise CheckoutInProgress(
            "Another request is completing the checkout, or its outcome is not known yet. This"
            " request was not processed.",
            operation=_render_operation(actor, operation) if operation else None,
        )
    if status == CheckoutSession.Status.CANCELED:
        if operation is not None:
            raise paid_and_canceled(operation.contradicted_by)
        raise CheckoutCanceled("The checkout was canceled.")
    if status == CheckoutSession.Status.EXPIRED:
        reject_if_may_be_paid(snapshot.checkout)  # or the client would start a new one
        raise CheckoutExpired("The checkout has expired.")


def reject_second_payment(
    checkout: CheckoutSession, paid_by: CheckoutSnapshot | None, *, actor: str
) -> None:
    """Raise if another checkout has paid, or is paying, for the same merchant order."""
    if paid_by is None:
        return
    merchant_order, operation = (
        f"merchant order {checkout.merchant_order_id}",
        paid_by.operation,
    )
    if paid_by.checkout.status == CheckoutSession.Status.COMPLETED:
        raise MerchantOrderAlreadyPaid(
            f"Another checkout has already paid for {merchant_order}. Its order is"
            f" {paid_by.order_id}. Nothing was charged by this request.",
            order_id=paid_by.order_id,
        )
    raise CheckoutInProgress(
        f"Another checkout has a payment for {merchant_order} that is in progress or has an"
        " unknown outcome. This request was not processed.",
        operation=_render_operation(actor, operation) if operation else None,
    )


def paid_and_canceled(payment: str) -> PaidAndCanceled:
    """Return the error for a late payment on a cancelled checkout."""
    return PaidAndCanceled(
        f"The checkout was canceled, but the provider still created payment {payment} for it. Do"
        " not pay again in another checkout. The merchant must review this payment.",
        operation=None,
    )


def paid_before_change(payment: str) -> PaidAndCanceled:
    """Return the error for a late payment whose cart has been replaced, so it can have no order."""
    return PaidAndCanceled(
        f"The provider created payment {payment} for this checkout as it was before a change. Do"
        " not pay again in another checkout. The merchant must review this payment.",
        operation=None,
    )


def lost_payment_error(payment: str) -> CheckoutInProgress:
    """Return the error for a payment that exists at the provider but was lost from the database."""
    return CheckoutInProgress(
        f"The provider has payment {payment} for this purchase, but its record was lost from the"
        " database. Do not pay again in another checkout. The merchant must review this payment.",
        operation=None,
    )


def _render_operation(actor: str, operation: Operation) -> dict[str, Any]:
    """Render an operation for `actor`. Agents get only a summary of other actors' operations."""
    if operation.actor == actor or not actor.startswith("agent:"):
        return operation_document(operation)
    return OperationSummaryDocument.of(operation)


def require_own_cart(checkout: CheckoutSession, *, actor: str) -> None:
    """Raise `CartNotOwned` if another agent may have changed the cart that the caller is paying."""
    if checkout.version > 1 and checkout.belongs_to_other_agent(actor):
        raise CartNotOwned(
            "Another agent has changed this checkout, so only that agent or the merchant can"
            " complete it. Nothing was charged."
        )


def check_expected_amount(checkout: CheckoutSession, expected: int | None) -> None:
    """Raise `AmountChanged` if the caller expects a different total."""
    if expected is not None and expected != checkout.amount_total:
        total, expected_total = (
            format_amount(amount, checkout.currency) for amount in (checkout.amount_total, expected)
        )
        raise AmountChanged(
            f"The checkout's total is {total}, not {expected_total}. Nothing was charged.",
            amount_total=checkout.amount_total,
            expected_amount_total=expected,
        )


def require_supported_payment(checkout: CheckoutSession, payment: Payment) -> None:
    """Raise `Invalid` if the handler cannot take this method, capture mode or amount."""
    capabilities = capabilities_of(payment.handler)
    # On the buyer's page, the handler has named the method itself.
    if not payment.browser and payment.method not in capabilities.payment_methods:
        message = f"Must be one of: {', '.join(capabilities.payment_methods)}."
        raise Invalid(
            f"{label_of(payment.handler)} does not accept {payment.method}. Nothing was charged.",
            errors={"payment.method": [message]},
        )
    if checkout.capture == CheckoutSession.Capture.MANUAL and not capabilities.manual_capture:
        message = f"{label_of(payment.handler)} cannot authorise a payment for later capture."
        raise Invalid(f"{message} Nothing was charged.", errors={"payment.handler": [message]})
    check_charge_limits(checkout, handler=payment.handler)


def check_charge_limits(checkout: CheckoutSession, *, handler: str = "") -> None:
    """Raise `Invalid` if the total is outside the handler's limits."""
    reason = amounts_of(handler).limit_error(checkout.amount_total, checkout.currency, charge=True)
    if reason is not None:
        raise Invalid(
            f"The checkout's total cannot be charged. {reason}",
            errors={"amount_total": [reason]},
        )
