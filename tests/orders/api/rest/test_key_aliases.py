"""`checkout:<id>` finds purchases that were completed without an idempotency key."""

from __future__ import annotations

from datetime import timedelta

import pytest

from orders.purchases.request_status import get_request_status
from tests.idempotency.rows import backdate_responses
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.support.database.restores import lose_purchase, purchase_of
from tests.support.shops.shop import new_key, open_shop

pytestmark = pytest.mark.slow

DECLINED = "pm_card_chargeDeclined"


@pytest.fixture
def shop(stripe):
    return open_shop("keyless", idempotency="optional")


def look_up(shop, checkout, **caller):
    return shop.call("GET", f"/merchants/{shop.id}/idempotency-keys/checkout:{checkout}", **caller)


class TestTheCheckoutAlias:
    # Version 0.1.0 stored a keyless attempt under the alias itself.
    @pytest.mark.extended
    @pytest.mark.parametrize("decline_is_from_0_1", [False, True])
    def test_finds_the_order_and_all_attempts(self, shop, decline_is_from_0_1):
        checkout = shop.checkout()
        alias = f"checkout:{checkout}"
        shop.complete(checkout, alias if decline_is_from_0_1 else None, DECLINED)
        order_id = shop.complete(checkout, None).json()["order_id"]
        shop.complete(shop.checkout(), None)

        key = look_up(shop, checkout).json()

        assert (key["order_id"], key["answer_status"], len(key["arrivals"])) == (order_id, 200, 2)
        for orders in (shop.orders(idempotency_key=alias), shop.orders(q=alias)):
            assert [order["order_id"] for order in orders] == [order_id]
        operations = shop.operations(idempotency_key=alias)
        assert [operation["status"] for operation in operations] == ["succeeded", "failed"]
        mutations = shop.mutations(idempotency_key=alias, mutation_type="create")
        assert [mutation["local_status"] for mutation in mutations] == ["failed", "succeeded"]
        assert get_request_status(alias, merchant_id=shop.id).order.id == order_id

    def test_finds_a_purchase_stored_under_the_alias_itself(self, shop):
        checkout = shop.checkout()
        order = shop.complete(checkout, f"checkout:{checkout}")

        assert shop.complete(checkout, None).content == order.content
        assert look_up(shop, checkout).json()["order_id"] == order.json()["order_id"]

    def test_finds_an_earlier_attempt_that_succeeded_on_retry(self, shop, stripe):
        checkout = shop.checkout()
        stripe.fault("rate_limited", account=shop.account, method="POST")
        assert shop.complete(checkout, None).status == 503
        assert shop.complete(checkout, None, DECLINED).status == 402
        order_id = shop.complete(checkout, None).json()["order_id"]

        assert look_up(shop, checkout).json()["order_id"] == order_id
        assert get_request_status(f"checkout:{checkout}", merchant_id=shop.id).order.id == order_id

    @pytest.mark.parametrize("card", ["pm_card_visa", DECLINED])
    def test_is_returned_as_a_key_that_replays_the_attempt(self, shop, card):
        checkout = shop.checkout()
        first = shop.complete(checkout, None, card)

        retry = shop.complete(checkout, first.headers["Idempotency-Key"], card)

        assert first.headers["Idempotency-Key"] == f"checkout:{checkout}"
        assert "Idempotency-Expires" in first.headers
        assert (retry.replayed, retry.content) == (True, first.content)
        assert len(shop.operations()) == 1

    def test_replays_the_payment_and_not_an_earlier_decline(self, shop, stripe):
        checkout = shop.checkout()
        alias = f"checkout:{checkout}"
        decline = {"status": 402, "type": "card_error", "code": "card_declined"}
        stripe.fault("error_before", account=shop.account, method="POST", **decline)
        assert shop.complete(checkout, alias).status == 402
        backdate_responses(timedelta(seconds=61), merchant=shop.id)
        paid = shop.complete(checkout, None)

        assert paid.status == 200
        assert shop.complete(checkout, alias).content == paid.content

    def test_recovers_a_payment_whose_record_was_lost(self, alone, shop, stripe):
        checkout = shop.checkout()
        first = shop.complete(checkout, None)
        lose_purchase(checkout)
        reconciled(shop)

        retry = shop.complete(checkout, first.headers["Idempotency-Key"])

        assert purchase_of(retry) == purchase_of(first)
        assert stripe.summary(shop.account).charges == 1

    def test_finds_a_free_order(self, shop):
        checkout = shop.checkout(discount_amount=3500)
        order_id = shop.complete(checkout, None).json()["order_id"]

        assert look_up(shop, checkout).json()["order_id"] == order_id

    def test_hides_the_attempts_of_other_agents_and_merchants(self, shop, acme):
        checkout, other = shop.checkout(), shop.another_key("agent", "other")
        shop.complete(checkout, None, DECLINED)
        assert look_up(shop, checkout, token=other).status == 404
        shop.complete(checkout, None, token=other)

        own = look_up(shop, checkout).json()

        assert (own["answer_status"], own["order_id"], len(own["arrivals"])) == (402, None, 1)
        assert look_up(acme, checkout, role="merchant").status == 404

    def test_does_not_match_a_purchase_with_its_own_key(self, shop):
        checkout = shop.checkout()
        shop.complete(checkout, new_key())

        assert look_up(shop, checkout).status == 404

    def test_yields_to_a_client_key_of_the_same_text(self, shop):
        checkout = shop.checkout()
        order_id = shop.complete(checkout, None).json()["order_id"]
        shop.ship_anyway(order_id, key=f"checkout:{checkout}")

        assert look_up(shop, checkout, role="merchant").json()["route"] == "ship_order"
        assert look_up(shop, checkout, role="agent").json()["order_id"] == order_id

    def test_reports_a_payment_whose_record_was_lost(self, alone, shop):
        checkout = shop.checkout()
        payment = shop.complete(checkout, None).json()["payment"]["reference"]
        lose_purchase(checkout)
        reconciled(shop)

        assert "The provider has a payment" in look_up(shop, checkout).json()["detail"]
        assert payment in get_request_status(f"checkout:{checkout}", merchant_id=shop.id).headline
