"""Duplicate detection scales linearly with a buyer's orders."""

from __future__ import annotations

import json
from collections.abc import Callable
from datetime import datetime, timedelta
from typing import Any

import pytest
from django.db import connection, transaction
from django.utils import timezone

from orders.anomalies import matching_orders, watch_anomalies
from orders.anomalies.anomalies import anomalies
from orders.anomalies.anomaly_kinds import LIKELY_DUPLICATE
from orders.anomalies.likely_duplicates import unresolved_duplicates
from orders.anomalies.matching_orders import Matches, find
from orders.base.inline import page_query_plan
from orders.checkouts.repeats import AGENT, Repeat, find_repeat
from orders.models import CheckoutSession, Finding, Operation, Order
from orders.purchases.purchase_lists import PurchaseFilters
from orders.ui.purchases import purchase_tabs
from tests.support.buyers.buyer_accounts import a_connection
from tests.support.shops.shop import TEE, Shop

pytestmark = pytest.mark.slow

ORDERS = 120
BUYER = {"email": "purchasing@example.com", "name": "Purchasing", "phone": "07700 900123"}


def create_orders(
    shop: Shop, count: int, *, carts: int, interval: str = "1 second", buyer: str = ""
) -> Order:
    """Buy once, and copy that purchase into the past. Every `carts`th one has the same item."""
    order = Order.objects.get(id=shop.bought(buyer=BUYER, line_items=[TEE | {"sku": "0"}]))
    changes = f"""
        'created_at', old.created_at - n * interval '{interval}', 'search', null,
        'status', %(status)s::text, 'settled_at', null,
        'line_items', jsonb_set(%(items)s::jsonb, '{{0,sku}}', to_jsonb(mod(n, {carts})::text)),
        'buyer', %(buyer)s::jsonb || jsonb_build_object({buyer})
    """
    charge = order.operations.get()
    copies = {
        CheckoutSession: (order.checkout_id, "open", "id"),
        Order: (order.id, "confirmed", "order_id checkout_id idempotency_key payment_reference"),
        Operation: (
            charge.id,
            "submitting",
            "id root_id order_id checkout_id handler_key reference",
        ),
    }
    values = {"items": json.dumps(order.line_items), "buyer": json.dumps(BUYER)}
    with transaction.atomic(), connection.cursor() as cursor:
        for model, (row_id, status, unique) in copies.items():
            ids = "".join(f"'{name}', left(md5(old.{name} || n), 24), " for name in unique.split())
            cursor.execute(
                f"INSERT INTO {model._meta.db_table} SELECT new.*"  # noqa: S608
                f" FROM {model._meta.db_table} old, generate_series(1, {count - 1}) n,"
                f" jsonb_populate_record(old, jsonb_build_object({ids}{changes})) new"
                f" WHERE old.{model._meta.pk.column} = %(id)s",
                values | {"id": row_id, "status": status},
            )
        charges = Operation.objects.filter(merchant=shop.id, status="submitting")
        charges.update(status="succeeded", settled_at=charge.settled_at)
    return order


def newest_first(shop: Shop) -> list[Order]:
    return list(Order.objects.filter(merchant=shop.id).order_by("-created_at"))


def recent_repeats(shop: Shop, since: datetime) -> dict[str, str]:
    repeats = find(Matches(since=since, merchant_id=shop.id), Matches.repeats)
    return {order_id: earlier.order_id for order_id, earlier in repeats.items()}


def with_rows_read(run_query: Callable[[], Any]) -> tuple[Any, int]:
    """Return the result, and how many orders and operations PostgreSQL fetched for it."""
    fetched = (
        "SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_xact_user_tables"
        " WHERE relname IN ('orders_order', 'orders_operation')"
    )
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute("SET LOCAL enable_seqscan = off")  # as with tables of a real size
        cursor.execute(fetched)
        [before] = cursor.fetchone()
        result = run_query()
        cursor.execute(fetched)
        return result, cursor.fetchone()[0] - before


@pytest.mark.extended
@pytest.mark.parametrize("carts", [1, ORDERS - 2])
def test_each_order_is_read_a_few_times(acme: Shop, carts: int) -> None:
    create_orders(acme, ORDERS, carts=carts)
    orders, now = newest_first(acme), timezone.now()
    pairs = [(first.id, second.id) for second, first in zip(orders, orders[carts:], strict=False)]

    weekly, read_weekly = with_rows_read(
        lambda: anomalies(acme.id, now=now, kinds=(LIKELY_DUPLICATE,), limit=ORDERS, rescan=True)
    )
    recent, read_recent = with_rows_read(lambda: recent_repeats(acme, now - timedelta(hours=1)))
    duplicates, read_duplicates = with_rows_read(lambda: unresolved_duplicates(orders))

    assert [tuple(anomaly.order_ids) for anomaly in weekly] == pairs
    assert recent == {second: first for first, second in pairs}
    assert set(duplicates) == {order_id for pair in pairs for order_id in pair}
    assert max(read_weekly, read_recent, read_duplicates) < 20 * ORDERS


def test_one_hold_reads_only_the_nearest_of_many_duplicates(acme: Shop, monkeypatch) -> None:
    monkeypatch.setattr(matching_orders, "MAX_NEIGHBOURS", 2)
    create_orders(acme, ORDERS, carts=1)
    order = newest_first(acme)[ORDERS // 2]

    duplicates, read = with_rows_read(lambda: unresolved_duplicates([order]))

    assert len(duplicates[order.id]) == 4
    assert read < ORDERS / 2


def test_the_watcher_records_every_batch_and_the_tab_stops_counting(acme, monkeypatch):
    monkeypatch.setattr(watch_anomalies, "PAGE_SIZE", 4)
    monkeypatch.setattr(purchase_tabs, "MAX_COUNT", 5)
    create_orders(acme, 10, carts=1)

    assert watch_anomalies.watch_anomalies() == []

    findings = Finding.still_open().filter(merchant=acme.id, kind=LIKELY_DUPLICATE)
    assert {finding.subject for finding in findings} == {o.id for o in newest_first(acme)[:-1]}
    with page_query_plan():
        tabs = purchase_tabs.tabs_of(PurchaseFilters(merchants=[acme.id]))
    assert [tab.count.brief for tab in tabs if tab.label == "Likely duplicates"] == ["5+"]


@pytest.mark.parametrize(("carts", "repeats"), [(1, 6), (5, 6), (400, 0)])
def test_many_new_orders_are_matched_with_the_whole_day(acme, monkeypatch, carts, repeats):
    monkeypatch.setattr(matching_orders, "MAX_NEIGHBOURS", 2)
    create_orders(acme, 20, carts=carts, interval="4 minutes")
    orders = newest_first(acme)

    recent = recent_repeats(acme, orders[6].created_at)

    expected = {orders[n].id: orders[n + carts].id for n in range(repeats)}
    assert recent == expected


@pytest.mark.extended
def test_a_shared_phone_matches_only_an_order_without_another_email(acme: Shop) -> None:
    # Only the fourth newest has no email. The others each have their own email and name.
    create_orders(
        acme, 6, carts=1, buyer="'email', nullif(n, 3) || '@example.com', 'name', 'Buyer ' || n"
    )
    orders = newest_first(acme)

    found = anomalies(acme.id, now=timezone.now(), kinds=(LIKELY_DUPLICATE,))

    ids = [order.id for order in orders]
    assert [anomaly.order_ids for anomaly in found] == [
        *([ids[3], ids[n]] for n in range(3)),
        [ids[4], ids[3]],
    ]
    duplicates = unresolved_duplicates(orders)
    assert all(
        unresolved_duplicates([order]) == {order.id: duplicates[order.id]} for order in orders
    )


@pytest.mark.extended
def test_a_connections_new_cart_is_compared_with_its_newest_matching_orders(acme: Shop) -> None:
    order, actor = create_orders(acme, ORDERS, carts=2), a_connection(acme).actor
    Order.objects.filter(merchant=acme.id).update(actor=actor)

    def repeat_of(items: list[dict[str, Any]]) -> Repeat | None:
        cart = CheckoutSession(id="cs_new", merchant_id=acme.id, line_items=items)
        return find_repeat(cart, AGENT, actor=actor, now=timezone.now())

    repeat, read = with_rows_read(lambda: repeat_of(order.line_items))

    assert repeat.reference == order.checkout_id
    # It also reads every unfinished operation, and other tests leave some behind.
    assert read - Operation.objects.exclude(status__in=Operation.FINAL).count() < 2 * ORDERS
    assert repeat_of([TEE | {"sku": "0", "quantity": 1}] * TEE["quantity"]) == repeat
    assert repeat_of([TEE | {"sku": "0", "quantity": 9}]) is None
