"""Give a merchant a month of history, in the database and at Stripe's simulator."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

from django.db import connection, transaction
from django.db.models import F
from django.utils import timezone

from orders.models import BalanceReading, BalanceTransaction, Merchant
from orders.reconciliation.read_balances import balance_row
from orders.reconciliation.schedule import BALANCE_PERIOD
from orders.reports import attempt_rollups, rollups
from orders.sandbox.client import SandboxControl
from sarvex.dev.demos.demo_buyers import BUDGET_BUYER
from sarvex.dev.samples import budget
from sarvex.dev.samples.month import DAYS, LAST_NUMBER, plan_month
from sarvex.dev.samples.past_purchase import PastPurchase
from sarvex.dev.samples.past_stripe import PastStripe

RETURNED_ORDER = LAST_NUMBER - 11
SHIPPED_AFTER, REFUNDED_AFTER = timedelta(hours=5), timedelta(days=4)
# The user's webhook endpoints and mailbox must not get a month of backdated events.
DROP_OWN_EVENTS = "DELETE FROM idempotency_outboxevent WHERE xmin = pg_current_xact_id()::xid"


def add_history(merchant_id: str, sandbox: SandboxControl, account: str) -> None:
    """Add the month before the merchant was created, unless it is there. It appears all at once."""
    merchant = Merchant.objects.get(id=merchant_id)
    is_in_use = merchant.is_live or merchant.store is not None  # a store would receive the orders
    if not is_in_use and not merchant.orders.filter(serial=LAST_NUMBER).exists():
        end = merchant.created_at.astimezone(UTC).replace(hour=0, minute=0, second=0, microsecond=0)
        begin, stripe = end - timedelta(days=DAYS), PastStripe(sandbox, account)
        with transaction.atomic(durable=True), connection.cursor() as cursor:
            _add_sales(merchant, stripe, end=end)
            _add_balance(merchant, stripe, begin=begin)
            cursor.execute(DROP_OWN_EVENTS)
            Merchant.objects.filter(id=merchant_id).update(created_at=begin)
    rollups.rebuild(merchant_id, now=timezone.now())
    attempt_rollups.rebuild(merchant, now=timezone.now())


def _add_sales(merchant: Merchant, stripe: PastStripe, *, end: datetime) -> None:
    consent = None
    for sale in plan_month(end):
        purchase = PastPurchase(merchant, sale, stripe)
        if sale.buyer != BUDGET_BUYER:
            purchase.pay()
        elif consent is None:
            consent = budget.pay_and_grant(purchase)
        else:
            budget.pay_from_budget(purchase, consent)
        purchase.ship(sale.at + SHIPPED_AFTER)
        if sale.is_refunded:
            purchase.refund_first_item(sale.at + REFUNDED_AFTER)
        if sale.number == RETURNED_ORDER:
            purchase.request_return("I was given the same one.", end - timedelta(hours=4))


def _add_balance(merchant: Merchant, stripe: PastStripe, *, begin: datetime) -> None:
    """Pay out on weekdays, and store the fees and payouts as a balance sync would have."""
    for day in (begin + timedelta(days=days, hours=6) for days in range(DAYS)):
        if day.weekday() < 5:
            stripe.pay_out(day)
    now = timezone.now()
    fields = {"begins_at": begin, "read_until": now, "due_at": now + BALANCE_PERIOD}
    reading, _ = BalanceReading.objects.update_or_create(
        merchant=merchant, handler="stripe", defaults=fields
    )
    rows = []
    for data, payout in stripe.balance_transactions():
        if data.merchant_id in ("", merchant.id):
            rows.append(balance_row(reading, data, livemode=False))
            rows[-1].payout = payout
    BalanceTransaction.objects.bulk_create(rows, ignore_conflicts=True)
    # The other providers had no sales in that month, so none of their fees are missing.
    synced = BalanceReading.objects.filter(merchant=merchant, read_until__gt=F("begins_at"))
    synced.update(begins_at=begin)
