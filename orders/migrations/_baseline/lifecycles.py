"""Triggers that enforce each table's first statuses, transitions and fixed columns."""

from typing import Any

from django.db import migrations

from orders.migrations._lifecycles import backward, forward

PRICE_CHANGE = """
    (NEW.amount_total, NEW.line_items, NEW.version)
        IS DISTINCT FROM (OLD.amount_total, OLD.line_items, OLD.version)
    AND NOT (OLD.pricing IS NOT NULL AND OLD.status = 'open' AND NEW.status = 'open'
        AND NEW.version = OLD.version + 1)
"""
REQUEST_CHANGE = """
    NEW.handler_request IS DISTINCT FROM OLD.handler_request
    AND NOT (OLD.status <> NEW.status AND NEW.status IN ('succeeded', 'failed', 'cancelled')
        AND NEW.handler_request - 'token' - 'browser' = OLD.handler_request - 'token' - 'browser')
    AND NOT (is_erasing() AND OLD.status IN ('succeeded', 'failed', 'cancelled')
        AND NEW.handler_request - ARRAY['buyer', 'reason', 'return_url', 'token', 'browser']
            = OLD.handler_request - ARRAY['buyer', 'reason', 'return_url', 'token', 'browser']
        AND (NEW.handler_request -> 'token' IS NOT DISTINCT FROM OLD.handler_request -> 'token'
            OR coalesce(NEW.handler_request ->> 'token', '') LIKE '%[erased]%'))
"""
REASON_CHANGE = """
    NEW.reason IS DISTINCT FROM OLD.reason AND NOT (is_erasing() AND OLD.status <> 'waiting')
"""


def _trigger(rule: str, table: str, **lifecycle: Any) -> migrations.RunSQL:
    return migrations.RunSQL([forward(rule, table, **lifecycle)], backward(rule, table))


TRIGGERS = [
    _trigger(
        "checkouts_move_forward_only",
        "orders_checkoutsession",
        first=["open"],
        edges=[
            ("open", "completing"),
            ("open", "canceled"),
            ("open", "expired"),
            ("completing", "completed"),
            ("completing", "open"),
            ("completed", "open"),
        ],
        fixed=["merchant_id", "currency", "capture"],
        also_forbidden=PRICE_CHANGE,
    ),
    _trigger(
        "orders_move_forward_only",
        "orders_order",
        first=["created", "confirmed"],
        edges=[
            ("created", "confirmed"),
            ("created", "cancelled"),
            ("created", "refunded"),
            ("confirmed", "shipped"),
            ("confirmed", "refunded"),
        ],
        fixed=[
            "merchant_id",
            "checkout_id",
            "idempotency_key",
            "generation",
            "currency",
            "amount_total",
        ],
    ),
    _trigger(
        "operations_move_forward_only",
        "orders_operation",
        first=["accepted", "submitting"],
        edges=[
            ("accepted", "submitting"),
            ("accepted", "cancelled"),
            ("submitting", "succeeded"),
            ("submitting", "failed"),
            ("submitting", "indeterminate"),
            ("indeterminate", "succeeded"),
            ("indeterminate", "failed"),
        ],
        fixed=[
            "merchant_id",
            "checkout_id",
            "type",
            "handler",
            "handler_key",
            "amount",
            "currency",
            "idempotency_key",
            "record_id",
            "generation",
            "card_id",
            "beneficiary_id",
            "payout_id",
            "mandate_id",
        ],
        also_forbidden=REQUEST_CHANGE,
    ),
    _trigger(
        "refund_requests_move_forward_only",
        "orders_refundrequest",
        first=["waiting"],
        edges=[("waiting", "approved"), ("waiting", "refused")],
        fixed=[
            "merchant_id",
            "order_id",
            "amount",
            "currency",
            "amount_refunded_seen",
            "idempotency_key",
            "asked_by",
            "asked_at",
        ],
        also_forbidden=REASON_CHANGE,
    ),
    _trigger(
        "order_requests_move_forward_only",
        "orders_orderrequest",
        first=["pending"],
        edges=[("pending", "accepted"), ("pending", "declined")],
        fixed=["merchant_id", "order_id", "type", "line_items", "requested_by", "created_at"],
    ),
    _trigger(
        "mandates_keep_their_terms",
        "orders_mandate",
        first=["active"],
        edges=[
            ("active", "suspended"),
            ("suspended", "active"),
            ("active", "revoked"),
            ("suspended", "revoked"),
        ],
        fixed=[
            "merchant_id",
            "agent",
            "currency",
            "skus",
            "handlers",
            "beneficiaries",
            "refunds_restore",
            "not_before",
            "expires_at",
            "time_zone",
        ],
    ),
    _trigger(
        "confirmations_are_used_once",
        "orders_confirmationintent",
        first=["pending"],
        edges=[
            ("pending", "approved"),
            ("pending", "rejected"),
            ("approved", "rejected"),
            ("approved", "used"),
        ],
        fixed=["merchant_id", "actor", "action", "subject", "body", "fingerprint"],
    ),
    _trigger(
        "payouts_move_forward_only",
        "orders_payout",
        first=["pending"],
        edges=[
            ("pending", "paid"),
            ("pending", "failed"),
            ("pending", "cancelled"),
            ("pending", "indeterminate"),
            ("indeterminate", "pending"),
            ("indeterminate", "paid"),
            ("indeterminate", "failed"),
            ("failed", "pending"),
            ("cancelled", "pending"),
        ],
        fixed=["merchant_id", "mandate_id", "beneficiary_id", "amount", "currency", "reference"],
    ),
]
