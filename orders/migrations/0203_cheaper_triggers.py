"""Enforce the same rules with less work in the triggers that every purchase fires.

PL/pgSQL prepares a whole condition again in each transaction that reaches it. Rare cases therefore
get an IF of their own, and text columns are compared as one array, in which NULL equals NULL.
"""

from importlib import import_module

from django.db import migrations

from audit.migrations._operations import read_sql
from orders.migrations._baseline.lifecycles import TRIGGERS

guest_carts = import_module("orders.migrations.0177_deletable_guest_carts")


def function(rule: str, body: str) -> str:
    """Return a trigger function that raises `problem` unless its body returns."""
    return f"""
CREATE OR REPLACE FUNCTION {rule}() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    problem text;
BEGIN{body}
    RAISE EXCEPTION '{rule}: %', problem
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = '{rule}';
END $$;
"""


def function_in(script: str) -> str:
    """Return the function that an earlier script replaces, without its trigger."""
    start = script.index("CREATE OR REPLACE FUNCTION")
    return script[start:].partition("CREATE OR REPLACE TRIGGER")[0]


CHECKOUTS = """
    IF TG_OP = 'UPDATE' THEN
        IF NEW.status <> OLD.status AND OLD.status || '>' || NEW.status NOT IN (
            'open>completing', 'open>canceled', 'open>expired', 'completing>completed',
            'completing>open', 'completed>open'
        ) THEN
            problem := OLD.status || ' to ' || NEW.status;
        ELSIF ARRAY[NEW.merchant_id, NEW.currency, NEW.capture]
            <> ARRAY[OLD.merchant_id, OLD.currency, OLD.capture]
        THEN
            problem := 'what was agreed does not change';
        ELSIF (NEW.amount_total, NEW.line_items, NEW.version)
            = (OLD.amount_total, OLD.line_items, OLD.version)
        THEN
            RETURN NEW;
        ELSIF OLD.pricing IS NOT NULL AND OLD.status = 'open' AND NEW.status = 'open'
            AND NEW.version = OLD.version + 1
        THEN
            RETURN NEW;
        ELSE
            problem := 'what was agreed does not change';
        END IF;
    ELSIF TG_OP = 'INSERT' THEN
        IF NEW.status = 'open' THEN
            RETURN NEW;
        END IF;
        problem := 'a row may not begin in this status';
    ELSIF OLD.status IN ('open', 'canceled', 'expired')
        AND right(OLD.pricing ->> 'agent', 7) = '@guests'
    THEN
        RETURN OLD;
    ELSE
        problem := 'orders_checkoutsession keeps its rows';
    END IF;"""

OPERATIONS = """
    IF TG_OP = 'UPDATE' THEN
        IF NEW.status <> OLD.status AND OLD.status || '>' || NEW.status NOT IN (
            'accepted>submitting', 'accepted>cancelled', 'submitting>succeeded',
            'submitting>failed', 'submitting>indeterminate', 'indeterminate>succeeded',
            'indeterminate>failed'
        ) THEN
            problem := OLD.status || ' to ' || NEW.status;
        ELSIF ARRAY[
            NEW.merchant_id, NEW.checkout_id, NEW.type, NEW.handler, NEW.handler_key, NEW.currency,
            NEW.idempotency_key, NEW.card_id, NEW.beneficiary_id, NEW.payout_id, NEW.mandate_id
        ] <> ARRAY[
            OLD.merchant_id, OLD.checkout_id, OLD.type, OLD.handler, OLD.handler_key, OLD.currency,
            OLD.idempotency_key, OLD.card_id, OLD.beneficiary_id, OLD.payout_id, OLD.mandate_id
        ] OR (NEW.amount, NEW.record_id, NEW.generation)
            IS DISTINCT FROM (OLD.amount, OLD.record_id, OLD.generation)
        THEN
            problem := 'what was agreed does not change';
        ELSIF NEW.handler_request = OLD.handler_request THEN
            RETURN NEW;
        ELSIF OLD.status <> NEW.status AND NEW.status IN ('succeeded', 'failed', 'cancelled')
            AND NEW.handler_request - ARRAY['token', 'browser']
                = OLD.handler_request - ARRAY['token', 'browser']
        THEN
            RETURN NEW;
        ELSIF is_erasing() AND OLD.status IN ('succeeded', 'failed', 'cancelled')
            AND NEW.handler_request - ARRAY['buyer', 'reason', 'return_url', 'token', 'browser']
                = OLD.handler_request - ARRAY['buyer', 'reason', 'return_url', 'token', 'browser']
            AND (NEW.handler_request -> 'token' IS NOT DISTINCT FROM OLD.handler_request -> 'token'
                OR coalesce(NEW.handler_request ->> 'token', '') LIKE '%[erased]%')
        THEN
            RETURN NEW;
        ELSE
            problem := 'what was agreed does not change';
        END IF;
    ELSIF TG_OP = 'INSERT' AND NEW.status IN ('accepted', 'submitting') THEN
        RETURN NEW;
    ELSIF TG_OP = 'INSERT' THEN
        problem := 'a row may not begin in this status';
    ELSE
        problem := 'orders_operation keeps its rows';
    END IF;"""

RECORDS = """
    IF ARRAY[NEW.merchant, NEW.key, NEW.fingerprint, NEW.actor, NEW.subject, NEW.bound_to]
        <> ARRAY[OLD.merchant, OLD.key, OLD.fingerprint, OLD.actor, OLD.subject, OLD.bound_to]
        OR (NEW.generation, NEW.first_seen_at) IS DISTINCT FROM (OLD.generation, OLD.first_seen_at)
    THEN
        problem := 'a key keeps its meaning';
    ELSIF OLD.state <> 'answered' THEN
        RETURN NEW;
    ELSIF (NEW.state, NEW.answer_status, NEW.answered_at, NEW.expires_at, NEW.result_id)
        IS DISTINCT FROM
        (OLD.state, OLD.answer_status, OLD.answered_at, OLD.expires_at, OLD.result_id)
        OR NEW.answer_headers IS DISTINCT FROM OLD.answer_headers
        OR (NEW.answer_body IS DISTINCT FROM OLD.answer_body
            AND NOT (NEW.answer_body IS NULL AND OLD.expires_at < now())
            AND NOT (is_erasing() AND is_erasure(
                convert_from(OLD.answer_body, 'UTF8'), convert_from(NEW.answer_body, 'UTF8'))))
    THEN
        problem := 'key ' || OLD.key || ' has its answer';
    ELSE
        RETURN NEW;
    END IF;"""

# PostgreSQL parses the WHEN clause only for a statement that sets one of the listed columns.
NAMES = """
CREATE OR REPLACE TRIGGER operations_keep_their_names BEFORE {} ON orders_operation FOR EACH ROW
    WHEN ((NEW.root_id, NEW.planned_order_id) IS DISTINCT FROM (OLD.root_id, OLD.planned_order_id)
          AND NOT (OLD.status = 'indeterminate' AND starts_with(OLD.error_code, 'key_taken')))
    EXECUTE FUNCTION operations_keep_their_names();
"""


class Migration(migrations.Migration):
    dependencies = [("orders", "0202_shorter_checks")]
    operations = [
        migrations.RunSQL(
            [
                function("checkouts_move_forward_only", CHECKOUTS),
                function("operations_move_forward_only", OPERATIONS),
                function("stored_answers_stand", RECORDS),
                NAMES.format("UPDATE OF root_id, planned_order_id"),
            ],
            [
                function_in(guest_carts.Migration.operations[0].sql[0]),
                function_in(str(TRIGGERS[2].sql[0])),
                function_in(read_sql("orders", "erasure.sql")),
                NAMES.format("UPDATE"),
            ],
        )
    ]
