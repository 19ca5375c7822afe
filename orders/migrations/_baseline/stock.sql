-- Check and deduct stock. These functions are volatile, so each query sees what the previous
-- holder of a lock committed.

CREATE FUNCTION stock_is_available(merchant text, skus text[], quantities bigint[])
RETURNS boolean LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    in_stock bigint;
BEGIN
    FOR i IN 1 .. cardinality(skus) LOOP
        SELECT stock INTO in_stock FROM orders_product
        WHERE merchant_id = merchant AND sku = skus[i] FOR NO KEY UPDATE;
        IF in_stock IS NULL OR in_stock - quantities[i] < (
            SELECT coalesce(sum(quantity), 0) FROM orders_stockhold
            WHERE merchant_id = merchant AND sku = skus[i] AND taken_at IS NULL AND store_id IS NULL
        ) THEN
            RETURN false;
        END IF;
    END LOOP;
    RETURN true;
END $$;

CREATE FUNCTION deduct_stock(
    merchant text, checkout text, skus text[], quantities bigint[], codes text[],
    is_captured boolean, is_test boolean
) RETURNS boolean LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    remaining bigint;
    was_enough boolean := true;
    deducted int[] := '{}';
    item int;
BEGIN
    FOR i IN 1 .. cardinality(skus) LOOP
        UPDATE orders_product
        SET stock = stock - quantities[i], test_sold = test_sold + quantities[i] * is_test::int
        WHERE merchant_id = merchant AND sku = skus[i] AND stock IS NOT NULL
        RETURNING stock INTO remaining;
        CONTINUE WHEN NOT FOUND;
        was_enough := was_enough AND remaining >= 0;
        deducted := deducted || i;
    END LOOP;
    DELETE FROM orders_stockhold WHERE checkout_id = checkout;
    IF NOT is_captured THEN  -- for a void to restock
        FOREACH item IN ARRAY deducted LOOP
            INSERT INTO orders_stockhold (checkout_id, merchant_id, sku, quantity, taken_at)
            VALUES (checkout, merchant, skus[item], quantities[item], statement_timestamp());
        END LOOP;
    END IF;
    FOR i IN 1 .. cardinality(codes) LOOP
        INSERT INTO orders_stockhold (checkout_id, merchant_id, sku, quantity)
        VALUES (checkout, merchant, codes[i], 1);
    END LOOP;
    RETURN was_enough;
END $$;
