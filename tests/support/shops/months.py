"""Let a month end for one shop, by moving its orders' past back by a month."""

from datetime import timedelta

from django.db import connection, transaction
from django.utils import timezone

from tests.orders.ui.test_exports import csv_rows
from tests.support.shops.users import member_of

OF_SHOP = "merchant_id = %s"
OF_ORDERS = "order_id IN (SELECT order_id FROM orders_order WHERE merchant_id = %s)"
TIMES = {
    "order": (OF_SHOP, "created_at captured_at updated_at"),
    "operation": (OF_SHOP, "created_at submitted_at settled_at reversed_at"),
    "externalmovement": (OF_SHOP, "created_at updated_at made_at withdrawn_at"),
    "offlinerefund": (OF_ORDERS, "created_at"),
    "refundwaiver": (OF_ORDERS, "created_at"),
    "journalrow": (OF_SHOP, "occurred_at booked_at booked_on"),
    "unbookedorder": (OF_SHOP, "changed_at"),
}


def without_triggers(table, statement, *parameters):
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute(f"ALTER TABLE {table} DISABLE TRIGGER USER")
        cursor.execute(statement.format(table), parameters)
        cursor.execute(f"SET CONSTRAINTS ALL IMMEDIATE; ALTER TABLE {table} ENABLE TRIGGER USER")


def end_month(shop):
    for name, (where, columns) in TIMES.items():
        earlier = ", ".join(f"{at} = {at} - interval '1 month'" for at in columns.split())
        without_triggers(f"orders_{name}", f"UPDATE {{}} SET {earlier} WHERE {where}", shop.id)  # noqa: S608


def month(ago=0):
    day = timezone.now().date()
    for _ in range(ago):
        day = day.replace(day=1) - timedelta(days=1)
    return f"{day:%Y-%m}"


def month_file(shop, ago=0, user=None):
    user = user or member_of(shop, "viewer")
    return csv_rows(user.client.post(f"/orders/month-end?month={month(ago)}"))


def filed(rows):
    """Return what a merchant files: everything in Month end's file but fees and pending money."""
    names = ("payments", "sales", "refunds", "disputes", "net_sales", "amount")

    def figures(row):
        return {
            name: value for name, value in row.items() if name in names or name.startswith("tax")
        }

    return {
        (row["type"], row["country"], row["tax_rate"]): figures(row)
        for row in rows
        if row["type"] in ("total", "tax_rate", "offline_refunds")
        # The provider's transactions do not move, and give an idle month a row of zeros.
        and any(value.strip("0.") for value in figures(row).values())
    }
