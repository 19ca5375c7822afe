"""Check an erasure by comparing only the parts of a document that differ.

The check accepts the same changes as before, when it rebuilt both documents value by value.
"""

from importlib import import_module

from django.db import migrations

IS_ERASURE = r"""
CREATE OR REPLACE FUNCTION is_erasure(before text, after text) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
    IF NOT is_erasing() OR before IS NULL OR after IS NULL THEN
        RETURN false;
    END IF;
    RETURN {};
END $$;
"""
DOCUMENTS = [rf"replace({text}, '\u0000', '\u0001')::jsonb" for text in ("before", "after")]

PERSONAL_FIELDS = """
CREATE OR REPLACE FUNCTION personal_fields() RETURNS text[] LANGUAGE sql IMMUTABLE
RETURN ARRAY[
    'buyer', 'shipping_address', 'fulfillment_details', 'destination', 'destinations',
    'provider_customers', 'metadata', 'return_url', 'reason', 'message', 'detail',
    'content', 'errors', 'violations', 'last4', 'tracking_url', 'success_url', 'note'
];
"""
# A field or item that only one document has is NULL in the other.
COMPARISON = """
CREATE FUNCTION differs_beyond_personal_data(before jsonb, after jsonb) RETURNS boolean
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    IF jsonb_typeof(before) = 'object' AND jsonb_typeof(after) = 'object' THEN
        before := before - personal_fields();
        after := after - personal_fields();
        IF before = after THEN
            RETURN false;
        END IF;
        RETURN EXISTS (
            SELECT FROM jsonb_object_keys(before || after) AS key
            WHERE before -> key IS DISTINCT FROM after -> key
                AND differs_beyond_personal_data(before -> key, after -> key)
        );
    ELSIF jsonb_typeof(before) = 'array' AND jsonb_typeof(after) = 'array' THEN
        RETURN EXISTS (
            SELECT FROM ROWS FROM (jsonb_array_elements(before), jsonb_array_elements(after))
                AS items (was, becomes)
            WHERE differs_beyond_personal_data(was, becomes)
        );
    END IF;
    RETURN before IS DISTINCT FROM after;
END $$;
"""
AFTER = [
    PERSONAL_FIELDS,
    COMPARISON,
    IS_ERASURE.format(f"NOT differs_beyond_personal_data({', '.join(DOCUMENTS)})"),
    # Only `is_erasure` called it, so the previous release keeps working.
    "-- squawk-ignore ban-drop-function\nDROP FUNCTION without_personal_data",
]
BEFORE = [
    import_module("orders.migrations.0263_buyer_notes").AFTER,
    IS_ERASURE.format(" = ".join(f"without_personal_data({text})" for text in DOCUMENTS)),
    "DROP FUNCTION differs_beyond_personal_data, personal_fields",
]


class Migration(migrations.Migration):
    dependencies = [("orders", "0265_checkout_shipped_order")]

    operations = [migrations.RunSQL(AFTER, BEFORE)]
