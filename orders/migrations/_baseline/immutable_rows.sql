-- Reject changes to recorded facts.

CREATE FUNCTION operations_keep_their_names() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'operations_keep_their_names: the provider knows it by them' USING
        ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'operations_keep_their_names';
END $$;

CREATE TRIGGER operations_keep_their_names BEFORE UPDATE ON orders_operation FOR EACH ROW
    WHEN ((NEW.root_id, NEW.planned_order_id) IS DISTINCT FROM (OLD.root_id, OLD.planned_order_id)
          AND NOT (OLD.status = 'indeterminate' AND starts_with(OLD.error_code, 'key_taken')))
    EXECUTE FUNCTION operations_keep_their_names();

CREATE FUNCTION ended_findings_stand() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF is_erasing() AND to_jsonb(NEW) - 'detail' - 'closed_because'
        = to_jsonb(OLD) - 'detail' - 'closed_because'
    THEN
        RETURN NEW;
    END IF;
    RAISE EXCEPTION 'ended_findings_stand: finding % ended %', OLD.id, OLD.ended_at
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'ended_findings_stand';
END $$;

CREATE TRIGGER ended_findings_stand BEFORE UPDATE ON orders_finding
    FOR EACH ROW WHEN (OLD.ended_at IS NOT NULL) EXECUTE FUNCTION ended_findings_stand();

CREATE FUNCTION balance_transactions_stand() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP = 'UPDATE' THEN
        -- Its payout is known days later.
        IF (OLD.payout = '' OR OLD.kind = 'payout' AND OLD.payout = OLD.source)
            AND to_jsonb(NEW) - 'payout' = to_jsonb(OLD) - 'payout' OR OLD.livemode IS NULL AND to_jsonb(NEW) - 'livemode' = to_jsonb(OLD) - 'livemode' THEN
            RETURN NEW;
        END IF;
    END IF;
    RAISE EXCEPTION 'balance_transactions_stand: % on %', TG_OP, TG_TABLE_NAME
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'balance_transactions_stand';
END $$;

CREATE TRIGGER balance_transactions_stand
    BEFORE UPDATE OR DELETE ON orders_balancetransaction
    FOR EACH ROW EXECUTE FUNCTION balance_transactions_stand();

CREATE FUNCTION mails_are_sent_once() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'mails_are_sent_once: % ended as %', OLD.id, OLD.status
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'mails_are_sent_once';
END $$;

CREATE TRIGGER mails_are_sent_once BEFORE UPDATE ON orders_mail FOR EACH ROW
    WHEN (OLD.ended_at IS NOT NULL AND NEW.status IN ('queued', 'sending'))
    EXECUTE FUNCTION mails_are_sent_once();

CREATE FUNCTION beneficiaries_keep_their_destination() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP = 'DELETE'
       OR (NEW.merchant_id, NEW.handler) IS DISTINCT FROM (OLD.merchant_id, OLD.handler)
       OR OLD.destination NOT IN ('', NEW.destination) THEN
        RAISE EXCEPTION 'beneficiaries_keep_their_destination: create another beneficiary instead' USING
            ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'beneficiaries_keep_their_destination';
    END IF;
    RETURN NEW;
END $$;

CREATE TRIGGER beneficiaries_keep_their_destination BEFORE UPDATE OR DELETE ON orders_beneficiary
    FOR EACH ROW EXECUTE FUNCTION beneficiaries_keep_their_destination();
