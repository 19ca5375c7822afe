"""Recovery runs only for a request that may already have been charged."""

import pytest

from orders.checkouts.recover_charge import RecoveringCharge
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.database.restores import bought, lose_purchase, purchase_of
from tests.support.database.threads import at_once
from tests.support.shops.shop import open_shop

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


@pytest.fixture
def orphan(acme):
    checkout, key, order = bought(acme)
    lose_purchase(checkout)
    reconciled(acme)
    return checkout, key, order


@pytest.mark.extended
def test_an_assistant_does_not_repeat_a_purchase_that_a_restore_lost(acme):
    assistant = Assistant.of(stocked(acme))
    lose_purchase(assistant.complete(assistant.cart(), "first")["checkout_id"])
    reconciled(acme)

    assert assistant.complete(assistant.cart(), "second")["error"]["code"] == "repeated_purchase"


class TestRecovery:
    def test_makes_one_order_for_simultaneous_retries(self, acme, stripe, orphan):
        checkout, key, order = orphan

        responses = at_once(*[lambda: acme.complete(checkout, key)] * 8)

        assert len({response.content for response in responses}) == 1
        assert purchase_of(responses[0]) == (order["order_id"], order["payment"]["reference"])
        assert len(stripe.requests(account=acme.account, method="POST")) == 1

    @pytest.mark.extended
    def test_is_not_part_of_the_merchants_other_purchases(self, acme, stripe, orphan, monkeypatch):
        monkeypatch.setattr(RecoveringCharge, "read", lambda *_: pytest.fail("recovery ran"))

        assert acme.order(acme.bought())["status"] == "confirmed"
        assert stripe.summary(acme.account).charges == 2

    @pytest.mark.fast
    def test_stays_with_its_provider_if_the_retry_names_another(self, stripe):
        shop = open_shop("acme", handlers=("stripe", "paypal"))
        checkout, key, order = bought(shop)
        lose_purchase(checkout)
        reconciled(shop)

        retry = shop.complete(checkout, key, shop.token(handler="paypal"), handler="paypal")

        assert shop.provider("paypal").requests(kind="charge") == []
        assert purchase_of(retry) == (order["order_id"], order["payment"]["reference"])
