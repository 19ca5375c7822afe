"""Each movement is booked exactly once, and a report never silently lacks one."""

from datetime import timedelta
from importlib import import_module
from threading import Event

import pytest
from django.db import connection, transaction
from django.db.models import Q

from orders.journal import book as booking
from orders.journal.book import book
from orders.models import JournalRow, Merchant, Order, UnbookedOrder
from tests.orders.erasure.scans import erase
from tests.orders.journal.test_finished_months import COFFEE, figures, journal
from tests.orders.printing.reading import text_of
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.orders.reconciliation.test_spending import kinds, run_nightly
from tests.orders.reconciliation.test_stores import connect
from tests.orders.reports.test_month_end import ALL_TIME
from tests.orders.reports.test_offline_tax import MUGS, pay_another_way
from tests.orders.ui.test_exports import csv_rows, download_export
from tests.support.database.threads import Threads
from tests.support.providers.journal import journal_of
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.german_shop import buy, open_roastery
from tests.support.shops.months import end_month, month, month_file, without_triggers
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow


@pytest.fixture
def shop(acme, stripe):
    return open_roastery(acme)


def booked(shop):
    rows = JournalRow.objects.filter(merchant=shop.id, line=1).order_by("id")
    return list(rows.values_list("type", flat=True))


def forget_journal(shop):
    without_triggers("orders_journalrow", "DELETE FROM {} WHERE merchant_id = %s", shop.id)
    UnbookedOrder.objects.filter(merchant=shop.id).delete()


class TestTheBookkeepersJournal:
    @pytest.mark.fast
    def test_splits_each_movement_by_rate_in_the_file_and_over_rest(self, shop):
        order = buy(shop)
        refund = shop.order_action(order.id, "refund", MUGS).json()["reference"]

        rows = journal_of(shop)

        names = ("type", "entry", "country", "tax_rate", "net_amount", "tax_amount", "amount")
        assert [tuple(row[name] for name in names) for row in rows] == [
            ("capture", 1, "DE", "7", 3084, 216, 3300),
            ("capture", 1, "DE", "19", 1664, 316, 1980),
            ("refund", 2, "DE", "19", -1513, -287, -1800),
        ]
        names = ("order_number", "reference", "tax_rate", "amount_net", "amount_tax", "amount")
        assert journal(shop, *names)[1:] == [
            (order.number, "", "19", "16.64", "3.16", "19.80"),
            (order.number, refund, "19", "-15.13", "-2.87", "-18.00"),
        ]

    def test_has_the_money_of_a_sale_with_three_taxes_once(self, acme, stripe, woo):
        for priority, (name, rate) in enumerate([("State", "6"), ("County", "1"), ("City", "2.5")]):
            woo.add_tax_rate(rate, name=name, priority=priority + 1)
        self.sell(acme, woo, beans="25.00", mug="25.00", postage="0.00")

        assert journal(acme, "tax_name", "amount_net", "amount_tax", "amount") == [
            ("State", "100.00", "6.00", "106.00"),
            ("County", "100.00", "1.00", "1.00"),
            ("City", "100.00", "2.50", "2.50"),
        ]

    @pytest.mark.extended
    def test_returns_a_small_refunds_money_from_the_tax_that_has_it(self, acme, stripe, woo):
        woo.add_tax_rate("6", name="State", priority=1)
        woo.add_tax_rate("0.25", name="County", priority=2)
        order = self.sell(acme, woo, beans="25.00", mug="25.00", postage="0.00")

        assert acme.order_action(order.id, "refund", {"amount": 150}).status == 200

        assert journal(acme, "tax_name", "amount")[2:] == [("State", "-1.50"), ("County", "0.00")]

    def test_gives_no_rate_an_amount_that_the_store_did_not_state(self, acme, stripe, woo):
        woo.add_tax_rate("19")
        woo.add_tax_rate("7", tax_class="reduced-rate")
        self.sell(acme, woo, beans="50.00", mug="0.04", postage="5.00")

        assert sorted(journal(acme, "tax_rate", "amount_tax", "amount")) == [
            ("", "0.00", "105.08"),
            ("19", "0.97", "0.97"),
            ("7", "7.00", "7.00"),
        ]

    def sell(self, shop, woo, *, beans, mug, postage):
        woo.add_product("BEANS", beans, **({"tax_class": "reduced-rate"} if beans != mug else {}))
        woo.add_product("MUG", mug)
        woo.add_shipping("Post", postage)
        connect(shop, woo)
        return buy(shop)

    @pytest.mark.extended
    def test_is_filtered_by_date_and_order_and_paged(self, shop, rival):
        earlier = buy(shop)
        end_month(shop)
        later, first = buy(shop), f"{month()}-01"
        rival.bought()

        def orders(query):
            return {row["order_id"] for row in journal_of(shop, query)}

        assert orders(f"&since={first}") == orders(f"&order_id={later.id}") == {later.id}
        assert orders(f"&until={journal_of(shop)[0]['date']}") == {earlier.id}
        page = shop.get("{m}/journal?limit=3").json()
        rest = shop.get(f"{{m}}/journal?cursor={page['next_cursor']}").json()
        assert page["data"] + rest["data"] == journal_of(shop)
        assert len(journal_of(shop)) == 4

    @pytest.mark.parametrize("query", ["since=December", "until=2026-02-30", "livemode=yes"])
    def test_rejects_a_bad_filter(self, shop, query):
        response = shop.get(f"{{m}}/journal?{query}")

        assert (response.status, list(response.json()["errors"])) == (400, [query.split("=")[0]])

    def test_of_a_live_merchant_has_test_orders_only_on_request(self, shop):
        buy(shop)
        Merchant.objects.filter(id=shop.id).update(is_live=True)

        assert (journal_of(shop), journal(shop, "type")) == ([], [])
        assert len(journal_of(shop, "&livemode=false")) == 2

    @pytest.mark.extended
    def test_is_unchanged_by_an_erasure(self, shop):
        order = buy(shop)
        shop.order_action(order.id, "refund", MUGS)
        shop.order_action(order.id, "ship", {})
        before = journal_of(shop)

        erase(shop.id, "--email", "eva@example.com", "--yes")
        shop.order_action(order.id, "refund", {"amount": 100})

        assert Order.objects.get(id=order.id).buyer.get("email") != "eva@example.com"
        assert journal_of(shop)[:3] == before
        assert {(row["country"], row["is_correction"]) for row in journal_of(shop)} == {
            ("DE", False)
        }


class TestExactlyOnce:
    @pytest.mark.fast
    def test_after_a_batch_that_failed_before_its_commit(self, shop):
        buy(shop)
        with transaction.atomic():
            book()
            assert booked(shop) == ["capture"]
            transaction.set_rollback(True)

        assert (book(), book(), booked(shop)) == (0, 0, ["capture"])

    def test_with_several_workers(self, shop, monkeypatch):
        monkeypatch.setattr(booking, "BATCH_SIZE", 2)
        for _ in range(7):
            buy(shop)

        with Threads(4) as threads:
            runs = [threads.submit(book) for _ in range(4)]
            assert [run.result(TEST_TIMEOUT) for run in runs] == [0] * 4

        assert booked(shop) == ["capture"] * 7

    def test_when_a_refund_arrives_during_the_batch(self, shop, monkeypatch):
        order, has_read, may_write = buy(shop), Event(), Event()
        pending_rows = booking.pending_rows

        def slowly(changes):
            rows = pending_rows(changes)
            has_read.set()
            may_write.wait(0.7)
            return rows

        monkeypatch.setattr(booking, "pending_rows", slowly)
        with Threads(1) as threads:
            run = threads.submit(book)
            assert has_read.wait(TEST_TIMEOUT)
            assert shop.order_action(order.id, "refund", MUGS).status == 200
            may_write.set()
            run.result(TEST_TIMEOUT)
        book()

        assert booked(shop) == ["capture", "refund"]


class TestAnIncompleteJournal:
    def test_is_named_in_every_report_until_it_is_filled(self, shop, monkeypatch):
        for _ in range(8):
            buy(shop)
        monkeypatch.setattr(booking, "BATCH_SIZE", 1)
        monkeypatch.setattr(booking, "REPORT_TIME_LIMIT", timedelta(0))
        viewer = member_of(shop, "viewer")

        for left, page in enumerate(["dashboard", "totals", f"month-end?month={month()}"]):
            assert f"incomplete. {7 - left} orders are" in text_of(viewer.see(f"/orders/{page}"))
        rows = {row["type"]: row for row in month_file(shop)}
        assert {"sales", "tax"} <= set(rows["total"]["incomplete"].split())
        assert "4 orders are" in rows["note"]["notes"]
        *_, note = csv_rows(download_export("viewer", shop, file="journal", **ALL_TIME))
        assert note["date"].startswith("Not complete: 3 orders")
        *_, note = csv_rows(download_export("viewer", shop, file="money-movements", **ALL_TIME))
        assert note["date"].startswith("Not complete: 2 orders")
        assert shop.get("{m}/journal").headers["Journal-Incomplete"] == "true"

        book()

        assert "Journal-Incomplete" not in shop.get("{m}/journal").headers
        assert figures(shop, "payments")["total"] == ["8"]

    def test_lacks_only_the_order_that_cannot_be_booked(self, shop):
        buy(shop), (damaged := buy(shop)), buy(shop)
        without_triggers(
            "orders_checkoutsession",
            "UPDATE {} SET pricing = jsonb_set(pricing, %s, '[{{}}]') WHERE id = %s",
            ["quote", "lines"],
            damaged.checkout_id,
        )

        assert (book(Q(merchant=shop.id)), booked(shop)) == (1, ["capture"] * 2)
        assert "1 order is still" in month_file(shop)[-1]["notes"]
        end_month(shop)
        assert "LOOK journal_differs" in reconciled(shop)[0]
        UnbookedOrder.objects.filter(merchant=shop.id).delete()


@pytest.mark.extended
class TestReconciliation:
    @pytest.mark.parametrize("column", ["amount", "tax"])
    def test_finds_a_row_that_differs_from_its_order(self, shop, rival, column):
        buy(shop)
        assert reconciled(shop)[1] is False
        change = f"UPDATE {{}} SET {column} = {column} + %s WHERE merchant_id = %s"  # noqa: S608

        without_triggers("orders_journalrow", change, 1, shop.id)

        assert "LOOK journal_differs" in reconciled(shop)[0]
        assert (kinds(shop), reconciled(rival)[1]) == (["journal_differs"], False)
        without_triggers("orders_journalrow", change, -1, shop.id)
        assert (reconciled(shop)[1], kinds(shop)) == (False, [])

    @pytest.mark.usefixtures("alone")
    def test_finds_a_missing_order_every_night(self, shop, stripe):
        buy(shop)
        forget_journal(shop)

        run_nightly(stripe)

        assert kinds(shop) == ["journal_differs"]


class TestAnUpgrade:
    """The orders are those of 0.5.0, without a journal, and last month is filed."""

    def upgrade(self, shop):
        forget_journal(shop)
        with connection.schema_editor(atomic=False) as editor:
            import_module("orders.migrations.0216_queue_earlier_orders").queue(None, editor)

    @pytest.mark.extended
    def test_leaves_a_late_refund_in_the_month_that_reported_it(self, shop, stripe):
        order = buy(shop, card="pm_card_pendingRefund")
        refund = shop.order_action(order.id, "refund", MUGS).json()["reference"]
        stripe.end_refund(refund, "pending")
        end_month(shop)
        stripe.end_refund(refund, "succeeded")
        shop.catch_up()

        self.upgrade(shop)

        assert figures(shop, "refunds", ago=1)["total"] == ["18.00"]
        assert journal_of(shop, f"&since={month()}-01") == []

    def test_corrects_a_double_deduction_in_the_current_month(self, shop, stripe):
        order = buy(shop)
        pay_another_way(shop, stripe, order, MUGS)
        stripe.dispute(order.payment_reference, account=shop.account)
        shop.catch_up()
        end_month(shop)

        self.upgrade(shop)

        assert figures(shop, "tax_to_report", ago=1)["total"] == ["-2.87"]
        assert figures(shop, "disputes", "tax_to_report")["total"] == ["0.00", "2.87"]

    @pytest.mark.extended("assign")
    @pytest.mark.parametrize("action", ["assign", "restock"])
    def test_keeps_the_past_of_an_order_that_changes_before_it_is_booked(self, shop, action):
        order = buy(shop)
        shop.order_action(order.id, "refund", {"amount": 1800})
        end_month(shop)
        self.upgrade(shop)

        assert shop.order_action(order.id, action, MUGS).status == 200

        taxes = [figures(shop, "tax_refunded", ago=ago)["total"] for ago in (1, 0)]
        assert taxes == [["1.82"], ["1.05"]]

    def test_keeps_the_tax_of_an_earlier_partial_capture(self, shop):
        order = buy(shop, capture="manual")
        shop.order_action(order.id, "capture", COFFEE)
        order.refresh_from_db(fields=["item_refunds"])
        del order.item_refunds[0]["retaxes_shipping"]
        Order.objects.filter(id=order.id).update(item_refunds=order.item_refunds)
        end_month(shop)

        self.upgrade(shop)

        assert figures(shop, "tax", ago=1)["total"] == ["2.45"]
        assert journal_of(shop, f"&since={month()}-01") == []
