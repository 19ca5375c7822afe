"""The columns of every CSV export.

Add a new column at the end, and never move or remove one: scripts read these files by position.
"""

from __future__ import annotations

# Each column's name, and the attribute of the row that it shows. A time is written for
# spreadsheets in a column whose name ends in `_local`, and as ISO 8601 elsewhere.
ORDER_COLUMNS = {
    "order_id": "id",
    "merchant_id": "merchant_id",
    "created_at": "created_at",
    "state": "state.word",
    "status": "status",
    "payment_status": "payment_status",
    "currency": "currency",
    "amount_subtotal": "checkout.amount_subtotal",
    "amount_shipping": "checkout.shipping_amount",
    "amount_tax": "checkout.tax_amount",
    "amount_discount": "checkout.discount_amount",
    "amount_total": "amount_total",
    "amount_captured": "amount_captured",
    "amount_refunded": "amount_refunded",
    "amount_refund_pending": "amount_refund_pending",
    "amount_disputed": "amount_disputed",
    "buyer_email": "buyer.email",
    "buyer_name": "buyer.name",
    "checkout_session_id": "checkout_id",
    "idempotency_key": "idempotency_key",
    "merchant_order_id": "merchant_order_id",
    "payment_handler": "payment_handler",
    "payment_reference": "payment_reference",
    "carrier": "carrier",
    "tracking_number": "tracking_number",
    "fraud_warning": "fraud_warning",
    "shipping_name": "shipping_address.name",
    "shipping_line1": "shipping_address.line1",
    "shipping_line2": "shipping_address.line2",
    "shipping_city": "shipping_address.city",
    "shipping_state": "shipping_address.state",
    "shipping_postal_code": "shipping_address.postal_code",
    "shipping_country": "shipping_address.country",
    "shipping_phone": "shipping_address.phone",
    "items": "items",
    "item_skus": "item_skus",
    "item_quantity": "item_quantity",
    "created_at_local": "created_at",
    "amount_refunded_offline": "amount_refunded_offline",
    "livemode": "livemode",
}
OPERATION_COLUMNS = {
    "operation_id": "id",
    "merchant_id": "merchant_id",
    "created_at": "created_at",
    "type": "type",
    "status": "status",
    "currency": "currency",
    "amount": "amount",
    "order_id": "order_id",
    "checkout_session_id": "checkout_id",
    "idempotency_key": "idempotency_key",
    "handler": "handler",
    "reference": "reference",
    "retry_count": "retry_count",
    "actor": "actor",
    "request_id": "request_id",
    "error_code": "error_code",
    "error_message": "error_message",
    "submitted_at": "submitted_at",
    "settled_at": "settled_at",
    "waiting_for": "waiting_for",
    "pending_reason": "pending_reason",
    "decline_code": "decline_code",
    "mandate_id": "mandate_id",
    "card_id": "card_id",
    "beneficiary_id": "beneficiary_id",
    "payout_id": "payout_id",
    "source": "source",
    "reversed_at": "reversed_at",
    "trace_reference": "trace_reference",
    "mismatch_amount": "mismatch_amount",
    "mismatch_currency": "mismatch_currency",
    "mismatch_refunded": "mismatch_refunded",
    "created_at_local": "created_at",
    "livemode": "livemode",
}
MUTATION_COLUMNS = {
    "mutation_id": "mutation_id",
    "merchant_id": "merchant_id",
    "attempted_at": "attempted_at",
    "completed_at": "completed_at",
    "mutation_type": "mutation_type",
    "local_status": "local_status",
    "from_status": "from_status",
    "to_status": "to_status",
    "actor": "actor",
    "order_id": "order_id",
    "operation_id": "operation_id",
    "checkout_session_id": "checkout_session_id",
    "idempotency_key": "idempotency_key",
    "request_id": "request_id",
    "error_message": "error_message",
    "attempted_at_local": "attempted_at",
}
# The cells are built in `money_movements.py`, in this order.
MOVEMENT_COLUMNS = (
    "date", "type", "gross", "fee", "net", "currency", "sales_tax", "fee_tax", "payout",
    "merchant_order_id", "order_id", "merchant_id", "payment", "provider_type", "provider_id",
    "provider", "date_local", "livemode",
)  # fmt: skip
# `GET /orders/export` and `POST /admin/export/orders/` keep the columns of version 0.1.0.
SHORT_ORDER_COLUMNS = {
    name: ORDER_COLUMNS[name]
    for name in (
        "order_id", "merchant_id", "created_at", "status", "payment_status", "currency",
        "amount_total", "amount_captured", "amount_refunded", "buyer_email", "buyer_name",
        "checkout_session_id", "idempotency_key", "merchant_order_id", "payment_handler",
        "payment_reference", "carrier", "tracking_number",
    )
}  # fmt: skip
