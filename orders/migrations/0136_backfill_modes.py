"""Fill in the modes that stored credentials prove, and release live merchants' test orders.

An operation has the digest of the credentials that it was sent with. Their mode is known if they
are still stored, or if their account's id includes it. Shop Pay uses the same credentials in both
modes, so its operations stay unknown.
"""

from __future__ import annotations

import re
from hashlib import sha256
from typing import Any

import orjson
from django.db import migrations, transaction

from orders.models.secrets import SecretUnreadable, decrypt

BATCH_SIZE = 500
MODES = {"test": False, "sandbox": False, "live": True, "production": True}
ACCOUNT_IDS = {
    "stripe": r".*/(test|live)",
    "paypal": r"(sandbox|live):.*",
    "adyen": r"(test|live):.*",
}

NEXT_OPERATIONS = """
SELECT id, credentials, order_id FROM orders_operation
WHERE id > %s AND type NOT IN ('capture', 'refund', 'void') ORDER BY id LIMIT %s
"""
# Captures, voids and refunds take their order's mode. Each statement is its own transaction.
SET_MODE = (
    """UPDATE orders_order SET livemode = %(mode)s
    WHERE order_id = ANY(%(orders)s) AND livemode IS NULL""",
    """UPDATE orders_operation SET livemode = %(mode)s
    WHERE (id = ANY(%(ids)s) OR order_id = ANY(%(orders)s)) AND livemode IS NULL""",
)
# Rebuilding these rollups would lose the retries of pruned requests.
COUNT_TEST_ATTEMPTS = """
UPDATE orders_attemptrollup r SET (test_succeeded, test_declined, test_retries) = (
    SELECT least(r.succeeded, count(*) FILTER (WHERE NOT livemode AND status = 'succeeded')),
        least(r.declined, count(*) FILTER (
            WHERE NOT livemode AND status = 'failed' AND mismatch_amount IS NULL
                AND error_code NOT IN ('not_sent', 'settled_by_hand')
        )),
        CASE WHEN bool_and(livemode IS FALSE) THEN r.retries ELSE 0 END
    FROM orders_operation o
    WHERE o.merchant_id = r.merchant_id AND o.currency = r.currency AND o.type = 'charge'
        AND o.created_at >= r.begins_at AND o.created_at < r.begins_at + interval '15 minutes'
        AND NOT coalesce(r.unfinished ? o.id, false)
) WHERE r.merchant_id IN (SELECT merchant_id FROM orders_operation WHERE NOT livemode)
"""
GO_LIVE = (
    "UPDATE orders_merchant SET is_live = true WHERE id = %s",
    """UPDATE orders_checkoutsession c SET pays_merchant_order = NULL FROM orders_order o
    WHERE o.merchant_id = %s AND NOT o.livemode AND o.status <> 'cancelled'
        AND c.id = o.checkout_id""",
    """DELETE FROM orders_stockhold h USING orders_order o
    WHERE o.merchant_id = %s AND NOT o.livemode AND o.status <> 'cancelled'
        AND h.checkout_id = o.checkout_id AND h.store_id IS NOT NULL""",
    """UPDATE orders_reservation r SET held = 0, spent = 0, late = 0, updated_at = now()
    FROM orders_operation o
    WHERE o.merchant_id = %s AND NOT o.livemode AND r.operation_id = o.id""",
)


def read_modes(apps: Any) -> tuple[dict[str, bool | None], set[str]]:
    """Return the mode of each credentials digest, and the ids of the live merchants."""
    modes: dict[str, bool | None] = {}
    for row in apps.get_model("orders", "ProviderAccount").objects.filter(handler__in=ACCOUNT_IDS):
        if match := re.fullmatch(ACCOUNT_IDS[row.handler], row.account):
            modes[row.credentials] = MODES[match[1]]
    live = set()
    for row in apps.get_model("orders", "ProviderCredential").objects.exclude(sealed={}):
        try:
            values = {name: decrypt(value) for name, value in row.sealed.items()}
        except SecretUnreadable:
            continue
        mode = None
        if row.handler == "stripe" and (key := values.get("secret_key")):
            mode = not key.startswith(("sk_test_", "rk_test_"))
            modes[sha256(key.encode()).hexdigest()] = mode
        elif row.handler in ("adyen", "braintree", "paypal"):
            digest = sha256(orjson.dumps([row.handler, values], option=orjson.OPT_SORT_KEYS))
            mode = modes[digest.hexdigest()] = MODES.get(values.get("environment", ""))
        elif row.handler == "shop_pay":
            mode = values.get("environment") != "test"
        if mode:
            live.add(row.merchant_id)
    return modes, live


def backfill(apps: Any, schema_editor: Any) -> None:
    modes, live_merchants = read_modes(apps)
    with schema_editor.connection.cursor() as cursor:
        last = ""
        while rows := list(cursor.execute(NEXT_OPERATIONS, [last, BATCH_SIZE])):
            for mode in (True, False):
                if orders := {pk: order for pk, digest, order in rows if modes.get(digest) is mode}:
                    batch = {"ids": [*orders], "orders": [*filter(None, orders.values())]}
                    for statement in SET_MODE:
                        cursor.execute(statement, {"mode": mode, **batch})
            last = rows[-1][0]
        cursor.execute(COUNT_TEST_ATTEMPTS)
        for merchant_id in sorted(live_merchants):
            with transaction.atomic():
                for statement in GO_LIVE:
                    cursor.execute(statement, [merchant_id])


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0135_product_test_sold")]
    operations = [migrations.RunPython(backfill, migrations.RunPython.noop)]
