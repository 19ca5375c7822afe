-- One sequence per merchant. The app role cannot create sequences, so these run as their owner.

CREATE FUNCTION order_sequence(merchant text) RETURNS text LANGUAGE sql STABLE
RETURN 'order_serials_' || left(encode(sha256(convert_to(merchant, 'UTF8')), 'hex'), 32);

CREATE FUNCTION create_order_sequence() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    EXECUTE 'CREATE SEQUENCE IF NOT EXISTS ' || order_sequence(NEW.id) || ' START 1001';
    RETURN NEW;
END $$;
CREATE TRIGGER create_order_sequence AFTER INSERT ON orders_merchant
    FOR EACH ROW EXECUTE FUNCTION create_order_sequence();

CREATE FUNCTION next_order_serial(merchant text) RETURNS bigint
LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    RETURN nextval(to_regclass(order_sequence(merchant)));
END $$;

DO $$ BEGIN EXECUTE format(
    'ALTER FUNCTION create_order_sequence SET search_path = %1$I, pg_temp;'
    ' ALTER FUNCTION next_order_serial SET search_path = %1$I, pg_temp', current_schema()
); END $$;

-- For the orders that an earlier release creates during an upgrade.
CREATE FUNCTION number_order() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.serial := next_order_serial(NEW.merchant_id);
    RETURN NEW;
END $$;
CREATE TRIGGER number_order BEFORE INSERT ON orders_order
    FOR EACH ROW WHEN (NEW.serial IS NULL) EXECUTE FUNCTION number_order();
