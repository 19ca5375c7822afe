"""Make `bound_to` immutable: changing it would let a key be reused for the same subject.

Only the trigger's function is replaced, which locks no table.
"""

from __future__ import annotations

from django.db import migrations

FUNCTION = """
CREATE OR REPLACE FUNCTION stored_answers_stand() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF (NEW.merchant, NEW.key, NEW.generation, NEW.fingerprint, NEW.actor, NEW.first_seen_at
        {and_new})
       IS DISTINCT FROM
       (OLD.merchant, OLD.key, OLD.generation, OLD.fingerprint, OLD.actor, OLD.first_seen_at
        {and_old})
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
            AND NOT (NEW.answer_body IS NULL AND OLD.expires_at < now()))
    ) THEN
        RAISE EXCEPTION 'stored_answers_stand: key % has its answer', OLD.key
            USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'stored_answers_stand';
    END IF;
    RETURN NEW;
END $$;
"""
FORWARD = FUNCTION.format(
    and_new=", NEW.subject, NEW.bound_to", and_old=", OLD.subject, OLD.bound_to"
)
BACKWARD = FUNCTION.format(and_new="", and_old="")


class Migration(migrations.Migration):
    """One function."""

    dependencies = [("idempotency", "0006_one_record_per_key_and_subject")]
    operations = [migrations.RunSQL(FORWARD, BACKWARD)]
