"""OpenAPI examples that follow one purchase from checkout to refund.

The model instances are never saved. They are rendered by the same code as real responses.
"""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Any

import orjson

from audit.models import MutationAttempt
from idempotency.models import Arrival, IdempotencyRecord
from orders.anomalies.anomaly_kinds import LIKELY_DUPLICATE, Anomaly
from orders.anomalies.anomaly_page import AnomalyDocument
from orders.core.api_objects.audit_documents import mutation_document
from orders.core.api_objects.checkout_documents import (
    CompleteAttemptDocument,
    PurchaseDocument,
    checkout_document,
)
from orders.core.api_objects.journal_documents import JournalRowDocument
from orders.core.api_objects.operation_documents import (
    operation_and_order_document,
    operation_document,
)
from orders.core.api_objects.order_documents import order_document
from orders.core.purchase_status.flags import StatusFlag
from orders.core.rules.mandate_rules import (
    MandateError,
    MandateNotOwned,
    MandateRequired,
    Spend,
    check_mandate_limits,
    check_mandate_scope,
    usable_mandate,
)
from orders.core.spending.mandate_usage import Sums, Usage
from orders.errors import ServiceError, problem
from orders.models import CheckoutSession, JournalRow, Mandate, Merchant, Operation, Order
from orders.payouts.execute_mandate import NOTHING_PAID
from orders.purchases.keys import ArrivalDocument, IdempotencyKeyDocument

Example = dict[str, Any]

AT = datetime(2026, 12, 1, 9, 30, tzinfo=UTC)
_SECOND = timedelta(seconds=1)
_CHECKOUT_ID = "cs_01a22f726d8e7a52a99dbd92ab696624"
_ORDER_ID = "6b0e31cf8d59bacfee392cb3"
_MANDATE_ID = "mnd_01a22f726d8e7a52a99dbd92ab696624"
_PAYOUT_ID = "pyt_01a22f729e547ddc85760c91591300e4"
_REQUEST_ID = "req_1b50b0adeefe4221b0cf478b9ad2cd39"
_KEY = "order-1001-payment-1"
_AGENT = "agent:default"
_BASKET: dict[str, Any] = {
    "currency": "usd",
    "line_items": [{"sku": "TEE-M", "name": "Black tee", "quantity": 2, "unit_amount": 1500}],
    "shipping_amount": 500,
    "buyer": {"email": "ada@example.com", "name": "Ada Lovelace"},
    "metadata": {"merchant_order_id": "1001"},
}

# --- Requests ------------------------------------------------------------------------------------

CREATE_CHECKOUT = _BASKET
UPDATE_CHECKOUT = {"line_items": [{"sku": "TEE-M", "quantity": 2}], "shipping_option": "standard"}
COMPLETE = {
    "payment": {"handler": "stripe", "token": "pm_card_visa"},
    "expected_amount_total": 3500,
}
SHIP = {"carrier": "UPS", "tracking_number": "1Z999AA10123456784"}
REFUND = {"amount": 500, "reason": "Late delivery"}

# --- Rows ---------------------------------------------------------------------------------------

_checkout = CheckoutSession(
    id=_CHECKOUT_ID,
    merchant_id="acme",
    amount_subtotal=3000,
    amount_total=3500,
    created_at=AT,
    expires_at=AT + timedelta(days=1),
    **_BASKET,
)


def _order(**changes: Any) -> Order:
    fields = {
        "status": Order.Status.CONFIRMED,
        "payment_status": Order.Payment.CAPTURED,
        "amount_captured": 3500,
        **changes,
    }
    return Order(
        id=_ORDER_ID,
        merchant=Merchant(id="acme"),
        checkout=_checkout,
        currency="usd",
        amount_total=3500,
        idempotency_key=_KEY,
        generation=0,
        merchant_order_id="1001",
        payment_handler="stripe",
        payment_reference="pi_4b91518065794ceea78d1e4a",
        line_items=_BASKET["line_items"],
        buyer=_BASKET["buyer"],
        metadata=_BASKET["metadata"],
        created_at=AT + 5 * _SECOND,
        updated_at=AT + 5 * _SECOND,
        **fields,
    )


def _operation(type_: str, status: str, **fields: Any) -> Operation:
    is_charge = type_ == Operation.Type.CHARGE
    key = _KEY if is_charge else f"order-1001-{type_}-1"
    return Operation(
        **{
            "id": "op_01a22f729e547ddc85760c91591300c2",
            "merchant_id": "acme",
            "type": type_,
            "status": status,
            "amount": 3500,
            "currency": "usd",
            "handler": "stripe",
            "handler_key": f"acme:{key}",
            "checkout_id": _CHECKOUT_ID,
            "order_id": None if is_charge else _ORDER_ID,
            "idempotency_key": key,
            "created_at": AT + 4 * _SECOND,
            "submitted_at": AT + 4 * _SECOND,
            "settled_at": AT + 5 * _SECOND if status in Operation.FINAL else None,
            **fields,
        }
    )


_no_response = {"error_code": "no_answer", "error_message": "No response was received from Stripe."}
_charge = _operation("charge", "indeterminate", **_no_response)
_declined = _operation(
    "charge", "failed", error_code="card_declined", error_message="Your card was declined."
)
_refund = _operation(
    "refund",
    "succeeded",
    amount=500,
    reference="re_9f2b6c1d7e8a4b3c9d0e1f2a",
    handler_request={"reason": REFUND["reason"]},
)
_refunded_order = _order(amount_refunded=500, payment_status=Order.Payment.PARTIALLY_REFUNDED)

# --- Responses -----------------------------------------------------------------------------------

OPEN_CHECKOUT = {
    **checkout_document(_checkout, now=AT),
    "buyer_url": f"https://pay.example.com/buyer/{_checkout.id[3:]}_secret_{'0123abcd' * 6}",
}
STORE_CHECKOUT = {
    **OPEN_CHECKOUT,
    "shipping_address": {"line1": "12 Mill Lane", "city": "Portland", "country": "US"},
    "metadata": {},
    "version": 2,
    "shipping_option": "standard",
    "shipping_options": [{"id": "standard", "name": "Standard", "amount": 500, "description": ""}],
    "discount_codes": [],
    "discounts": [],
    "messages": [],
}
CANCELED_CHECKOUT = {**OPEN_CHECKOUT, "status": CheckoutSession.Status.CANCELED}
_first_request = Arrival(
    arrived_at=AT + 4 * _SECOND,
    actor=_AGENT,
    key=_KEY,
    outcome="fresh",
    request_id=_REQUEST_ID,
)
COMPLETED_CHECKOUT = {
    **OPEN_CHECKOUT,
    "status": CheckoutSession.Status.COMPLETED,
    "order_id": _ORDER_ID,
    "complete_attempts": [CompleteAttemptDocument.of(_first_request)],
}
ORDER = order_document(_order())
PURCHASE = PurchaseDocument.of(
    _checkout,
    status_detail=StatusFlag.TO_SHIP,
    status_message="Paid: 35.00 USD.",
    order=ORDER,
)
SHIPPED_ORDER = order_document(_order(status=Order.Status.SHIPPED, **SHIP))
INDETERMINATE = operation_document(_charge)
AUTHENTICATION_ENDED = operation_document(
    _operation(
        "charge",
        "failed",
        error_code="authentication_canceled",
        error_message="The payment was cancelled before the buyer authenticated it.",
    )
)
REFUNDED = operation_and_order_document(_refund, _refunded_order)
CAPTURED = operation_and_order_document(_operation("capture", "succeeded"), _order())
VOIDED = operation_and_order_document(
    _operation("void", "succeeded"),
    _order(status=Order.Status.CANCELLED, payment_status=Order.Payment.VOIDED, amount_captured=0),
)
CANCELLED = operation_and_order_document(
    _operation("refund", "cancelled", submitted_at=None), _order()
)


def pending_operation(type_: str) -> Example:
    """Return a capture, void or refund whose outcome is not known yet."""
    return operation_and_order_document(
        _operation(type_, "indeterminate", **_no_response), _order()
    )


MUTATION = mutation_document(
    MutationAttempt(
        mutation_id="mut_01a22f729e547ddc85760c9159130b07",
        merchant_id="acme",
        checkout_session_id=_CHECKOUT_ID,
        order_id=_ORDER_ID,
        idempotency_key="order-1001-ship",
        mutation_type="ship",
        actor="merchant:default",
        attempted_at=AT + 60 * _SECOND,
        completed_at=AT + 60 * _SECOND,
        local_status="succeeded",
        from_status="confirmed",
        to_status="shipped",
        preconditions=[{"name": "status", "passed": True}],
        request_id=_REQUEST_ID,
    )
)
JOURNAL_ROW = JournalRowDocument.of(
    JournalRow(
        id=1,
        order_id=_ORDER_ID,
        entry=1,
        type=JournalRow.Type.CAPTURE,
        is_correction=False,
        occurred_at=AT,
        booked_on=AT.date(),
        handler="stripe",
        livemode=True,
        currency="eur",
        country="DE",
        tax_name="Tax (DE)",
        tax_rate="19",
        has_net=True,
        amount=11900,
        net=10000,
        tax=1900,
    )
)
ANOMALY = AnomalyDocument.of(
    Anomaly(
        id=f"{LIKELY_DUPLICATE}:{_ORDER_ID}",
        kind=LIKELY_DUPLICATE,
        merchant_id="acme",
        key=_KEY,
        at=AT,
        detail=(
            "The same buyer bought the same items twice within ten minutes, with different keys."
        ),
        order_ids=[_ORDER_ID, "6b0e31d28d59bacfee392cb4"],
    )
)
KEY = IdempotencyKeyDocument.of(
    IdempotencyRecord(
        merchant="acme",
        key=_KEY,
        generation=0,
        state=IdempotencyRecord.State.ANSWERED,
        route="complete_checkout",
        subject=_CHECKOUT_ID,
        actor=_AGENT,
        fingerprint="9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
        first_seen_at=AT + 4 * _SECOND,
        answered_at=AT + 5 * _SECOND,
        expires_at=AT + timedelta(days=1),
        answer_status=200,
    ),
    order_id=_ORDER_ID,
    earlier_generations=[],
    arrivals=[ArrivalDocument.of(_first_request)],
)


def problem_example(code: str) -> Example:
    """Return an example problem document for an error code, with its extra fields."""
    detail, fields = _PROBLEMS.get(code, ("", {}))
    example: Example = orjson.loads(problem(code, detail, request_id=_REQUEST_ID, **fields))
    return {**example, "detail": detail or f"{example['title']}."}


def _mandate_problems() -> dict[str, tuple[str, dict[str, Any]]]:
    """Return the errors that the rules raise for a 35.00 USD purchase, by code."""
    spend, today = Spend(skus=["TEE-M"]), Usage(at=AT, day=Sums(spent=3500))
    cases: list[dict[str, Any]] = [
        {"status": Mandate.Status.REVOKED},
        {"status": Mandate.Status.SUSPENDED},
        {"expires_at": AT},
        {"not_before": AT + timedelta(days=1)},
        {"skus": ["CAP"]},
        {"max_per_day": 5000},
    ]
    errors: list[ServiceError] = [MandateRequired(), MandateNotOwned()]
    for terms in cases:
        mandate = Mandate(id=_MANDATE_ID, agent="default", currency="usd", **terms)
        try:
            usable_mandate(mandate, actor=_AGENT, now=AT)
            check_mandate_scope(mandate, spend, currency="usd", handler="stripe")
            check_mandate_limits(mandate, today, spend, amount=3500)
        except MandateError as error:
            errors.append(error)
    return {error.code: (error.detail, error.extra_fields) for error in errors}


_PROBLEMS: dict[str, tuple[str, dict[str, Any]]] = {
    **_mandate_problems(),
    "payout_reference_used": (
        f"The payout {_PAYOUT_ID} to this beneficiary already has this reference. {NOTHING_PAID}",
        {"payout_id": _PAYOUT_ID},
    ),
    "confirmation_invalid": ("The confirmation intent is expired. Create a new one.", {}),
    "invalid_request": (
        "payment.token: This field is required.",
        {"errors": {"payment.token": ["This field is required."]}},
    ),
    "payment_method_unknown": (
        "No such PaymentMethod: 'pm_1'.",
        {"errors": {"payment.token": ["No such PaymentMethod: 'pm_1'."]}},
    ),
    "payment_declined": (
        "Your card was declined.",
        {"decline_code": "generic_decline", "operation": operation_document(_declined)},
    ),
    "payment_requires_action": (
        "This payment needs the buyer's confirmation.",
        {"decline_code": "authentication_required", "operation": operation_document(_declined)},
    ),
    "checkout_already_completed": (
        f"The checkout is already completed. Its order is {_ORDER_ID}.",
        {"order_id": _ORDER_ID},
    ),
    "merchant_order_already_paid": (
        f"Another checkout has already paid for merchant order 1001. Its order is {_ORDER_ID}.",
        {"order_id": _ORDER_ID},
    ),
    "checkout_in_progress": (
        "Another request is completing the checkout, or its outcome is not known yet.",
        {"operation": INDETERMINATE},
    ),
    "operation_in_progress": (
        "A refund is in progress for this order. This request was not processed.",
        {"order_id": _ORDER_ID, "violations": ["A refund of the order is indeterminate."]},
    ),
    "invalid_transition": (
        (
            "The order cannot be shipped. The order's status must be confirmed to change"
            " to shipped, but it is cancelled."
        ),
        {
            "order_id": _ORDER_ID,
            "violations": [
                "The order's status must be confirmed to change to shipped, but it is cancelled."
            ],
        },
    ),
    "stock_changed": ("The stock has changed from 1 to 0. Nothing was saved.", {"stock": 0}),
    "out_of_stock": (
        "Only 1 of TEE-M left. Nothing was charged.",
        {"errors": {"line_items.0.quantity": ["Only 1 of TEE-M left."]}},
    ),
    "checkout_not_ready": (
        "The store does not ship to this address. Nothing was charged.",
        {"errors": {"shipping_address": ["The store does not ship to this address."]}},
    ),
    "payment_not_settled": (
        "Braintree allows a partial refund only after settlement. Nothing was refunded.",
        {},
    ),
    "refund_exceeds_captured": (
        "The order cannot be refunded. 40.00 USD exceeds the refundable amount of 30.00 USD.",
        {
            "order_id": _ORDER_ID,
            "violations": ["40.00 USD exceeds the refundable amount of 30.00 USD."],
            "amount_refundable": 3000,
        },
    ),
}
