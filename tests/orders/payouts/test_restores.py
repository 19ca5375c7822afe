"""Payouts that the provider has made, and that a database restore has lost."""

import pytest

from orders.handlers.payouts import PayoutState, ProviderPayout
from orders.models import Merchant, OrphanPayout
from orders.payouts.reconcile import KINDS
from orders.payouts.sync import sync_payout
from tests.orders.payouts.steps import lose_payouts, reconcile
from tests.support.shops.shop import Shop, new_key
from tests.support.spending.payouts import connect

pytestmark = pytest.mark.slow


@pytest.fixture
def key():
    return new_key()


@pytest.fixture
def lost(payee, key):
    """Return the id of a lost transfer for the reference INV-1."""
    transfer = payee.pay(key=key).json()["reference"]
    lose_payouts(payee)
    return transfer


def held(shop):
    return [orphan.provider_reference for orphan in OrphanPayout.held().filter(merchant=shop.id)]


class TestLostTransfer:
    @pytest.mark.sample("False")
    @pytest.mark.parametrize("same_key", [True, False])
    def test_is_adopted_instead_of_paid_again(self, acme, payee, lost, key, same_key):
        assert (reconcile(acme), held(acme)) == (["orphan_payout"], [lost])

        response = payee.pay(key=key if same_key else "")

        assert (response.status, response.json()["reference"]) == (200, lost)
        assert (payee.spent_and_held(), len(connect(acme).transfers())) == ((2500, 0), 1)
        assert (held(acme), reconcile(acme), payee.pay().status) == ([], [], 409)

    def test_blocks_its_reference_for_another_amount_and_no_other(self, acme, payee, lost):
        acme.deliver_events()

        assert payee.pay(amount=2600).json()["code"] == "payout_reference_used"
        assert payee.pay("INV-2").status == 200

    @pytest.mark.fast
    def test_is_not_paid_again_under_its_key_before_reconciliation(self, acme, payee, lost, key):
        assert payee.pay(key=key).status == 202

        reconcile(acme)

        assert payee.pay(key=key).json()["reference"] == lost
        assert (payee.statuses(), held(acme), len(connect(acme).transfers())) == (["paid"], [], 1)

    @pytest.mark.fast
    def test_of_another_merchant_on_the_same_account_is_ignored(self, acme, rival, payee):
        payee.pay()
        rival.set_stripe_key(acme.account)

        for event in connect(acme).events():
            assert rival.deliver(event).status == 200

        assert held(rival) == []


class TestLostPayPalPayout:
    @pytest.mark.sample("reconcile")
    @pytest.mark.parametrize("find", [Shop.catch_up, reconcile])
    def test_is_adopted_after_a_webhook_or_reconciliation(self, paypal_payee, find):
        shop = paypal_payee.shop
        batch = paypal_payee.pay().json()["reference"]
        lose_payouts(paypal_payee)
        find(shop)

        assert paypal_payee.pay().json()["reference"] == batch
        assert len(shop.provider().act("list_payouts")["payouts"]) == 1
        assert paypal_payee.statuses() == ["paid"]

    def test_is_not_dismissed_before_paypal_lists_its_item(self, paypal_payee):
        merchant = Merchant.objects.get(id=paypal_payee.shop.id)
        batch = paypal_payee.pay().json()
        lose_payouts(paypal_payee)
        # The simulator lists the item at once; PayPal may not.
        unprocessed = ProviderPayout(
            reference=batch["reference"],
            state=PayoutState.PENDING,
            amount=2500,
            currency="usd",
            operation_id=batch["id"],
        )

        result = sync_payout(merchant, "paypal", unprocessed, actor="system:tests")

        assert KINDS[result] == "payout_unreadable"
