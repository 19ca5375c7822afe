"""Add the functions with which one statement can check a mandate's usage, and stock."""

from __future__ import annotations

from django.db import migrations

# Each query of a volatile function takes a new snapshot. So, unlike the statement that calls them,
# they see what the previous holder of a lock committed. Products are locked in SKU order, and
# before their holds.
FUNCTIONS = """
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
"""


class Migration(migrations.Migration):
    dependencies = [("orders", "0152_erase_tracking_links")]
    operations = [
        migrations.RunSQL(
            [FUNCTIONS], ["DROP FUNCTION mandate_is_within, stock_is_available, deduct_stock"]
        )
    ]
