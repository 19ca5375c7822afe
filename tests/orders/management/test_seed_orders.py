"""`seed_orders` writes realistic purchases, and page queries avoid scanning the large tables."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterator
from datetime import timedelta
from functools import partial
from io import StringIO
from typing import Any

import pytest
from django.core.management import CommandError, call_command
from django.db import connection, transaction
from django.db.models import Count
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from audit.models import MutationAttempt
from audit.queries import attempts
from idempotency.models import Arrival, IdempotencyRecord, OutboxEvent
from orders.anomalies.anomalies import anomalies
from orders.anomalies.attention import needs_attention
from orders.base.inline import page_query_plan
from orders.core.money import money_position
from orders.core.purchase_status.flags import StatusFlag
from orders.currencies import format_amount
from orders.models import CheckoutSession, Operation, Order
from orders.purchases.purchase_lists import (
    MAX_COUNT,
    OLDEST_FIRST,
    PurchaseFilters,
    _count,
    purchase_queries,
    purchases_page,
)
from orders.purchases.request_status import get_request_status
from orders.purchases.timeline import purchase_timeline
from orders.purchases.verdicts import buyer_verdict, checkout_verdict, key_verdict
from orders.purchases.work_queues import QUEUES
from orders.reports.period_totals import read_period, totals_of
from orders.search.order_lists import NEWEST_FIRST, filtered_orders
from orders.search.search import search
from orders.ui.purchases.purchase_tabs import tabs_of
from tests.support.shops.shop import Shop, open_shop

LARGE = [
    "orders_order",
    "orders_operation",
    "orders_checkoutsession",
    "idempotency_idempotencyrecord",
    "idempotency_arrival",
    "idempotency_outboxevent",
    "audit_mutationattempt",
]
SEEDED = 20_000

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


def seed(shop: Shop, count: int, *options: str) -> str:
    """Seed a merchant's orders, and return the command's output."""
    output = StringIO()
    call_command(
        "seed_orders", str(count), f"--merchant={shop.id}", "--yes", *options, stdout=output
    )
    return output.getvalue()


@pytest.fixture(scope="module")
def seeded(alone: None) -> Shop:
    """Create a merchant with thousands of orders, and a small one, in a separate database.

    Query plans depend on the contents of the whole table.
    """
    shop = open_shop("seeded")
    seed(open_shop("small"), 500)
    seed(shop, SEEDED, "--jobs=2")
    return shop


# First, because the other tests add recent orders, which the duplicates tab has to read.
@pytest.mark.full_proof
class TestQueryPlans:
    def test_no_page_query_scans_a_large_table(self, seeded: Shop) -> None:
        sequential_scan = re.compile(rf"Seq Scan on (?:{'|'.join(LARGE)})\b")
        results = [
            (name, sql, plan)
            for name, run in page_queries(seeded).items()
            for sql, plan in plans(run)
        ]

        assert len(results) > 200
        assert [result for result in results if sequential_scan.search(result[2])] == []

    def test_prepared_statements_do_not_scan_a_large_table(self, seeded: Shop) -> None:
        """After a few executions, PostgreSQL may switch to a generic plan."""
        read = {}
        for name, run in page_queries(seeded).items():
            for _ in range(9):
                run()
            with transaction.atomic():
                before = rows_read()
                run()
                read[name] = rows_read() - before

        assert max(read.values()) > 0
        assert {name: rows for name, rows in read.items() if rows > SEEDED / 5} == {}


class TestSeedOrders:
    def test_writes_the_requested_number_of_purchases(self, acme: Shop) -> None:
        output = seed(acme, 400, "--days=10")

        checkouts = CheckoutSession.objects.filter(merchant_id=acme.id)
        assert checkouts.count() == 400
        assert "400 purchases written" in output
        assert "400 of 400" in output
        age = timezone.now() - min(checkouts.values_list("created_at", flat=True))
        assert 9 <= age.days <= 10

    @pytest.mark.extended
    def test_writes_the_same_rows_as_real_operations(self, acme: Shop) -> None:
        seed(acme, 600)
        orders = Order.objects.filter(merchant_id=acme.id)
        statuses = dict(orders.values_list("status").annotate(Count("pk")))

        assert set(statuses) == {"created", "confirmed", "shipped", "cancelled", "refunded"}
        assert max(statuses, key=lambda status: statuses[status]) == "shipped"
        for order in orders:
            charge = order.operations.get(type="charge")
            assert (charge.status, charge.amount) == ("succeeded", order.amount_total)
            refunds = [operation.amount for operation in order.operations.filter(type="refund")]
            assert sum(refunds) == order.amount_refunded
            assert money_position(order).refundable == order.amount_refundable
            assert (charge.released_at is None) == (order.status != "cancelled")
            assert order.checkout.status == "completed"
            assert charge.record.result_id == order.id
        declined = Operation.objects.filter(merchant_id=acme.id, status="failed")
        assert declined
        assert {operation.checkout.status for operation in declined} == {"open"}

    @pytest.mark.extended
    def test_leaves_nothing_for_a_worker_to_do(self, acme: Shop) -> None:
        seed(acme, 300)

        operations = Operation.objects.filter(merchant_id=acme.id)
        events = OutboxEvent.objects.filter(merchant=acme.id)
        assert {operation.status for operation in operations} <= {"succeeded", "failed"}
        assert not events.filter(delivered_at=None).exists()
        assert not IdempotencyRecord.objects.filter(merchant=acme.id).exclude(state="answered")
        attention = needs_attention(acme.id, now=timezone.now())
        assert [
            attention.indeterminate.count,
            attention.accepted.count,
            attention.overdue.count,
        ] == [0, 0, 0]

    @pytest.mark.extended
    def test_writes_consistent_timelines(self, acme: Shop) -> None:
        seed(acme, 300)

        order = Order.objects.filter(merchant_id=acme.id, status="refunded")[0]
        money = format_amount(order.amount_total, order.currency)
        titles = Counter(entry.title for entry in purchase_timeline(order.checkout))
        assert sum(titles[f"{money} {done}"] for done in ("paid", "refunded")) == 2
        assert key_verdict(acme.id, order.idempotency_key).verdict == "once"
        paid = Order.objects.filter(merchant_id=acme.id, amount_captured__gt=0)
        replay = Arrival.objects.filter(
            merchant=acme.id, outcome="replayed", key__in=paid.values("idempotency_key")
        )[0]
        assert "got the same response" in key_verdict(acme.id, replay.key).sentence
        assert len(attempts(merchant_id=acme.id)) > 500
        assert MutationAttempt.objects.filter(order_id=order.id).count() == 5

    @pytest.mark.extended
    def test_may_be_run_again(self, acme: Shop) -> None:
        for _ in range(2):
            seed(acme, 50)

        assert CheckoutSession.objects.filter(merchant_id=acme.id).count() == 100

    def test_requires_confirmation_on_a_possibly_real_database(self, acme: Shop) -> None:
        with pytest.raises(CommandError, match="--yes"):
            call_command("seed_orders", "5", f"--merchant={acme.id}")

        assert not CheckoutSession.objects.filter(merchant_id=acme.id).exists()

    @pytest.mark.parametrize("number", ["0", "-5", "many", "1e6", "999999999"])
    def test_rejects_an_invalid_count(self, number: str) -> None:
        with pytest.raises(CommandError, match=r"not a number of orders|expected|required"):
            call_command("seed_orders", number, "--yes")

    def test_rejects_an_unknown_merchant(self) -> None:
        with pytest.raises(CommandError, match="merchant nobody does not exist"):
            call_command("seed_orders", "5", "--merchant=nobody", "--yes")


def searches(order: Order) -> dict[str, str]:
    """Return sample search terms, by label."""
    refund = Operation.objects.filter(merchant_id=order.merchant_id, type="refund")[0]
    return {
        "order id": order.id,
        "part of an order id": order.id[:12],
        "key": order.idempotency_key,
        "checkout": order.checkout_id,
        "payment": order.payment_reference,
        "refund": refund.reference,
        "dispute": "dp_000000000000",
        "event": "evt_000000000000",
        "operation": refund.id,
        "request id": order.operations.all()[0].request_id,
        "email": order.buyer["email"],
        "part of an email": order.buyer["email"].partition("@")[0],
        "name": order.buyer["name"],
        "common name": "smith",
        "name with an accent": "Müller",
        "misspelt name": "smtih",
        "end of an order id": order.id[-6:],
        "end of a payment": order.payment_reference[-4:],
        "name and goods": "smith enamel mug",
        "card": "visa 4242",
        "name and amount": f"smith {order.amount_total / 100:.2f}",
        "amount and day": f"{order.amount_total / 100:.2f} {order.created_at:%d %b %Y}",
        "days": "last week",
        "amount": f"{order.amount_total / 100:.2f}",
        "quoted key": f'"{order.idempotency_key}"',
        "provider's key": refund.handler_key,
        "attempt": refund.mutation_id,
        "event of ours": f"evt_{order.operations.get(type='charge').id[3:]}",
        "merchant": order.merchant_id,
        "API key": "svx_agent_00000000",
        "phone number": "07700 900123",
        "labelled order number": "order 1002",
        "refund's amount": f"{refund.amount / 100:.2f} dollars",
        "bank reference": "74" + "0" * 21,
        "nothing": "nobody-has-this",
    }


def page_queries(shop: Shop) -> dict[str, Callable[[], Any]]:
    """Return the pages' database queries as functions, by label."""
    rows = Order.objects.filter(merchant_id=shop.id)
    order = rows.filter(status="refunded").order_by(*NEWEST_FIRST)[0]
    queries: dict[str, Callable[[], Any]] = {}

    def add_list(name: str, merchant_id: str | None = shop.id, **filters: Any) -> None:
        scope = rows if merchant_id else Order.objects.all()
        found = filtered_orders(scope, merchant_id=merchant_id, **filters)
        queries[name] = lambda: list(found.order_by(*NEWEST_FIRST)[:51])
        queries[f"{name}, counted"] = lambda: found.order_by()[:1_001].count()

    add_list("list")
    add_list("list of all merchants", None)
    add_list("list by status", status="refunded")
    add_list("list by payment status", payment_status="voided")
    add_list("list by time", created_after=order.created_at)
    add_list("list by whole email", email=order.buyer["email"])
    for name, text in searches(order).items():
        queries[f"search: {name}"] = partial(search, text, merchants=[shop.id])
        queries[f"search everywhere: {name}"] = partial(search, text, merchants=None)
        add_list(f"list by text: {name}", text=text)
    for merchants in ([shop.id], None):
        scope = "" if merchants else " everywhere"
        add_purchases(queries, f"purchases{scope}", PurchaseFilters(merchants=merchants))
        by_name = PurchaseFilters(merchants=merchants, text=order.buyer["name"])
        add_purchases(queries, f"purchases by name{scope}", by_name)
        in_euros = PurchaseFilters(merchants=merchants, currency="eur")
        add_purchases(queries, f"purchases by currency{scope}", in_euros)
        for queue in QUEUES:
            waiting = PurchaseFilters(merchants=merchants, queue=queue)
            add_purchases(queries, f"{queue.name}{scope}", waiting, order=OLDEST_FIRST)
        for flag in (StatusFlag.REFUSED, StatusFlag.SHIPPED, StatusFlag.REFUND_PENDING):
            add_purchases(
                queries, f"{flag}{scope}", PurchaseFilters(merchants=merchants, state=flag)
            )
    queries["tabs"] = page_query_plan()(lambda: tabs_of(PurchaseFilters(merchants=[shop.id])))
    queries["tabs of all"] = page_query_plan()(lambda: tabs_of(PurchaseFilters(merchants=None)))
    queries["timeline"] = lambda: purchase_timeline(order.checkout)
    queries["money"] = lambda: money_position(order)
    queries["verdict on the key"] = lambda: key_verdict(shop.id, order.idempotency_key)
    queries["verdict on the checkout"] = lambda: checkout_verdict(order.checkout)
    queries["verdict on the buyer"] = lambda: buyer_verdict(order)
    queries["request_status"] = lambda: get_request_status(
        order.payment_reference, merchant_id=shop.id
    )
    queries["anomalies"] = lambda: anomalies(shop.id, now=timezone.now(), limit=21)
    queries["attention"] = lambda: needs_attention(shop.id, now=timezone.now())
    queries["attention everywhere"] = lambda: needs_attention(now=timezone.now())
    today = timezone.now().date()
    queries["totals"] = lambda: totals_of(
        read_period(order.merchant, first=today - timedelta(days=29), last=today)
    )
    return queries


def add_purchases(
    queries: dict[str, Callable[[], Any]],
    name: str,
    filters: PurchaseFilters,
    *,
    order: tuple[str, str] = NEWEST_FIRST,
) -> None:
    """Add the queries for a page of purchases and for their count."""

    @page_query_plan()
    def page() -> None:
        purchases_page(filters, order=order, size=50)

    @page_query_plan()
    def count() -> None:
        _count(purchase_queries(filters), limit=MAX_COUNT)

    queries |= {name: page, f"{name}, counted": count}


def plans(run: Callable[[], Any]) -> Iterator[tuple[str, str]]:
    """Yield each SELECT that `run` executes, with its plan."""
    with CaptureQueriesContext(connection) as captured:
        run()
    statements = [query["sql"] for query in captured.captured_queries]
    settings = [sql for sql in statements if sql.startswith("SELECT set_config")]
    for query in captured.captured_queries:
        if query["sql"].startswith("SELECT") and query["sql"] not in settings:
            with transaction.atomic(), connection.cursor() as cursor:
                for sql in settings:
                    cursor.execute(sql)
                cursor.execute("EXPLAIN " + query["sql"].replace("%", "%%"), ())
                yield query["sql"], "\n".join(line for (line,) in cursor.fetchall())


def rows_read() -> int:
    """Return how many rows of the large tables this transaction has read up to now."""
    with connection.cursor() as cursor:
        cursor.execute(
            "SELECT coalesce(sum(seq_tup_read + coalesce(idx_tup_fetch, 0)), 0)"
            " FROM pg_stat_xact_user_tables WHERE relname = ANY(%s)",
            (LARGE,),
        )
        return int(cursor.fetchone()[0])
