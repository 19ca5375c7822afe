"""A release's mandates, cards, payouts, carts, store orders and PayPal orders stay usable."""

from __future__ import annotations

import pytest

from tests.upgrades.agent_scenario import PROTOCOLS
from tests.upgrades.releases import only_releases

pytestmark = [only_releases(lambda release: release.has_agent_features), pytest.mark.timeout(600)]


@pytest.fixture
def scenario(old, current):
    return old.scenario.continued_on(current)


def spent_and_held(scenario):
    mandate = scenario.get(scenario.sarvex, f"mandates/{scenario.mandate}")
    return mandate["spent"], mandate["held"]


def test_open_carts_are_completed_under_the_mandate(scenario, current):
    charges = scenario.stripe.summary(scenario.account).charges
    assert spent_and_held(scenario) == (14_500, 1200)

    for protocol in PROTOCOLS:
        scenario.complete_cart(f"open-{protocol}", protocol)
        assert scenario.order_of(f"open-{protocol}")["amount_captured"] == 3000

    assert scenario.stripe.summary(scenario.account).charges == charges + 4
    assert spent_and_held(scenario) == (26_500, 1200)
    assert scenario.get(current, "products/MUG")["stock"] == 84
    assert [row["sku"] for row in scenario.get(current, "products?q=blue+mugs")["data"]] == ["MUG"]


def test_a_cart_that_the_merchant_changed_is_not_charged_unseen(scenario):
    sent = scenario.money_requests()

    session = scenario.complete_cart("changed", "acp")

    assert "price_change" in [message.get("code") for message in session["messages"]]
    assert scenario.money_requests() == sent


def test_payouts_respect_the_earlier_reference_and_spend(release, scenario):
    def pay(reference, amount):
        path = f"{scenario.base}/mandates/{scenario.mandate}/executions"
        body = {"beneficiary": scenario.beneficiary, "amount": amount, "reference": reference}
        return scenario.post(reference, path, body, headers=scenario.headers(reference, "agent"))

    assert pay("INV-1", 2500)["code"] == "payout_reference_used"
    assert pay("Inv1", 1250)["code"] == "payout_reference_used"
    assert pay("INV-2", 14_301)["code"] == "mandate_limit_exceeded"
    assert pay("INV-3", 14_300)["status"] == "succeeded"
    transfers = scenario.stripe.connect(scenario.account).transfers()
    assert sorted(transfer["amount"] for transfer in transfers) == [1250, 1250, 14_300]
    if release.version == "0.3.0":
        [anomaly] = scenario.get(scenario.sarvex, "anomalies?kind=likely_duplicate_payout")["data"]
        assert "inv-1" in anomaly["detail"]


def test_the_card_settles_its_hold_pays_and_is_frozen(scenario):
    scenario.issuing.capture(scenario.authorization["id"])
    scenario.deliver_provider_events("issuing_transaction.")
    assert scenario.pay_by_card(500)["approved"]
    assert spent_and_held(scenario) == (15_700, 500)

    scenario.post("freeze", f"{scenario.base}/cards/{scenario.card['id']}/freeze", {}, status=200)

    assert scenario.issuing.card(scenario.card["reference"])["status"] == "inactive"


def test_the_paypal_order_is_refunded(scenario):
    assert scenario.act("refund", "paypal", {"amount": 500})["status"] == "succeeded"

    [payment] = scenario.paypal.payments()
    assert (payment.captured, payment.refunded) == (3500, 500)


def test_store_orders_replay_and_sync_in_both_directions(old, current):
    store = old.scenario.store.continued_on(current)
    [synced] = store.shop.orders()
    store.assert_replays(current)

    store.act("refund", "synced", {"amount": 500})
    store.shop.complete(synced["id"])
    current.command("sync_stores", store.merchant)

    assert [order["total"] for order in store.shop.orders()] == ["35.00", "35.00"]
    assert [refund["amount"] for refund in store.shop.refunds(synced["id"])] == ["5.00"]
    order = store.get(current, f"orders/{store.orders['synced']}")
    assert (order["status"], order["merchant_order_id"]) == ("shipped", synced["number"])
