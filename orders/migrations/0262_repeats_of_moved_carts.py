"""Let the search for repeats find a cart whose items were moved to a guest cart."""
# ruff: noqa: S608

from __future__ import annotations

from importlib import import_module

from django.db import migrations

earlier = import_module("orders.migrations.0235_repeats_by_street")
END = "        ) AS purchases"
# The guest cart is never read, so that its agent does not learn whether another person has paid.
MOVED = f"""UNION ALL
    SELECT (pricing #>> '{{moved,serial}}')::bigint, id, NULL, owner, NULL, moved_at FROM (
        SELECT *, pricing ->> 'agent' AS owner,
            (pricing #>> '{{moved,at}}')::timestamptz AS moved_at
        FROM orders_checkoutsession
        WHERE merchant_id = merchant AND expires_at > since AND pricing ? 'moved' OFFSET 0
    ) AS cart WHERE moved_at > since AND (
        owner = ANY (assistants) OR owner = agent AND (
            lower(buyer ->> 'email') = agents_email OR {earlier.AT_STREET.format("buyer")}
        )
    ) AND {earlier.HAS_ITEMS}
"""
FUNCTION = earlier.FUNCTION.replace(END, MOVED + END)


class Migration(migrations.Migration):
    dependencies = [("orders", "0261_index_moved_carts")]
    operations = [migrations.RunSQL([FUNCTION], [earlier.FUNCTION])]
