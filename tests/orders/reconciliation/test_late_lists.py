"""Reconciliation with a provider whose lists are late."""

from datetime import UTC, datetime, time, timedelta

import pytest

from orders.handlers.balance import BalanceCoverage
from orders.handlers.base import Handler, ProviderUnreadable
from orders.handlers.stripe import StripeHandler
from orders.models import BalanceReading, Merchant, ProviderComparison
from orders.reconciliation.provider_schedule import reconcile_due_providers
from orders.reconciliation.read_balances import read_balance
from orders.reconciliation.reconcile_day import NotListedYet, reconcile_day, run_of

pytestmark = pytest.mark.slow

LAG = timedelta(hours=30)


class Late(StripeHandler):
    def listed_until(self, now):
        return now - LAG


@pytest.fixture
def merchant(acme, settings):
    settings.PAYMENT_HANDLERS = {"stripe": f"{__name__}.Late"}
    return Merchant.objects.get(id=acme.id)


def midnight(moment):
    return datetime.combine(moment.date(), time(), UTC)


def test_the_schedule_never_passes_the_end_of_the_lists(merchant):
    now = datetime.now(UTC)
    begin = midnight(now - timedelta(days=3))
    cursor = ProviderComparison.objects.create(
        merchant=merchant, handler="stripe", compared_until=begin, due_at=begin
    )

    reconcile_due_providers(actor="system:tests", now=now, time_limit=timedelta(minutes=1))

    cursor.refresh_from_db()
    assert begin < cursor.compared_until <= datetime.now(UTC) - LAG


def test_a_day_that_is_not_fully_listed_is_not_marked_reconciled(merchant):
    run = run_of(merchant=merchant, handler="stripe", begin=midnight(datetime.now(UTC) - LAG))

    with pytest.raises(NotListedYet, match="Stripe has only listed payments up to"):
        list(reconcile_day(run, actor="system:tests"))

    assert run.compared_until <= datetime.now(UTC) - LAG


def test_balances_count_as_read_only_as_far_as_they_are_listed(merchant):
    now = datetime.now(UTC)
    begin = now - timedelta(days=3)
    reading = BalanceReading.objects.create(
        merchant=merchant, handler="stripe", begins_at=begin, read_until=begin, due_at=begin
    )

    read_balance(merchant, time_limit=timedelta(minutes=1))

    reading.refresh_from_db()
    assert abs(reading.read_until - (now - LAG)) < timedelta(seconds=30)


class Reporting(StripeHandler):
    balance_coverage = BalanceCoverage(delay=timedelta(days=2), kept_for=timedelta(days=4))

    def balance_transactions(self, begin, end):
        now = datetime.now(UTC)
        if begin < now - timedelta(days=4) or end > now - timedelta(days=2):
            raise ProviderUnreadable("Out of range.")
        return super().balance_transactions(begin, end)


class Settling(Late):
    def balance_listed_until(self, now):
        return now - timedelta(days=2)


class NoBalances(StripeHandler):
    balance_transactions = Handler.balance_transactions


def read_since(merchant, settings, handler, *, days):
    settings.PAYMENT_HANDLERS = {"stripe": f"{__name__}.{handler}"}
    begin = datetime.now(UTC) - timedelta(days=days)
    reading = BalanceReading.objects.create(
        merchant=merchant, handler="stripe", begins_at=begin, read_until=begin, due_at=begin
    )
    read_balance(merchant, time_limit=timedelta(minutes=1))
    reading.refresh_from_db()
    return reading


def days_ago(moment):
    return round((datetime.now(UTC) - moment) / timedelta(days=1))


@pytest.mark.parametrize(
    ("handler", "days", "expected"),
    [
        ("Reporting", 3, (3, 2)),
        ("Reporting", 1, (1, 1)),
        ("Reporting", 400, (4, 2)),
        ("Settling", 3, (3, 2)),
        ("NoBalances", 3, (3, 3)),
    ],
)
def test_balances_are_read_only_where_the_provider_has_final_entries(
    merchant, settings, handler, days, expected
):
    reading = read_since(merchant, settings, handler, days=days)

    assert (days_ago(reading.begins_at), days_ago(reading.read_until)) == expected
    assert reading.error == ""
