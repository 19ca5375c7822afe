"""PayPal's probes agree with its simulator, and notice each reversed assumption."""

from datetime import timedelta

import pytest
import requests

from orders.handlers.paypal.handler import PayPalHandler
from tests.orders.management.probes.probing import Reversal, probe
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import open_shop

pytestmark = pytest.mark.slow


@pytest.fixture
def shop(stripe):
    shop = open_shop("acme", handlers=("paypal",))
    shop.provider().configure(report_delay=0)
    return shop


def approve(prompt):
    form = {"choice": "complete"}
    response = requests.post(prompt["url"], form, allow_redirects=False, timeout=TEST_TIMEOUT)
    return response.headers["Location"]


def option(**options):
    return lambda shop: shop.provider().configure(**options)


@pytest.mark.extended
def test_each_stage_confirms_its_probes(shop):
    paypal = shop.provider()
    paypal.configure(report_delay=3 * 3600)
    first = probe(shop)
    assert set(first.unconfirmed.values()) == {"pending"}, first.output
    assert {"report_void", "save_wallet"} <= first.unconfirmed.keys()
    paypal.settle()

    report = probe(shop, "--resume", person=approve)

    assert (report.unconfirmed, report.error) == ({}, ""), report.output
    assert len(paypal.act("list_payouts")["payouts"]) == 1
    assert all(result["request_id"] for result in report.row.results if result["has_check"])
    token = paypal.requests(method="DELETE")[0]["path"].rpartition("/")[2]
    assert not any(secret in report.transcript for secret in (token, "4012888", "@example.com"))


def test_orders_are_approved_in_the_browser_if_the_account_has_no_cards(shop):
    shop.provider().configure(cards=False, vaults_late=True)

    report = probe(shop, person=approve, meanwhile=shop.catch_up)

    assert report.unconfirmed == {}, report.output


ORDER, REPORT, PAYOUT = (
    "GET .*/v2/checkout/orders/",
    "GET .*/v1/reporting",
    "POST .*/v1/payments/payouts",
)
DENIED = ('"(COMPLETED|CREATED)"', '"DENIED"')
REVERSALS = [
    Reversal("agent_charge", "/capture", response=DENIED),
    Reversal("order_data", ORDER, response=('"items"', '"other"')),
    Reversal("decline", "confirm-payment", request=("CCREJECT", "")),
    Reversal("address_removal", "PATCH", request=(".+", "[]")),
    Reversal("void", "/authorize", response=DENIED),
    Reversal("capture", "authorizations/.*/capture", request=("9.00", "10.00")),
    Reversal("intent_change", prepare=option(intent_changes=False)),
    Reversal("order_key", "POST .*/v2/checkout/orders ", without_header="PayPal-Request-Id"),
    Reversal("capture_names_order", "GET .*/v2/payments/captures", response=("order", "other")),
    Reversal("refund_label", ORDER, response=(r"svr\.", "")),
    Reversal("page_payment", ORDER, response=("APPROVED", "CREATED")),
    Reversal("save_wallet", prepare=option(vault=False), verdict="not enabled"),
    Reversal("find_wallet", prepare=option(customer_ids="rejected")),
    Reversal("vault_id_at_capture", prepare=option(vault_id_at_capture=False)),
    Reversal("vault_id_at_authorize", prepare=option(vault_id_at_capture=False)),
    Reversal("deleted_wallet", "GET .*/v3/vault/payment-tokens/", status=403),
    Reversal("wallet_webhook", prepare=option(customer_ids="ignored")),
    Reversal("payout", prepare=option(payouts=False), verdict="not enabled"),
    Reversal("payout", PAYOUT, request=("10.00", "1.00")),
    Reversal("payout_repeat", PAYOUT, response=('"link"', '"other"')),
    Reversal("payout_key", PAYOUT, without_header="PayPal-Request-Id"),
    Reversal("payout_listed", "webhooks-events", response=(".+", '{"count":0}'), verdict="pending"),
    Reversal("report_account", REPORT, response=('"account_number":"', r"\g<0>X")),
    Reversal("report_refund", REPORT, response=("paypal_reference_id", "other")),
    Reversal("fees", REPORT, response=('"-', '"')),
]


@pytest.mark.sample(
    "intent_change",
    "save_wallet",
    "find_wallet",
    "vault_id_at_capture",
    "deleted_wallet",
    "payout0",
)
@pytest.mark.parametrize("reversal", REVERSALS, ids=str)
def test_notices_a_reversed_assumption(shop, reversal):
    reversal.assert_noticed(shop, person=approve)


def test_a_missing_row_differs_only_once_the_report_is_complete(shop, monkeypatch):
    unlabelled = {"on": REPORT, "response": ("custom_field", "other")}
    Reversal("report_void", **unlabelled, verdict="pending").assert_noticed(shop)

    monkeypatch.setattr(PayPalHandler, "listed_until", lambda _, now: now + timedelta(hours=1))

    Reversal("report_void", **unlabelled).assert_noticed(shop)
