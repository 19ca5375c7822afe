"""Totals count each movement on its own date, and reconcile with Money movements."""

from __future__ import annotations

from collections import Counter
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from importlib import import_module

import pytest
from django.db import connection, transaction
from django.db.models import F
from django.utils import timezone

from orders.journal.book import book
from orders.models import (
    BalanceReading,
    DailyRollup,
    ExternalMovement,
    Merchant,
    Operation,
    Order,
    UnbookedOrder,
)
from orders.reconciliation.read_balances import read_balance
from orders.reports import reconcile_totals
from orders.reports.money_movements import overdue_balances
from orders.reports.period_totals import read_period, totals_of
from orders.reports.rollups import roll_up
from tests.orders.api.payments import payment_of, stripe_client
from tests.orders.models.balances import a_balance_transaction
from tests.orders.models.rows import (
    a_checkout,
    a_merchant,
    advance_to,
    an_external_movement,
    an_operation,
    an_order,
)
from tests.orders.reconciliation.test_balances import exported
from tests.orders.ui.test_other_providers import without_balance_report
from tests.support.database.threads import Threads
from tests.support.runner.timeouts import TEST_TIMEOUT

pytestmark = pytest.mark.slow

JUNE = {"first": date(2025, 6, 1), "last": date(2025, 6, 30)}
JULY = datetime(2025, 7, 20, tzinfo=UTC)


def june(day, hour=12, minute=0):
    return datetime(2025, 6, day, hour, minute, tzinfo=UTC)


def sold(merchant, at, **fields):
    checkout = a_checkout(merchant=merchant, currency=fields.get("currency", "usd"))
    return an_order(checkout=checkout, created_at=at, **{"payment_handler": "stripe", **fields})


def refund(order, amount, at):
    operation = an_operation(
        type="refund", checkout=order.checkout, order=order, amount=amount, created_at=at
    )
    advance_to(operation, "submitting")
    times = {"submitted_at": at, "settled_at": at}
    Operation.objects.filter(id=operation.id).update(status="succeeded", **times)
    return Operation.objects.filter(id=operation.id)


def read_until(merchant, at):
    BalanceReading.objects.create(
        merchant=merchant, handler="stripe", begins_at=at, read_until=at, due_at=at
    )


def reconciled(merchant, **days):
    period = read_period(merchant, **days)
    totals = totals_of(period)
    return {summary.currency: summary.total for summary in totals}, reconcile_totals.reconcile(
        period, totals
    )


def around_now():
    today = timezone.now().date()
    return {"first": today - timedelta(days=2), "last": today + timedelta(days=2)}


def sync(shop):
    merchant = Merchant.objects.get(id=shop.id)
    read_balance(merchant, time_limit=timedelta(seconds=TEST_TIMEOUT))
    return merchant


class TestAMovement:
    def test_counts_on_its_own_day_in_the_merchants_time_zone(self):
        merchant = a_merchant(time_zone="Asia/Kolkata")
        order = sold(merchant, datetime(2025, 5, 20, tzinfo=UTC))
        sold(merchant, datetime(2025, 5, 30, tzinfo=UTC), captured_at=june(2))
        refund(order, 500, june(3, 18, 29))
        refund(order, 700, june(3, 18, 30)).update(reversed_at=june(9))

        [usd] = totals_of(read_period(merchant, **JUNE))

        days = {day.day: (sums.gross, sums.refunds) for day, sums in usd.days.items()}
        assert days == {2: (3500, 0), 3: (0, 500), 4: (0, 700), 9: (0, -700)}
        assert (usd.total.net, usd.total.fees) == (3000, None)


@pytest.mark.extended
def test_the_migration_dates_earlier_captures(acme, stripe):
    via_sarvex, via_provider, automatic = (
        acme.bought(capture="manual"),
        acme.bought(capture="manual"),
        acme.bought(),
    )
    acme.order_action(via_sarvex, "capture")
    stripe_client(acme, stripe).v1.payment_intents.capture(payment_of(acme, via_provider))
    acme.post_events(stripe)
    orders = Order.objects.filter(merchant=acme.id)
    orders.update(captured_at=None)

    migration = import_module("orders.migrations.0111_ledger_indexes")
    with connection.cursor() as cursor:
        cursor.execute(migration.DATE_CAPTURES, [[via_sarvex, via_provider, automatic]])

    assert set(orders.exclude(captured_at=None).values_list("id", flat=True)) == {
        via_sarvex,
        via_provider,
    }


class TestAWonDispute:
    def test_keeps_its_days_without_an_audit_log(self):
        order = sold(a_merchant(), june(1))
        won = {"kind": "dispute", "status": "won", "created_at": june(2), "updated_at": june(9)}
        an_external_movement(order=order, withdrawn_at=june(4), **won)
        an_external_movement(order=order, **won)  # a closed inquiry

        [usd] = totals_of(read_period(order.merchant, **JUNE))

        days = {day.day: sums.disputes for day, sums in usd.days.items()}
        assert days == {1: 0, 4: 1000, 9: -1000}

    @pytest.mark.extended
    def test_is_dated_alike_by_the_event_and_the_migration(self, acme, stripe):
        dispute = stripe.dispute(payment_of(acme, acme.bought()), account=acme.account)
        acme.post_events(stripe)
        stripe.move_dispute(dispute["id"], "won")
        acme.post_events(stripe)
        rows = ExternalMovement.objects.filter(merchant=acme.id)
        won = rows.get()
        assert (won.status, won.withdrawn_at) == ("won", won.created_at)
        rows.update(withdrawn_at=None)

        migration = import_module("orders.migrations.0116_date_dispute_withdrawals")
        with connection.cursor() as cursor:
            cursor.execute(migration.DATE_WITHDRAWALS, [[won.id]])

        assert rows.get().withdrawn_at == won.created_at


def test_an_overdue_balance_leaves_fees_and_payouts_incomplete():
    merchant = a_merchant()
    sold(merchant, june(2))
    a_balance_transaction(merchant=merchant, made_at=june(2))
    read_until(merchant, june(10))
    BalanceReading.objects.filter(merchant=merchant).update(begins_at=june(1))

    [usd] = totals_of(read_period(merchant, **JUNE))

    assert (usd.total.fees_complete, usd.days[date(2025, 6, 2)].fees_complete) == (False, True)
    for end, now, overdue in [
        (JULY, june(10, 18), {}),
        (JULY, june(11), {"stripe": june(10)}),
        (june(10, 13), JULY, {"stripe": june(10)}),
        (june(10, 13), june(10, 14), {"stripe": june(10)}),
        (june(9), JULY, {}),
    ]:
        assert overdue_balances(merchant.id, begin=june(1), end=end, now=now) == overdue


class TestRollups:
    @pytest.mark.parametrize("day", [2, 5])  # a day with a rollup, and one without
    def test_leave_no_gap_when_invalidated_between_batches(self, monkeypatch, day):
        merchant = a_merchant()
        for sale_day in (1, 2, 20):
            sold(merchant, june(sale_day))
        book()
        try_lock, batches = DailyRollup.try_lock, []

        def interrupted(merchant_id, source):
            batches.append(source)
            if batches == ["booked", "booked"]:
                sold(merchant, june(day))
                book()
            return try_lock(merchant_id, source)

        monkeypatch.setattr(DailyRollup, "try_lock", interrupted)
        roll_up(merchant, now=JULY)

        rollups = DailyRollup.objects.filter(merchant=merchant)
        assert sum(rollups.values_list("count", flat=True)) == 4

    def test_yield_to_an_uncommitted_invalidation(self):
        merchant = a_merchant()
        sold(merchant, june(1))
        book()

        with Threads(1) as threads, transaction.atomic():
            DailyRollup.invalidate(merchant.id, "booked", since=june(1))
            threads.submit(roll_up, merchant, now=JULY).result(TEST_TIMEOUT)

        assert not DailyRollup.objects.filter(merchant=merchant).exists()

    def test_change_no_total_as_days_are_added_and_the_time_zone_changes(self):
        merchant = a_merchant(time_zone="America/New_York")
        for day in (1, 2, 2, 20, 30):
            order = sold(merchant, june(day, 2), currency="jpy" if day == 20 else "usd")
            a_balance_transaction(merchant=merchant, reference=order.id, made_at=june(day, 2))
        sold(merchant, june(1), captured_at=june(5))
        refund(order, 500, june(30))
        read_until(merchant, june(20, 1))

        for zone, now in [
            ("America/New_York", june(10)),
            ("America/New_York", JULY),
            ("UTC", JULY),
        ]:
            merchant.time_zone = zone
            before = totals_of(read_period(merchant, **JUNE)), reconciled(merchant, **JUNE)
            roll_up(merchant, now=now)
            assert (
                totals_of(read_period(merchant, **JUNE)),
                reconciled(merchant, **JUNE),
            ) == before

        DailyRollup.objects.filter(merchant=merchant, kind="refund").update(amount=-1)
        assert totals_of(read_period(merchant, **JUNE))[0].total.refunds == 1, (
            "the rollup is not used"
        )

    def test_include_a_refund_that_succeeds_later_in_its_month(self):
        merchant = a_merchant()
        order = sold(merchant, june(1))
        refund(order, 700, june(5))
        book()
        roll_up(merchant, now=june(20))

        refund(order, 500, june(2))
        UnbookedOrder.objects.create(order=order, merchant=merchant, changed_at=june(20))

        [usd] = totals_of(read_period(merchant, **JUNE))
        assert (usd.total.refunds, usd.days[date(2025, 6, 2)].refunds) == (1200, 500)


class TestTheReconciliation:
    def test_agrees_with_the_export_and_names_pending_sums(self, acme, stripe):
        bounced, outside, disputed, won, inquiry = (acme.bought() for _ in range(5))
        acme.order_action(acme.bought(capture="manual"), "capture", {"amount": 2000})
        pending = acme.order_action(acme.bought("pm_card_pendingRefund"), "refund", {"amount": 300})
        stripe.end_refund(pending.json()["reference"], "pending")  # stops the simulator's timer
        acme.bought(capture="manual")
        stripe.end_refund(acme.order_action(bounced, "refund").json()["reference"], "failed")
        stripe.dashboard_refund(payment_of(acme, outside), 500, account=acme.account)
        disputes = [
            stripe.dispute(payment_of(acme, order_id), reason=reason, account=acme.account)["id"]
            for order_id, reason in [
                (disputed, "fraudulent"),
                (won, "fraudulent"),
                (inquiry, "inquiry"),
            ]
        ]
        acme.post_events(stripe)
        stripe.move_dispute(disputes[1], "won")
        stripe.move_dispute(disputes[2], "warning_closed")
        acme.post_events(stripe)
        [payout] = stripe.pay_out(acme.account)
        totals, before = reconciled(Merchant.objects.get(id=acme.id), **around_now())
        assert totals["usd"].fees is None
        assert before["usd"].differences == {"Not yet reported by Stripe": -19_000}

        totals, after = reconciled(sync(acme), **around_now())

        usd, rows = totals["usd"], exported(acme)
        assert (usd.gross, usd.refunds, usd.disputes) == (23_000, 500, 3500)
        assert (usd.authorised, usd.pending_refunds, usd.payouts) == (3500, 300, payout["amount"])
        assert (usd.fees, usd.fees_complete) == (sum(Decimal(r["fee"]) for r in rows) * 100, True)
        assert after["usd"].differences == {reconcile_totals.PENDING_REFUNDS: -300}
        assert after["usd"].movements_net == sum(Decimal(row["net"]) for row in rows) * 100
        assert Order.objects.filter(merchant=acme.id, captured_at__gte=F("created_at")).count() == 1

    def test_movement_reported_before_its_event_is_not_a_discrepancy(self, acme, stripe):
        bounced, disputed = acme.bought(), acme.bought()
        refund_id = acme.order_action(bounced, "refund", {"amount": 1000}).json()["reference"]
        stripe.end_refund(refund_id, "failed")
        stripe.dispute(payment_of(acme, disputed), account=acme.account)
        merchant = sync(acme)
        acme.post_events(stripe)
        assert acme.order_action(bounced, "refund", {"amount": 1000}).status == 200
        acme.bought()

        _, reconciliation = reconciled(merchant, **around_now())

        assert reconciliation["usd"].differences == {"Not yet reported by Stripe": 1000 - 3500}

    def test_names_every_other_discrepancy(self, monkeypatch):
        without_balance_report(monkeypatch, "paypal")
        merchant = a_merchant()
        sold(merchant, june(2), payment_handler="paypal")
        sold(merchant, june(3), currency="eur", payment_reference=f"pi_{merchant.id}")
        sold(merchant, june(25))
        late = sold(merchant, JULY, payment_reference=f"pi_late_{merchant.id}")
        read_until(merchant, june(20))
        for number, fields in enumerate(
            [
                {"payment": f"pi_{merchant.id}", "gross": 3800},
                {"payment": "pi_of_another_system", "gross": 900},
                {"payment": late.payment_reference, "fee": 0},
                {"kind": "other", "gross": -100, "fee": 0},
                {"kind": "fee", "gross": -200, "fee": 0},
            ]
        ):
            a_balance_transaction(merchant=merchant, reference=number, made_at=june(3), **fields)

        totals, reconciliation = reconciled(merchant, **JUNE)

        assert (totals["usd"].fees, totals["usd"].fees_complete) == (331, False)
        assert reconciliation["usd"].differences == {
            "Processed by PayPal, which does not report money movements": -3500,
            "Not yet reported by Stripe": -3500,
            "Converted from EUR": 3800,
            reconcile_totals.WITHOUT_ORDER: 900 - 131,
            reconcile_totals.OTHER_PERIOD: 3500,
            reconcile_totals.ADJUSTMENTS: -100,
        }
        assert reconciliation["eur"].differences == {"Settled in another currency": -3500}


class TestAPayoutsRows:
    def sums(self, shop):
        sync(shop)
        sums = Counter()
        for row in exported(shop):
            sums[row["payout"]] += Decimal(row["net"]) * 100
        return {payout: amount for payout, amount in sums.items() if amount}

    def test_sum_to_the_payout_amount(self, acme, stripe):
        def sell(amount):
            acme.bought(
                shipping_amount=0,
                line_items=[{"sku": "A", "name": "A", "quantity": 1, "unit_amount": amount}],
            )

        sell(10_020)
        [failed] = stripe.pay_out(acme.account)
        assert self.sums(acme) == {failed["id"]: 9700}
        stripe.return_payout(failed["id"])
        assert self.sums(acme) == {"": 9700}
        sell(4974)
        [second] = stripe.pay_out(acme.account)
        assert self.sums(acme) == {second["id"]: 14_500}

        stripe.return_payout(second["id"], "canceled")
        [manual] = stripe.pay_out(acme.account, amount=2000)
        [third] = stripe.pay_out(acme.account)

        assert self.sums(acme) == {manual["id"]: 2000, third["id"]: 12_500}
        totals, reconciliation = reconciled(Merchant.objects.get(id=acme.id), **around_now())
        assert (totals["usd"].payouts, reconciliation["usd"].differences) == (14_500, {})
