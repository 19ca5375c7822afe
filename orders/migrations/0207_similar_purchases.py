"""Add the search behind `orders.checkouts.repeat_search`.

It replaces `equal_charges`, which 0.5.0 calls until its processes are restarted.
"""
# ruff: noqa: S608

from __future__ import annotations

from importlib import import_module

from django.db import migrations

earlier = import_module("orders.migrations.0158_repeats")
AGENTS_EMAIL, CART = earlier.AGENTS_EMAIL, earlier.CART

HAS_ITEMS = f"CASE WHEN any_of IS NULL THEN {earlier.HAS_ITEMS} ELSE line_items @> ANY (any_of) END"
COLUMNS = "checkout_id, order_id, actor, serial, shipping_address, line_items, created_at"
COUNTS = f"""created_at > since AND checkout_id <> checkout
    AND status || '' NOT IN ('cancelled', 'refunded') AND (
        amount_captured = 0
        OR amount_refunded + amount_refund_pending + amount_refunded_offline < amount_captured
    ) AND (counts_tests OR livemode IS NOT false) AND {HAS_ITEMS}"""
ORDERS = f"SELECT {COLUMNS} FROM orders_order WHERE {COUNTS}"
NEWEST = f"""SELECT {COLUMNS} FROM (
    SELECT * FROM orders_order WHERE merchant_id = merchant AND created_at > since AND {{}}
    ORDER BY created_at DESC LIMIT max_read
) AS newest WHERE actor = agent AND {COUNTS} OFFSET 0"""
PAYMENT = """LEFT JOIN LATERAL (
    SELECT handler_request FROM orders_operation
    WHERE order_id = own.order_id AND type || '' = 'charge' OFFSET 0
) AS payment ON true"""
CHARGES = """SELECT checkout_id, merchant_id, actor, planned_serial, handler_request, livemode,
    created_at FROM orders_operation WHERE type || '' = 'charge'"""
IS_ANONYMOUS = "jsonb_build_array(cart.buyer, cart.shipping_address IS NOT NULL) = anonymous"

# One query reads the orders and the charges without one, so a charge that settles meanwhile is in
# one of them. It takes its snapshot after the locks. `OFFSET 0` and `|| ''` keep each subquery on
# its own index. Serials are drawn when a payment begins, so a late settlement keeps its rank.
FUNCTIONS = f"""
CREATE FUNCTION similar_purchases(wanted jsonb) RETURNS jsonb LANGUAGE plpgsql VOLATILE
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_bitmapscan = off
SET jit = off AS $$
DECLARE
    merchant text := wanted ->> 'merchant';
    checkout text := wanted ->> 'checkout';
    agent text := wanted ->> 'agent';
    since timestamptz := wanted ->> 'since';
    account text := wanted ->> 'account';
    carts jsonb := wanted -> 'carts';
    agents_email text := lower(wanted ->> 'email');
    anonymous jsonb := wanted -> 'anonymous';
    items jsonb := wanted -> 'items';
    any_of jsonb[];
    assistants text[];
    counts_tests boolean;
    max_read integer := CASE WHEN NOT wanted ? 'exhaustive' THEN 200 END;
    max_found integer;
BEGIN
    IF wanted ? 'lock' THEN  -- a null name locks nothing; a browser has no id, so its basket serves
        PERFORM pg_advisory_xact_lock(hashtextextended('purchases:' || account, 0)),
            pg_advisory_xact_lock(hashtextextended(merchant || agent || agents_email, 0)),
            pg_advisory_xact_lock(
                CASE WHEN carts IS NOT NULL THEN hashtextextended(merchant || items::text, 0) END
            );
    ELSIF carts IS NULL THEN  -- an API key's warning must stay cheap, because each cart gets one
        max_found := 10;
    END IF;
    IF account IS NULL AND carts IS NULL AND anonymous IS NULL THEN
        -- Starting the long query costs more than this, and most emails are new.
        PERFORM FROM orders_checkoutsession WHERE merchant_id = merchant
            AND lower(buyer ->> 'email') = agents_email AND id <> checkout
        UNION ALL SELECT FROM orders_operation WHERE merchant_id = merchant
            AND lower(handler_request -> 'buyer' ->> 'email') = agents_email
        LIMIT 1;
        IF NOT FOUND THEN
            RETURN NULL;
        END IF;
    END IF;
    IF wanted ? 'any_item' THEN
        any_of := ARRAY(
            SELECT jsonb_build_array(item - 'quantity') FROM jsonb_array_elements(items) AS item
        );
    END IF;
    SELECT NOT is_live, ARRAY(
        SELECT 'agent:' || id || '@buyers' FROM orders_connection WHERE buyer_id = account
    ) INTO counts_tests, assistants FROM orders_merchant WHERE id = merchant;
    RETURN (
        SELECT jsonb_agg(jsonb_build_array(
            checkout_id, order_id, actor,
            coalesce(handler_request ? 'saved_method' AND NOT handler_request ? 'browser', false),
            created_at
        ) ORDER BY serial DESC NULLS LAST, created_at DESC) FROM (
            SELECT serial, checkout_id, order_id, actor, handler_request, created_at FROM (
                SELECT *, row_number() OVER (
                    PARTITION BY shipping_address, line_items ORDER BY serial DESC, created_at DESC
                ) AS rank FROM (
                    SELECT own.* FROM unnest(assistants) AS assistant, LATERAL (
                        {ORDERS} AND actor = assistant AND actor LIKE '%@buyers' OFFSET 0
                    ) AS own
                    UNION
                    SELECT own.* FROM orders_operation AS payment, LATERAL (
                        {ORDERS} AND order_id = payment.order_id OFFSET 0
                    ) AS own WHERE payment.handler_request ->> 'account' = account
                    UNION
                    SELECT own.* FROM jsonb_array_elements_text(carts) AS opened, LATERAL (
                        {ORDERS} AND checkout_id = opened AND merchant_id || '' = merchant OFFSET 0
                    ) AS own
                    UNION (
                        SELECT own.* FROM (
                            {NEWEST.format("lower(buyer ->> 'email') = agents_email")}
                        ) AS own {PAYMENT}, {CART}
                        WHERE agents_email IS NOT NULL AND {AGENTS_EMAIL} = agents_email
                        LIMIT max_found
                    ) UNION (
                        SELECT own.* FROM ({NEWEST.format("anonymous IS NOT NULL")}) AS own, {CART}
                        WHERE {IS_ANONYMOUS} LIMIT max_found
                    )
                ) AS orders
            ) AS own {PAYMENT} WHERE rank <= 5
            UNION ALL
            SELECT planned_serial, checkout_id, '', actor, handler_request, unfinished.created_at
            FROM (
                {CHARGES} AND status = 'indeterminate'
                UNION ALL {CHARGES} AND status IN ('accepted', 'submitting')
                UNION ALL {CHARGES} AND contradicted_by <> '' AND contradiction_ended_at IS NULL
                UNION ALL
                SELECT checkout_session_id, merchant_id, (
                    SELECT pricing ->> 'agent' FROM orders_checkoutsession
                    WHERE id = checkout_session_id
                ), NULL, NULL, NULL, made_at FROM orders_orphancharge
                WHERE merchant_id = merchant AND operation_id IS NULL AND released_at IS NULL
                OFFSET 0
            ) AS unfinished, {CART}
            WHERE unfinished.merchant_id = merchant AND checkout_id <> checkout
            AND cart.status IN ('open', 'completing') AND (counts_tests OR livemode IS NOT false)
            AND (
                actor = ANY (assistants) OR handler_request ->> 'account' = account
                OR carts ? checkout_id OR actor = agent AND (
                    {AGENTS_EMAIL} = agents_email
                    OR unfinished.created_at > since AND {IS_ANONYMOUS}
                )
            ) AND {HAS_ITEMS}
        ) AS purchases
    );
END $$;

CREATE FUNCTION has_no_similar_purchases(wanted jsonb) RETURNS boolean LANGUAGE sql VOLATILE
RETURN similar_purchases(wanted) IS NULL;
"""


class Migration(migrations.Migration):
    dependencies = [("orders", "0206_consent_terms")]
    operations = [
        migrations.RunSQL(
            [FUNCTIONS], ["DROP FUNCTION has_no_similar_purchases, similar_purchases"]
        ),
    ]
