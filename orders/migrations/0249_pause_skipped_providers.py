"""Pause the providers that `after_restore --skip` left selling, until they are read."""

from django.db import migrations

PAUSE = """
UPDATE orders_merchant SET closed_at = unread.closed_at
FROM (SELECT merchant_id, max(closed_at) AS closed_at FROM orders_unreadperiod GROUP BY 1) unread
WHERE id = unread.merchant_id AND restored_since IS NULL
"""
# 0.6.0 needs a cursor for each closed merchant.
UNDO = """
UPDATE orders_merchant SET compared_until = restored_since
WHERE restored_since IS NOT NULL AND compared_until IS NULL
"""


class Migration(migrations.Migration):
    dependencies = [("orders", "0248_lost_periods")]

    operations = [migrations.RunSQL(PAUSE, UNDO)]
