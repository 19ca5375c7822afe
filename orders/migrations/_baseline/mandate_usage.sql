-- Sum reservations by day, and check the sums against a mandate's limits.

CREATE FUNCTION reservations_are_summed() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    -- OLD is null for an insert.
    INSERT INTO orders_mandateday AS total (mandate_id, day, held, spent, purchases)
    VALUES (
        NEW.mandate_id, NEW.day,
        NEW.held - coalesce(OLD.held, 0),
        NEW.spent + NEW.late - coalesce(OLD.spent + OLD.late, 0),
        (NEW.is_purchase AND NEW.held + NEW.spent + NEW.late > 0)::int
            - coalesce((OLD.is_purchase AND OLD.held + OLD.spent + OLD.late > 0)::int, 0)
    )
    ON CONFLICT (mandate_id, day) DO UPDATE SET
        held = total.held + excluded.held,
        spent = total.spent + excluded.spent,
        purchases = total.purchases + excluded.purchases;
    RETURN NULL;
END $$;

CREATE CONSTRAINT TRIGGER reservations_are_summed AFTER INSERT OR UPDATE ON orders_reservation
    DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION reservations_are_summed();

CREATE FUNCTION reservations_say_when_spent() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.spent_at = statement_timestamp();
    RETURN NEW;
END $$;

CREATE TRIGGER reservations_say_when_spent BEFORE UPDATE ON orders_reservation FOR EACH ROW
    WHEN (NEW.spent + NEW.late > OLD.spent + OLD.late)
    EXECUTE FUNCTION reservations_say_when_spent();

CREATE FUNCTION reservations_keep_their_mandate_and_day() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'reservations_keep_their_mandate_and_day: the daily sums depend on them' USING
        ERRCODE = 'integrity_constraint_violation',
        CONSTRAINT = 'reservations_keep_their_mandate_and_day';
END $$;

CREATE TRIGGER reservations_keep_their_mandate_and_day
    BEFORE UPDATE OF operation_id, mandate_id, day OR DELETE ON orders_reservation
    FOR EACH ROW EXECUTE FUNCTION reservations_keep_their_mandate_and_day();

CREATE FUNCTION mandate_is_within(mandate text, since date[], amounts bigint[], count bigint)
RETURNS boolean LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    FOR i IN 1 .. cardinality(since) LOOP
        IF amounts[i] < (
            SELECT coalesce(sum(held + spent), 0) FROM orders_mandateday
            WHERE mandate_id = mandate AND day >= since[i]
        ) THEN
            RETURN false;
        END IF;
    END LOOP;
    IF count IS NULL THEN
        RETURN true;
    END IF;
    RETURN count >= (
        SELECT coalesce(sum(purchases), 0) FROM orders_mandateday WHERE mandate_id = mandate
    );
END $$;
