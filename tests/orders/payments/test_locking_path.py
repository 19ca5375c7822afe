"""Ordinary purchases hold no lock between statements, and a metric counts those that do."""

from __future__ import annotations

from collections import Counter
from contextlib import contextmanager
from datetime import timedelta
from functools import partial

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from idempotency.guarded import LOCKING_PATH
from orders.models import CheckoutSession, Merchant, OrphanCharge, Product
from orders.payments import accept, settle, submit
from orders.search import index_orders as indexer
from tests.support.buyers.budgets import Assistant
from tests.support.buyers.buyer import add_public_keys
from tests.support.database.threads import at_once
from tests.support.shops.queued import submit_accepted
from tests.support.shops.shop import open_shop
from tests.support.shops.stores import add_product, open_cart, stock_of
from tests.support.spending.mandates import new_mandate, set_limits, spent_and_held

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("stripe")]


def counted():
    [metric] = LOCKING_PATH.collect()
    totals = (sample for sample in metric.samples if sample.name.endswith("_total"))
    return Counter({"{phase}: {reason}".format(**each.labels): each.value for each in totals})


@contextmanager
def locking_paths():
    """Yield a dict that afterwards has the block's increments of the metric."""
    before, added = counted(), {}
    yield added
    added.update(counted() - before)


def stocked_shop(handler="stripe"):
    shop = open_shop("acme", handlers=(handler,))
    shop.buy()  # so that the provider's time is known
    add_product(shop)
    return shop, new_mandate(shop, max_total=9000)


@pytest.fixture
def before(monkeypatch):
    """Run a change on another connection just before a function's next call."""

    def patch(module, name, change):
        real = getattr(module, name)

        def changed_first(*args, **kwargs):
            monkeypatch.setattr(module, name, real)
            at_once(change)
            return real(*args, **kwargs)

        monkeypatch.setattr(module, name, changed_first)

    return patch


@pytest.mark.parametrize("handler", ["stripe", "paypal", "adyen", "braintree"])
def test_a_purchase_takes_no_locks_at_any_provider(handler):
    shop, mandate = stocked_shop(handler)
    cart, token = open_cart(shop), shop.token("succeed", amount=3000, currency="usd")

    with CaptureQueriesContext(connection) as queries:
        assert shop.complete(cart, "buy", token, mandate=mandate).status == 200

    assert "BEGIN" not in [query["sql"] for query in queries]
    assert (stock_of(shop), spent_and_held(shop, mandate)) == ((8, 0), (3000, 0))


def test_a_queued_purchase_is_settled_without_locks_after_a_lost_race(before):
    shop, _ = stocked_shop()
    queued = shop.complete(open_cart(shop), "buy", headers={"Prefer": "respond-async"}).json()
    before(settle, "write_guarded", partial(Merchant.objects.filter(id=shop.id).update, name="New"))

    with CaptureQueriesContext(connection) as queries:
        assert submit_accepted(queued["id"])

    assert [query["sql"] for query in queries].count("BEGIN") == 1  # to begin sending
    assert stock_of(shop) == (8, 0)


@pytest.mark.parametrize(("module", "name"), [(accept, "write_guarded"), (submit, "settle")])
def test_an_unrelated_change_costs_only_another_read(before, module, name):
    shop, mandate = stocked_shop()
    cart = open_cart(shop)
    before(module, name, partial(Merchant.objects.filter(id=shop.id).update, name="Renamed"))

    with locking_paths() as paths, CaptureQueriesContext(connection) as queries:
        assert shop.complete(cart, "buy", mandate=mandate).status == 200

    assert (paths, "BEGIN" in [query["sql"] for query in queries]) == ({}, False)
    assert (stock_of(shop), spent_and_held(shop, mandate)) == ((8, 0), (3000, 0))


def test_a_changed_mandate_takes_no_locks():
    shop, mandate = stocked_shop()
    assert set_limits(shop, mandate, max_total=6000).status == 200

    with locking_paths() as paths:
        assert shop.complete(open_cart(shop), "buy", mandate=mandate).status == 200

    assert paths == {}


def test_a_released_orphan_takes_no_locks():
    (shop, _), now = stocked_shop(), timezone.now()
    payment = {"handler": "stripe", "reference": "pi_lost", "amount": 3000, "currency": "usd"}
    OrphanCharge.objects.create(merchant_id=shop.id, made_at=now, released_at=now, **payment)

    with locking_paths() as paths:
        assert shop.complete(open_cart(shop), "buy").status == 200

    assert paths == {}


def test_a_signed_in_buyers_settle_locks_the_stock_last():
    shop, _ = stocked_shop()
    add_public_keys(shop)
    assistant, statements = Assistant.of(shop), []

    def record(execute, sql, *arguments):
        statements.append(sql)
        return execute(sql, *arguments)

    with locking_paths() as paths, connection.execute_wrapper(record):
        assert not assistant.buyer_pays(assistant.cart())["error"]

    deduction = max(at for at, sql in enumerate(statements) if "deduct_stock" in sql)
    assert paths == {"settle: query": 1}
    assert "INSERT INTO orders_order " in statements[deduction + 1]


def test_the_indexer_leaves_a_checkout_alone_during_its_provider_call(before, monkeypatch):
    monkeypatch.setattr(indexer, "CHECKOUT_DELAY", timedelta(days=-1))
    shop, _ = stocked_shop()
    paid, waiting, indexed = open_cart(shop), open_cart(shop), []

    def index():
        indexer.index_orders(time_limit=timedelta(minutes=1))
        rows = CheckoutSession.objects.filter(merchant=shop.id).values_list("id", "search")
        indexed.extend(checkout for checkout, terms in rows if terms)

    before(submit, "settle", index)

    assert (shop.complete(paid, "buy").status, indexed) == (200, [waiting])


def test_the_metric_names_each_reason(before):
    shop, _ = stocked_shop()
    cart = open_cart(shop)
    assert shop.complete(cart, "first", "pm_card_chargeDeclined").status == 402
    before(submit, "settle", partial(Product.objects.filter(merchant=shop.id).update, stock=1))

    with locking_paths() as paths:
        assert shop.complete(cart, "second").json()["status"] == "created"

    assert paths == {"accept: declined": 1, "settle: changed": 1}
