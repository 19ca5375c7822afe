-- Keep each merchant's events immutable and numbered without gaps.

CREATE FUNCTION merchant_events_stand() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP = 'DELETE' AND OLD.created_at < now() - interval '30 days' THEN
        RETURN OLD;
    END IF;
    IF TG_OP = 'UPDATE' AND is_erasure(OLD.body, NEW.body)
        AND to_jsonb(NEW) - 'body' = to_jsonb(OLD) - 'body'
    THEN
        RETURN NEW;
    END IF;
    RAISE EXCEPTION 'merchant_events_stand: % on %', TG_OP, TG_TABLE_NAME
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'merchant_events_stand';
END $$;

CREATE TRIGGER merchant_events_stand
    BEFORE UPDATE OR DELETE ON orders_merchantevent
    FOR EACH ROW EXECUTE FUNCTION merchant_events_stand();

CREATE TRIGGER merchant_events_are_never_truncated
    BEFORE TRUNCATE ON orders_merchantevent
    FOR EACH STATEMENT EXECUTE FUNCTION merchant_events_stand();

-- Events that are inserted go on where their merchant's stream ends, and count it up.
CREATE FUNCTION merchant_events_have_no_gap() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    streams integer;
    continued integer;
BEGIN
    SELECT count(DISTINCT merchant_id) INTO streams FROM added WHERE sequence IS NOT NULL;
    UPDATE orders_merchanteventstream AS stream SET last_sequence = batch.last
    FROM (
        SELECT merchant_id, min(sequence) AS first, max(sequence) AS last, count(*) AS events
        FROM added WHERE sequence IS NOT NULL GROUP BY merchant_id
    ) AS batch
    WHERE stream.merchant_id = batch.merchant_id
        AND batch.first = stream.last_sequence + 1
        AND batch.events = batch.last - stream.last_sequence;
    GET DIAGNOSTICS continued = ROW_COUNT;
    IF continued <> streams THEN
        RAISE EXCEPTION 'merchant_events_have_no_gap: the next number was left out or taken'
            USING ERRCODE = 'integrity_constraint_violation',
                CONSTRAINT = 'merchant_events_have_no_gap';
    END IF;
    RETURN NULL;
END $$;

CREATE TRIGGER merchant_events_have_no_gap
    AFTER INSERT ON orders_merchantevent REFERENCING NEW TABLE AS added
    FOR EACH STATEMENT EXECUTE FUNCTION merchant_events_have_no_gap();

CREATE FUNCTION only_numbered_events_are_delivered() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF EXISTS (SELECT FROM orders_merchantevent WHERE event_id = OLD.event_id) THEN
        RETURN NEW;
    END IF;
    RETURN NULL;
END $$;

CREATE TRIGGER only_numbered_events_are_delivered
    BEFORE UPDATE ON idempotency_outboxevent FOR EACH ROW
    WHEN (OLD.delivered_at IS NULL AND NEW.delivered_at IS NOT NULL AND OLD.topic LIKE 'sync.%')
    EXECUTE FUNCTION only_numbered_events_are_delivered();
