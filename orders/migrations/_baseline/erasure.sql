-- Let an erasure change the personal fields of rows that are otherwise immutable.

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
                'content', 'errors', 'violations', 'last4', 'tracking_url'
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

-- Replaces the idempotency app's version, to allow erasures.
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
            AND NOT (NEW.answer_body IS NULL AND OLD.expires_at < now())
            AND NOT (is_erasing() AND is_erasure(
                convert_from(OLD.answer_body, 'UTF8'), convert_from(NEW.answer_body, 'UTF8'))))
    ) THEN
        RAISE EXCEPTION 'stored_answers_stand: key % has its answer', OLD.key
            USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'stored_answers_stand';
    END IF;
    RETURN NEW;
END $$;
