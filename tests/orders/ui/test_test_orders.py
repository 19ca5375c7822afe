"""Test orders are marked, and a live merchant's reports and queues leave them out."""

from datetime import timedelta
from importlib import import_module

import pytest
from django.apps import apps
from django.db import connection
from django.test import Client
from django.utils import timezone

from idempotency import request_log
from orders.core.buyers.buyer_links import buyer_url
from orders.models import DailyRollup, Merchant, Order, ProviderCredential
from orders.purchases.purchase_lists import PurchaseFilters
from orders.reports import attempt_rollups
from orders.reports.attempt_counts import Attempts, attempt_counts
from orders.reports.period_totals import read_period, totals_of
from orders.reports.rollups import roll_up
from orders.ui.purchases.purchase_tabs import tabs_of
from tests.orders.api.payments import payment_of
from tests.orders.models.balances import a_balance_transaction
from tests.orders.models.rows import a_merchant
from tests.orders.reports.test_period_totals import (
    JULY,
    JUNE,
    around_now,
    june,
    reconciled,
    sold,
    sync,
)
from tests.orders.ui.dashboard.test_page import DECLINE, buyers, named, totals
from tests.orders.ui.purchases.test_ship_many import preview_batch
from tests.orders.ui.states import findings, priced
from tests.orders.ui.test_exports import csv_rows, download_export
from tests.support.providers.modes import go_live
from tests.support.shops.shop import new_key
from tests.support.shops.users import member_of, staff_of

MARK = ">Test</span>"


def queue_counts(shop):
    tabs = tabs_of(PurchaseFilters(merchants=[shop.id]))
    return {tab.label: tab.count.number for tab in tabs if tab.count and tab.count.number}


def marked_pages(user, order_id):
    """Return whether the list, the search, the order and its customer show the badge."""
    paths = ("?mode=all", "search?q=tess", order_id, f"{order_id}/customer")
    return {MARK in user.see(f"/orders/{path}") for path in paths}


@pytest.mark.sample("goes live")
@pytest.mark.parametrize("change", ["goes live", "has a real order", "loses the banner"])
def test_the_badge_appears_once_the_banner_does_not_cover_every_order(acme, change):
    other, order_id = acme.bought(), acme.bought(**named("tess"))
    acme.bought(discount_amount=3500)  # a free order has no mode
    viewer = member_of(acme, "viewer")
    assert marked_pages(viewer, order_id) == {False}

    if change == "goes live":
        go_live(acme)
    elif change == "has a real order":
        Order.objects.filter(id=other).update(livemode=True)
    else:
        ProviderCredential.objects.filter(merchant=acme.id).update(is_disabled=True)

    assert marked_pages(viewer, order_id) == {True}


def test_a_test_order_is_recognisable_before_the_merchant_is_live(acme):
    order = Order.objects.get(id=acme.bought(**named("tess")))

    page = member_of(acme, "manager").see(f"/orders/{order.id}")

    assert "Test mode." in page
    assert "Ship the order." in page
    finance = staff_of("finance")
    for path in (
        f"orders/operation/?merchant={acme.id}&mode=test",
        f"orders/operation/{order.operations.get().id}/",
        f"purchases/?merchant={acme.id}",
        f"purchases/{order.id}/customer/",
    ):
        assert finance.see(f"/admin/{path}").count(MARK) == 1, path
    acme.checkout()  # an unpaid checkout has no mode
    assert finance.see(f"/admin/orders/checkoutsession/?merchant={acme.id}").count(MARK) == 1
    link = buyer_url(order.checkout_id, actor=order.actor, base_url="http://testserver")
    assert "This is a test order" in Client().get(link).text
    for file in ("orders", "operations", "money-movements"):
        assert [
            row["livemode"] for row in csv_rows(download_export("viewer", acme, file=file))
        ] == ["false"]


class TestALiveMerchant:
    def test_lists_test_purchases_only_on_request(self, acme):
        test = acme.bought(**named("tess"))
        acme.complete(acme.checkout(**named("dee")), new_key(), DECLINE)
        unknown = acme.bought(**named("una"))
        go_live(acme)
        Order.objects.filter(id=unknown).update(livemode=None)
        live = acme.buy(handler="paypal", **named("liv"))
        manager = member_of(acme, "manager")

        for query, expected in {
            "": {"liv", "una"},
            "mode=test": {"tess", "dee"},
            "mode=all": {"liv", "una", "tess", "dee"},
            "q=tess": {"tess"},
            "q=tess&queue=to_ship": set(),
        }.items():
            assert buyers(manager.see(f"/orders/?{query}")) == expected, query
            exported = csv_rows(manager.client.post(f"/orders/export?{query}"))
            assert {row["buyer_name"] for row in exported} == expected, query
        assert 'href="?mode=test"' in manager.see("/orders/")
        finance = staff_of("finance")
        for mode, expected in {"": {live, unknown}, "test": {test}}.items():
            file = finance.client.post(f"/admin/export/orders/?merchant={acme.id}&mode={mode}")
            assert {row["order_id"] for row in csv_rows(file)} == expected
        assert len(acme.orders()) == 3
        for livemode, order_id in {"true": live, "false": test}.items():
            assert [order["order_id"] for order in acme.orders(livemode=livemode)] == [order_id]
        assert acme.get("{m}/orders?livemode=maybe").status == 400

    def test_has_no_work_to_do_for_test_orders(self, acme):
        test, _ = acme.bought(**named("tess")), acme.bought(**named("tess"))
        acme.bought(capture="manual", **named("al"))
        assert queue_counts(acme) == {"To ship": 2, "Authorised": 1, "Likely duplicates": 2}

        go_live(acme)

        assert (queue_counts(acme), findings(acme)) == ({}, {})
        live, manager = acme.buy(handler="paypal", **named("tess")), member_of(acme, "manager")
        assert (queue_counts(acme), findings(acme)) == ({"To ship": 1}, {})
        assert "same items and price" not in manager.see(f"/orders/{live}")
        assert "<dt>Captured</dt><dd>35.00 USD</dd>" in manager.see(f"/orders/{test}/customer")

    def test_is_not_advised_to_ship_a_test_order(self, acme):
        test, manager = acme.bought(), member_of(acme, "manager")
        earlier_preview, _ = preview_batch(manager, f"{test}, TRACK-1")

        go_live(acme)

        page = manager.see(f"/orders/{test}")
        assert "Ship the order" not in page
        assert "To ship" not in page
        for text in (page, manager.see(f"/orders/{test}/ship"), preview_batch(manager, test)[1]):
            assert "Do not ship" in text
        manager.client.post(earlier_preview)
        assert acme.order(test)["status"] == "confirmed"

    @pytest.mark.extended
    def test_reports_only_real_money(self, acme, stripe):
        refunded, disputed = acme.bought(), acme.bought()
        acme.bought(capture="manual")
        acme.order_action(refunded, "refund", {"amount": 500})
        stripe.dashboard_refund(payment_of(acme, refunded), account=acme.account)
        stripe.dispute(payment_of(acme, disputed), account=acme.account)
        acme.bought(**priced(90_000))
        acme.post_events(stripe)
        stripe.pay_out(acme.account)

        go_live(acme)

        assert reconciled(sync(acme), **around_now()) == ({}, {})
        live = acme.buy(handler="paypal")
        amounts, reconciliations = reconciled(sync(acme), **around_now())
        assert amounts["usd"].net == 3500
        assert list(reconciliations["usd"].differences.values()) == [-3500]  # not in any balance
        assert totals(member_of(acme, "viewer").see("/orders/dashboard"))["gross"] == "35.00 USD"
        for file in ("orders", "operations"):
            rows = csv_rows(download_export("viewer", acme, file=file))
            assert [(row["order_id"], row["livemode"]) for row in rows] == [(live, "true")]
        assert not any(
            row["type"] for row in csv_rows(download_export("viewer", acme, file="money-movements"))
        )


class TestRollups:
    @pytest.mark.extended
    def test_of_money_follow_the_merchants_mode(self):
        merchant = a_merchant()
        for livemode in (True, False, None):
            sold(merchant, june(2), livemode=livemode)

        for merchant.is_live, payments in [(False, 3), (True, 2), (False, 3)]:
            assert totals_of(read_period(merchant, **JUNE))[0].total.payments == payments
            roll_up(merchant, now=JULY)
            assert DailyRollup.objects.get(merchant=merchant).count == payments
            assert totals_of(read_period(merchant, **JUNE))[0].total.payments == payments

    def test_of_attempts_follow_the_merchants_mode(self, acme):
        checkout, key = acme.checkout(), new_key()
        acme.complete(checkout, new_key(), DECLINE)
        acme.complete(checkout, key)
        acme.complete(checkout, key)
        request_log.flush_and_wait()
        go_live(acme)
        merchant, now = Merchant.objects.get(id=acme.id), timezone.now()

        for _ in ("from the rows", "from the rollups"):
            for merchant.is_live, expected in [(True, {}), (False, {"usd": Attempts(1, 1, 1)})]:
                days = attempt_counts(merchant, **around_now(), now=now).days
                assert {code: sum(days[code].values(), Attempts()) for code in days} == expected
            attempt_rollups.roll_up(merchant, now=now + timedelta(days=2))


def test_the_upgrade_marks_only_provable_test_balance_transactions():
    merchant = a_merchant()
    test, unknown = (sold(merchant, june(1), livemode=mode) for mode in (False, None))
    for reference, fields in {
        "test charge": {"payment": test.payment_reference, "payout": "po_1", "read_at": june(2)},
        "test fee": {"kind": "fee", "read_at": june(2)},
        "test payout": {"kind": "payout", "payout": "po_1", "read_at": june(3)},
        "charge": {"payment": unknown.payment_reference, "read_at": june(4)},
        "fee": {"kind": "fee", "read_at": june(5)},
    }.items():
        a_balance_transaction(merchant=merchant, reference=reference, **fields)

    import_module("orders.migrations.0137_mark_test_balances").backfill(
        apps, connection.schema_editor()
    )

    marked = merchant.balance_transactions.filter(livemode=False)
    assert {row.reference for row in marked} == {"test charge", "test fee", "test payout"}
