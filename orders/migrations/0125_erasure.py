"""Let an erasure change the personal fields of rows that are otherwise immutable.

Only trigger functions are replaced, so no table is locked. Each exception needs the setting
`sarvex.erasing`, and still compares every field that is not personal.
"""

from __future__ import annotations

from typing import Any

from django.db import migrations

from orders.migrations._lifecycles import forward

FUNCTIONS = r"""
CREATE FUNCTION is_erasing() RETURNS boolean LANGUAGE sql STABLE
RETURN coalesce(current_setting('sarvex.erasing', true), '') = 'on';

CREATE FUNCTION without_personal_data(document jsonb) RETURNS jsonb LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    RETURN CASE jsonb_typeof(document)
        WHEN 'object' THEN (
            SELECT coalesce(jsonb_object_agg(key, without_personal_data(value)), '{}')
            FROM jsonb_each(document - ARRAY[
                'buyer', 'shipping_address', 'fulfillment_details', 'destination', 'destinations',
                'provider_customers', 'metadata', 'return_url', 'reason', 'message', 'detail',
                'content', 'errors', 'violations'
            ])
        )
        WHEN 'array' THEN (
            SELECT coalesce(jsonb_agg(without_personal_data(value) ORDER BY ordinality), '[]')
            FROM jsonb_array_elements(document) WITH ORDINALITY
        )
        ELSE document
    END;
END $$;

-- Whether an erasure changes only personal fields of a JSON text. jsonb cannot hold U+0000.
CREATE FUNCTION is_erasure(before text, after text) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
    IF NOT is_erasing() OR before IS NULL OR after IS NULL THEN
        RETURN false;
    END IF;
    RETURN without_personal_data(replace(before, '\u0000', '\u0001')::jsonb)
        = without_personal_data(replace(after, '\u0000', '\u0001')::jsonb);
END $$;
"""
DROP_FUNCTIONS = "DROP FUNCTION is_erasure, without_personal_data, is_erasing"

RESPONSES = """
CREATE OR REPLACE FUNCTION stored_answers_stand() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF (NEW.merchant, NEW.key, NEW.generation, NEW.fingerprint, NEW.actor, NEW.first_seen_at,
        NEW.subject, NEW.bound_to)
       IS DISTINCT FROM
       (OLD.merchant, OLD.key, OLD.generation, OLD.fingerprint, OLD.actor, OLD.first_seen_at,
        OLD.subject, OLD.bound_to)
    THEN
        RAISE EXCEPTION 'stored_answers_stand: a key keeps its meaning'
            USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'stored_answers_stand';
    END IF;
    IF OLD.state = 'answered' AND (
        (NEW.state, NEW.answer_status, NEW.answered_at, NEW.expires_at, NEW.result_id)
        IS DISTINCT FROM
        (OLD.state, OLD.answer_status, OLD.answered_at, OLD.expires_at, OLD.result_id)
        OR NEW.answer_headers IS DISTINCT FROM OLD.answer_headers
        OR (NEW.answer_body IS DISTINCT FROM OLD.answer_body
            AND NOT (NEW.answer_body IS NULL AND OLD.expires_at < now()){exception})
    ) THEN
        RAISE EXCEPTION 'stored_answers_stand: key % has its answer', OLD.key
            USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'stored_answers_stand';
    END IF;
    RETURN NEW;
END $$;
"""
ERASED_RESPONSE = """
            AND NOT (is_erasing() AND is_erasure(
                convert_from(OLD.answer_body, 'UTF8'), convert_from(NEW.answer_body, 'UTF8')))"""

EVENTS = """
CREATE OR REPLACE FUNCTION merchant_events_stand() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP = 'DELETE' AND OLD.created_at < now() - interval '30 days' THEN
        RETURN OLD;
    END IF;{exception}
    RAISE EXCEPTION 'merchant_events_stand: % on %', TG_OP, TG_TABLE_NAME
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'merchant_events_stand';
END $$;
"""
ERASED_EVENT = """
    IF TG_OP = 'UPDATE' AND is_erasure(OLD.body, NEW.body)
        AND to_jsonb(NEW) - 'body' = to_jsonb(OLD) - 'body'
    THEN
        RETURN NEW;
    END IF;"""

FINDINGS = """
CREATE OR REPLACE FUNCTION ended_findings_stand() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN{exception}
    RAISE EXCEPTION 'ended_findings_stand: finding % ended %', OLD.id, OLD.ended_at
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'ended_findings_stand';
END $$;
"""
ERASED_FINDING = """
    IF is_erasing() AND to_jsonb(NEW) - 'detail' - 'closed_because'
        = to_jsonb(OLD) - 'detail' - 'closed_because'
    THEN
        RETURN NEW;
    END IF;"""

OPERATIONS = (
    "operations_move_forward_only",
    "orders_operation",
    ["accepted", "submitting"],
    [
        ("accepted", "submitting"),
        ("accepted", "cancelled"),
        ("submitting", "succeeded"),
        ("submitting", "failed"),
        ("submitting", "indeterminate"),
        ("indeterminate", "succeeded"),
        ("indeterminate", "failed"),
    ],
)
OPERATION_FIELDS = [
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
]
REQUEST_CHANGE = """
    NEW.handler_request IS DISTINCT FROM OLD.handler_request
    AND NOT (is_erasing() AND OLD.status IN ('succeeded', 'failed', 'cancelled')
        AND NEW.handler_request - 'buyer' - 'reason' - 'return_url'
            = OLD.handler_request - 'buyer' - 'reason' - 'return_url')
"""

REFUND_REQUESTS = (
    "refund_requests_move_forward_only",
    "orders_refundrequest",
    ["waiting"],
    [("waiting", "approved"), ("waiting", "refused")],
)
REFUND_REQUEST_FIELDS = [
    "merchant_id",
    "order_id",
    "amount",
    "currency",
    "amount_refunded_seen",
    "idempotency_key",
    "asked_by",
    "asked_at",
]
REASON_CHANGE = """
    NEW.reason IS DISTINCT FROM OLD.reason AND NOT (is_erasing() AND OLD.status <> 'waiting')
"""


def _function(*lifecycle: Any, also_forbidden: str = "") -> str:
    """Return a lifecycle's function without its trigger, which exists and would lock the table."""
    sql = forward(*lifecycle, also_forbidden=also_forbidden)
    return sql.partition("CREATE OR REPLACE TRIGGER")[0]


class Migration(migrations.Migration):
    dependencies = [
        ("orders", "0124_index_in_batches"),
        ("idempotency", "0011_index_sent_keys"),
    ]
    operations = [
        migrations.RunSQL(FUNCTIONS, DROP_FUNCTIONS),
        *(
            migrations.RunSQL(function.format(exception=exception), function.format(exception=""))
            for function, exception in (
                (RESPONSES, ERASED_RESPONSE),
                (EVENTS, ERASED_EVENT),
                (FINDINGS, ERASED_FINDING),
            )
        ),
        migrations.RunSQL(
            _function(*OPERATIONS, OPERATION_FIELDS, also_forbidden=REQUEST_CHANGE),
            _function(*OPERATIONS, [*OPERATION_FIELDS, "handler_request"]),
        ),
        migrations.RunSQL(
            _function(*REFUND_REQUESTS, REFUND_REQUEST_FIELDS, also_forbidden=REASON_CHANGE),
            _function(*REFUND_REQUESTS, [*REFUND_REQUEST_FIELDS, "reason"]),
        ),
    ]
