"""The demo merchant's month of history agrees with its provider, and disturbs no other client."""

from datetime import timedelta
from unittest.mock import patch

import pytest
from django.test import override_settings
from django.utils import timezone

from audit.chain import seal_audit_log
from audit.verify import report
from idempotency.models import OutboxEvent
from orders.models import Connection, Merchant, Order
from orders.reconciliation.discrepancies import ReconciliationCounts
from orders.reconciliation.read_balances import read_balance
from orders.reconciliation.record_reconciliation import record_reconciliation
from orders.reports.period_totals import read_period, totals_of
from orders.sandbox.client import SandboxControl, SandboxError
from orders.sandbox.faults import SAMPLE_ACCOUNT
from orders.stores.connect import set_store
from sarvex.dev.client import Api
from sarvex.dev.demos.demo_buyers import BUDGET_BUYER, contact_of
from sarvex.dev.samples.history import add_history
from sarvex.dev.samples.past_purchase import PastPurchase
from tests.support.buyers.budgets import Assistant
from tests.support.buyers.oauth import token_for
from tests.support.deployment.processes import api_bases
from tests.support.shops.shop import open_shop
from tests.support.shops.stores import add_product
from tests.support.shops.users import member_of

pytestmark = pytest.mark.usefixtures("stripe")


@pytest.fixture(scope="module")
def shop(alone, stripe_url):
    """A merchant whose history was interrupted, completed and then added again."""
    sandbox = SandboxControl(stripe_url)
    with override_settings(**api_bases(stripe_url)):
        shop = open_shop("acme", handlers=("stripe", "adyen", "braintree"))
        read_balance(Merchant.objects.get(id=shop.id), time_limit=timedelta(minutes=1))
    sandbox.fault("drop_before", times=None)
    interrupt = patch.object(PastPurchase, "refund_first_item", side_effect=KeyboardInterrupt)
    with interrupt, pytest.raises(KeyboardInterrupt):
        add_history(shop.id, sandbox, shop.account)
    for _ in range(2):
        add_history(shop.id, sandbox, shop.account)
    sandbox.clear_faults()
    return shop


def test_leaves_charge_counts_and_webhooks_alone(shop, stripe):
    past = Order.objects.filter(merchant=shop.id, serial__lte=1000)

    assert stripe.summary(shop.account).charges == len(shop.orders()) - past.count()
    assert all(
        event["created"] > past.latest("created_at").created_at.timestamp()
        for event in stripe.events(shop.account)
    )
    assert not OutboxEvent.objects.filter(subject=past.earliest("created_at").id).exists()


def test_reconciles_and_verifies(shop):
    merchant = Merchant.objects.get(id=shop.id)
    month = {"begin": merchant.created_at, "end": timezone.now(), "counts": ReconciliationCounts()}

    assert not list(
        record_reconciliation(merchant=merchant, handler="stripe", actor="test", **month)
    )
    assert shop.get(f"/merchants/{shop.id}/anomalies").json()["data"] == []
    assert sum(bool(payment.captured) for payment in shop.provider().payments()) == len(
        shop.orders()
    )
    seal_audit_log()
    assert list(report()) == []


def test_has_sales_and_fees_on_every_day(shop):
    merchant = Merchant.objects.get(id=shop.id)
    first = merchant.created_at.date()

    [usd] = totals_of(read_period(merchant, first=first, last=first + timedelta(days=29)))

    assert sum(bool(day.gross and day.fees) for day in usd.days.values()) == 30
    assert usd.total.fees_complete
    assert usd.total.gross > usd.total.payouts > usd.total.refunds > 0


def test_unused_providers_cause_no_warning(shop):
    manager = member_of(shop, "manager")

    assert "sync" not in manager.see("/orders/dashboard")
    assert "could not be read" not in manager.see("/orders/exports")
    assert "no payout yet" in manager.see(f"/orders/month-end?month={timezone.now():%Y-%m}")


def test_an_unused_provider_that_cannot_be_read_causes_a_warning():
    shop = open_shop("acme", handlers=("stripe", "paypal"))
    shop.bought()
    shop.provider("paypal").fault("error_before", status=403, times=None)

    read_balance(Merchant.objects.get(id=shop.id), time_limit=timedelta(minutes=1))

    assert "could not be read" in member_of(shop, "manager").see("/orders/exports")


def test_is_not_sent_to_a_connected_store(acme, stripe, woo):
    options, now = woo.credentials(), timezone.now()
    set_store(merchant_id=acme.id, kind="woocommerce", options=options, actor="system:t", now=now)

    add_history(acme.id, stripe, acme.account)

    assert acme.orders() == []


def test_a_past_order_can_be_refunded(shop):
    order = Order.objects.get(merchant=shop.id, serial=1000)

    assert (
        shop.order_action(order.id, "refund", {}).json()["order"]["amount_refunded"]
        == order.amount_total
    )


def test_the_assistant_can_spend_the_budget(shop):
    add_product(shop)
    connection = Connection.objects.get(buyer__merchant=shop.id)
    assistant = Assistant(shop, token_for(connection), f"/merchants/{shop.id}/mcp", connection)

    assistant.pay_saved(assistant.cart(1, **contact_of(BUDGET_BUYER)))

    assert Order.objects.get(merchant=shop.id, serial=1001).mandate.owner == connection.buyer


def test_faults_and_counts_cover_a_sample_account_only_by_name(stripe):
    api, before = Api(stripe.base_url, f"{SAMPLE_ACCOUNT}1"), stripe.summary().charges
    form = b"amount=100&currency=usd&confirm=true&payment_method=pm_card_visa"
    form += b"&allowed_payment_method_types[]=card"

    stripe.fault("rate_limited")
    assert api.request("POST", "/v1/payment_intents", form).status == 200
    stripe.fault("rate_limited", account=api.key)
    assert api.request("POST", "/v1/payment_intents", form).status == 429

    assert stripe.call("GET", "charge-count?handler=stripe") == {"count": before}
    assert stripe.summary(api.key).charges == 1


@pytest.mark.parametrize("at", ["yesterday", 0, 2**40])
def test_only_a_past_time_can_backdate(stripe, at):
    with pytest.raises(SandboxError, match="at must be a past time"):
        stripe.call("POST", "payouts", {"account": "sk_test_payouts", "at": at})
