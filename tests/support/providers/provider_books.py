"""Read a provider's balance as the worker does, and compare it with the simulator's ledger."""

from __future__ import annotations

from collections import Counter
from datetime import timedelta

from django.utils import timezone

from orders.models import BalanceReading, BalanceTransaction, Merchant
from orders.reconciliation.read_balances import read_balance

DAY = 86400
FIELDS = ("kind", "currency", "gross", "fee", "payment")


def read(shop, *, days_ago=None):
    """Continue the balance sync, or restart it from `days_ago`. Return its progress."""
    reading = {"merchant_id": shop.id, "handler": shop.handler}
    if days_ago is not None:
        begin = timezone.now() - timedelta(days=days_ago)
        times = dict.fromkeys(("begins_at", "read_until", "due_at"), begin)
        BalanceReading.objects.update_or_create(**reading, defaults=times)
    read_balance(Merchant.objects.get(id=shop.id), time_limit=timedelta(seconds=60))
    return BalanceReading.objects.get(**reading)


def rows(shop, **filters):
    return BalanceTransaction.objects.filter(merchant=shop.id, **filters)


def stored(shop):
    return Counter(rows(shop).values_list(*FIELDS))


def books(shop):
    entries = shop.provider().act("books")["entries"]
    return Counter(tuple(entry[name] for name in FIELDS) for entry in entries)


def sell(shop, behaviour="succeed", **changes):
    """Buy something, and return the order's payment reference."""
    return shop.order(shop.buy(behaviour, **changes))["payment"]["reference"]
