"""Add the functions that find a buyer's duplicate purchases, and the setting for API keys."""
# ruff: noqa: S608

from __future__ import annotations

from django.db import migrations, models

# Only a merchant's own prices can split an item over several lines.
HAS_ITEMS = """CASE WHEN jsonb_array_length(line_items) <= jsonb_array_length(items)
    THEN line_items @> items ELSE (
        SELECT jsonb_agg(item) @> items AND count(*) = jsonb_array_length(items) FROM (
            SELECT jsonb_build_object(
                'sku', min(line ->> 'sku'), 'name', min(line ->> 'name'),
                'quantity', sum((line ->> 'quantity')::bigint)
            ) AS item FROM jsonb_array_elements(line_items) AS line
            GROUP BY coalesce(nullif(line ->> 'sku', ''), line ->> 'name')
        ) AS merged
    ) END"""
ORDERS = f"""SELECT checkout_id, order_id, actor, serial, shipping_address FROM orders_order
    WHERE created_at > since AND status || '' NOT IN ('cancelled', 'refunded')
    AND (amount_captured = 0 OR amount_refunded + amount_refunded_offline < amount_captured)
    AND (counts_tests OR livemode IS NOT false) AND {HAS_ITEMS}"""
CHARGES = """SELECT checkout_id, merchant_id, actor, planned_serial, handler_request, livemode
    FROM orders_operation WHERE type || '' = 'charge'"""
AGENTS_EMAIL = """lower(CASE
    WHEN NOT coalesce(handler_request ? 'browser', false)
        THEN coalesce(handler_request -> 'buyer' ->> 'email', cart.buyer ->> 'email')
    WHEN cart.pricing ->> 'typed_email' IS NULL THEN cart.buyer ->> 'email' END)"""
CART = "LATERAL (SELECT * FROM orders_checkoutsession WHERE id = checkout_id OFFSET 0) AS cart"
PARAMETERS = """merchant text, checkout text, account text, agent text, agents_email text,
    items jsonb, since timestamptz, takes_lock boolean"""

# One query reads the orders and the charges without one, so a charge that settles meanwhile is in
# one of them. It takes its snapshot after the locks. `OFFSET 0` and `|| ''` keep each subquery on
# its own index. Serials are drawn when a payment begins, so a late settlement keeps its rank.
FUNCTIONS = f"""
CREATE FUNCTION equal_charges({PARAMETERS}) RETURNS jsonb LANGUAGE plpgsql VOLATILE
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_bitmapscan = off
SET jit = off AS $$
DECLARE
    assistants text[];
    counts_tests boolean;
BEGIN
    agents_email := lower(agents_email);
    IF takes_lock THEN  -- a null name locks nothing
        PERFORM pg_advisory_xact_lock(hashtextextended('purchases:' || account, 0)),
            pg_advisory_xact_lock(hashtextextended(merchant || agent || agents_email, 0));
    END IF;
    SELECT NOT is_live, ARRAY(
        SELECT 'agent:' || id || '@buyers' FROM orders_connection WHERE buyer_id = account
    ) INTO counts_tests, assistants FROM orders_merchant WHERE id = merchant;
    RETURN (
        SELECT jsonb_agg(charge ORDER BY serial DESC NULLS LAST) FROM (
            SELECT serial, jsonb_build_array(
                checkout_id, order_id, actor, paid.shipping_address, cart.shipping_address
            ) AS charge FROM (
                SELECT DISTINCT ON (shipping_address) * FROM (
                    SELECT own.* FROM unnest(assistants) AS assistant, LATERAL (
                        {ORDERS} AND actor = assistant AND actor LIKE '%@buyers' OFFSET 0
                    ) AS own
                    UNION ALL
                    SELECT own.* FROM orders_operation AS payment, LATERAL (
                        {ORDERS} AND order_id = payment.order_id OFFSET 0
                    ) AS own WHERE payment.handler_request ->> 'account' = account
                    UNION ALL
                    SELECT own.* FROM (
                        {ORDERS} AND merchant_id = merchant AND actor = agent
                        AND lower(buyer ->> 'email') = agents_email OFFSET 0
                    ) AS own LEFT JOIN LATERAL (
                        SELECT handler_request FROM orders_operation
                        WHERE order_id = own.order_id AND type || '' = 'charge' OFFSET 0
                    ) AS payment ON true, {CART}
                    WHERE agents_email IS NOT NULL AND {AGENTS_EMAIL} = agents_email
                ) AS orders WHERE checkout_id <> checkout ORDER BY shipping_address, serial DESC
            ) AS paid, {CART}
            UNION ALL
            SELECT planned_serial, jsonb_build_array(
                checkout_id, '', actor, cart.shipping_address, cart.shipping_address
            ) FROM (
                {CHARGES} AND status = 'indeterminate'
                UNION ALL {CHARGES} AND status IN ('accepted', 'submitting')
                UNION ALL {CHARGES} AND contradicted_by <> '' AND contradiction_ended_at IS NULL
                UNION ALL
                SELECT checkout_session_id, merchant_id, (
                    SELECT pricing ->> 'agent' FROM orders_checkoutsession
                    WHERE id = checkout_session_id
                ), NULL, NULL, NULL FROM orders_orphancharge
                WHERE merchant_id = merchant AND operation_id IS NULL AND released_at IS NULL
                OFFSET 0
            ) AS unfinished, {CART}
            WHERE unfinished.merchant_id = merchant AND checkout_id <> checkout
            AND cart.status IN ('open', 'completing') AND (counts_tests OR livemode IS NOT false)
            AND (
                actor = ANY (assistants) OR handler_request ->> 'account' = account
                OR actor = agent AND {AGENTS_EMAIL} = agents_email
            ) AND {HAS_ITEMS}
        ) AS charges
    );
END $$;

CREATE FUNCTION has_no_equal_charges({PARAMETERS}) RETURNS boolean LANGUAGE sql VOLATILE
RETURN equal_charges(merchant, checkout, account, agent, agents_email, items, since, takes_lock)
    IS NULL;
"""


class Migration(migrations.Migration):
    dependencies = [("orders", "0157_stricter_card_limits")]
    operations = [
        migrations.AddField(
            model_name="merchant",
            name="refuses_repeats",
            field=models.BooleanField(db_default=False, default=False),
        ),
        migrations.RunSQL([FUNCTIONS], ["DROP FUNCTION has_no_equal_charges, equal_charges"]),
    ]
