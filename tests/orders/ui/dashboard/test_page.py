"""The dashboard's figures, and the orders that its bars link to."""

from __future__ import annotations

import re
from datetime import UTC, date, datetime, timedelta
from html import unescape

import pytest
import time_machine
from django.utils import timezone

from idempotency import request_log
from idempotency.models import Arrival
from orders.models import BalanceReading, Merchant, Operation, Order, ProviderCredential
from orders.purchases import purchase_dates
from orders.reconciliation.read_balances import read_balance
from orders.reports import attempt_rollups
from orders.reports.attempt_counts import Attempts, attempt_counts
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.users import member_of, staff_of

CARD = re.compile(
    r'<section class="card metric (\w+)".*?<strong>(.*?)</strong>(.*?)</section>', re.DOTALL
)
BAR = re.compile(r'<a href="([^"]+)" aria-label="([^"]+)"')
DECLINE = "pm_card_chargeDeclined"


def totals(page):
    return {key: total for key, total, _ in CARD.findall(page)}


def bars(page, metric):
    [chart] = [body for key, _, body in CARD.findall(page) if key == metric]
    return {label: unescape(url) for url, label in BAR.findall(chart)}


def named(name):
    return {"buyer": {"name": name, "email": f"{name}@example.com"}}


def buyers(page):
    return set(re.findall(r'class="of-buyer" title="(\w+)"', page))


class TestDashboard:
    def test_shows_each_figure_and_links_each_bar_to_its_purchases(self, acme, stripe):
        acme.order_action(acme.bought(**named("ann")), "refund", {"amount": 500})
        retried, key = acme.checkout(**named("bob")), new_key()
        for attempt_key in (key, key, key, new_key()):
            acme.complete(retried, attempt_key)
        paid_later = acme.checkout(**named("cy"))
        acme.complete(paid_later, new_key(), DECLINE)
        acme.complete(paid_later, new_key())
        acme.bought(capture="manual", **named("di"))
        acme.bought(currency="eur", **named("ed"))
        acme.complete(acme.checkout(**named("flo")), new_key(), "pm_sandbox_rate_limited")
        stripe.pay_out(acme.account)
        read_balance(Merchant.objects.get(id=acme.id), time_limit=timedelta(minutes=1))
        request_log.flush_and_wait()
        manager = member_of(acme, "manager")

        page = manager.see("/orders/dashboard")

        assert totals(page) == {
            "gross": "105.00 USD",
            "net": "96.07 USD",
            "refunds": "5.00 USD",
            "fees": "3.93 USD",
            "payouts": "96.07 USD",
            "declines": "20.0%",
            "retries": "3",
        }
        linked_buyers = {
            metric: set().union(*(buyers(manager.see(url)) for url in bars(page, metric).values()))
            for metric in ("gross", "net", "refunds", "declines", "retries")
        }
        paid = {"ann", "bob", "cy"}
        assert linked_buyers == {
            "gross": paid,
            "net": paid,
            "refunds": {"ann"},
            "declines": {"cy"},
            "retries": {"bob"},
        }
        assert totals(manager.see("/orders/dashboard?currency=eur"))["gross"] == "35.00 EUR"

    @pytest.mark.sample("0")
    @pytest.mark.parametrize("max_events", [0, 100])
    def test_uses_the_merchants_days_also_for_staff(self, stripe, monkeypatch, max_events):
        monkeypatch.setattr(purchase_dates, "MAX_EVENTS", max_events)
        shop, staff = open_shop("kiwi", time_zone="Pacific/Auckland"), staff_of("support")
        for name, hour in (("ann", 10), ("bob", 11)):  # midnight there is 11:00 UTC
            captured_at = datetime(2024, 1, 10, hour, 30, tzinfo=UTC)
            order = Order.objects.filter(id=shop.bought(**named(name)))
            order.update(created_at=captured_at - timedelta(days=3), captured_at=captured_at)

        page = staff.see(
            f"/admin/purchases/dashboard/?merchant={shop.id}&since=2024-01-01&until=2024-01-31"
        )

        for metric in ("gross", "net"):
            assert {label: buyers(staff.see(url)) for label, url in bars(page, metric).items()} == {
                "10 Jan 2024: 35.00 USD": {"ann"},
                "11 Jan 2024: 35.00 USD": {"bob"},
            }
        assert totals(page)["fees"] == "Not reported"

    def test_does_not_warn_while_syncs_are_on_schedule(self, stripe):
        shop, now = open_shop("acme", handlers=("stripe", "braintree")), timezone.now()
        shop.bought()
        reading = BalanceReading.objects.create(
            merchant_id=shop.id,
            handler="braintree",
            begins_at=now - timedelta(days=30),
            read_until=now - timedelta(days=5),  # Braintree reports this late
            due_at=now + timedelta(days=1),
        )
        viewer = member_of(shop, "viewer")
        paths = ("/orders/dashboard", f"/orders/month-end?month={now:%Y-%m}")

        with time_machine.travel(now, tick=False):
            assert not any("notice warn" in viewer.see(path) for path in paths)
            reading.read_until -= timedelta(days=1)
            reading.save()
            assert all("notice warn" in viewer.see(path) for path in paths)

    def test_says_how_far_an_overdue_balance_was_synced(self, acme):
        acme.bought()
        viewer, at = member_of(acme, "viewer"), datetime(2024, 1, 10, 12, tzinfo=UTC)
        ProviderCredential.objects.filter(merchant=acme.id).update(updated_at=at)
        assert "Stripe balance has not been synced yet" in viewer.see("/orders/dashboard")
        BalanceReading.objects.create(
            merchant_id=acme.id,
            handler="stripe",
            begins_at=at - timedelta(days=1),
            read_until=at,
            due_at=timezone.now() + timedelta(days=1),
            error="The key was revoked.",
        )

        page = viewer.see("/orders/dashboard")

        BalanceReading.objects.filter(merchant=acme.id).delete()
        assert "synced only up to 10 Jan 2024" in page
        assert "The key was revoked." in page

    def test_explains_an_empty_page_and_a_bad_range(self, acme):
        viewer = member_of(acme, "viewer")

        assert "No payments yet" in viewer.see("/orders/dashboard")
        bad = viewer.see("/orders/dashboard?since=2024-02-02&until=2024-02-01")
        assert "The end date must be on or after the start date." in bad
        assert 'value="2024-02-02"' in bad
        acme.bought()
        assert "No activity in this period" in viewer.see("/orders/dashboard?until=2020-01-01")


class TestAttemptRollups:
    def counts(self, shop, now):
        merchant = Merchant.objects.get(id=shop.id)
        counts = attempt_counts(merchant, first=date(2000, 1, 1), last=now.date(), now=now)
        return sum(counts.days["usd"].values(), Attempts()), counts.retries_since

    def test_keep_retries_beyond_retention_and_follow_late_outcomes(self, acme, stripe, settings):
        checkout, key = acme.checkout(), new_key()
        for _ in range(3):
            acme.complete(checkout, key, DECLINE)
        acme.complete(acme.checkout(), new_key(), "pm_sandbox_error_before")
        request_log.flush_and_wait()
        soon = timezone.now() + timedelta(days=2)
        much_later = soon + settings.SARVEX_AUDIT_RETENTION
        assert self.counts(acme, soon) == (Attempts(0, 1, 2), None)
        assert self.counts(acme, much_later)[1] == soon  # no worker counted them in time

        for now in (soon, soon):
            attempt_rollups.roll_up(Merchant.objects.get(id=acme.id), now=now)
        Arrival.objects.filter(merchant=acme.id).delete()
        unknown = Operation.objects.filter(merchant=acme.id, status="indeterminate")
        unknown.update(status="failed", settled_at=soon, error_code="card_declined")

        assert self.counts(acme, soon) == (Attempts(0, 2, 2), None)
