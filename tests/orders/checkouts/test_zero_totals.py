"""A total of zero makes an order without a charge."""

from __future__ import annotations

from functools import partial

import pytest

from idempotency.models import IdempotencyRecord
from orders.prune import NEEDED
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key, open_shop
from tests.support.spending.mandates import change_mandate, new_mandate

FREE = {"discount_amount": 3500}


class TestZeroTotal:
    @pytest.mark.slow
    @pytest.mark.parametrize("capture", ["automatic", "manual"])
    @pytest.mark.parametrize(
        "body",
        [
            {},
            {"expected_amount_total": 0, "payment": {"handler": "stripe", "token": "pm_card_visa"}},
        ],
    )
    def test_makes_one_order_and_calls_no_provider(self, acme, stripe, body, capture):
        checkout = acme.checkout(**FREE, capture=capture)
        complete = partial(acme.call, "POST", f"/checkout/{checkout}/complete", body, key=new_key())

        responses = at_once(*[complete] * 8)

        assert {(r.status, r.content) for r in responses} == {(200, responses[0].content)}
        [order] = acme.orders()
        assert (order["status"], order["amount_captured"]) == ("confirmed", 0)
        assert (
            acme.get(f"/checkout/{checkout}", role="agent").json()["order_id"] == order["order_id"]
        )
        assert acme.operations() == stripe.requests(account=acme.account) == []
        entries = acme.mutations(order_id=order["order_id"])
        assert [entry["mutation_type"] for entry in entries] == ["create", "transition"]

    def test_makes_one_order_whatever_the_key(self, acme):
        acme.bought(**FREE)

        responses = acme.complete_at_once(acme.checkout(**FREE), [new_key() for _ in range(6)])

        assert sorted(response.status for response in responses) == [200] + [409] * 5

    def test_completes_a_merchants_order_once(self, acme):
        checkouts = [acme.checkout(**FREE, metadata={"merchant_order_id": "7"}) for _ in range(6)]

        responses = at_once(*(partial(acme.complete, cs, new_key()) for cs in checkouts))

        codes = [response.json().get("code") for response in responses]
        assert (codes.count(None), codes.count("merchant_order_already_paid")) == (1, 5)

    def test_is_replayed_without_a_key(self, stripe):
        shop = open_shop("keyless", idempotency="optional")
        checkout = shop.checkout(**FREE)

        first, retry = shop.complete(checkout, None), shop.complete(checkout, None)

        assert (retry.status, retry.content) == (200, first.content)

    @pytest.mark.slow
    def test_key_is_never_pruned(self, acme):
        order_id = acme.bought(**FREE)

        assert not IdempotencyRecord.objects.exclude(NEEDED).filter(result_id=order_id).exists()

    def test_needs_a_usable_mandate_that_allows_the_items(self, acme):
        checkout, mandate = acme.checkout(**FREE), new_mandate(acme, skus=["MUG"])
        complete = partial(acme.complete, checkout, new_key(), mandate=mandate)

        assert complete().json().get("code") == "mandate_scope_mismatch"
        change_mandate(acme, mandate, "suspend")
        assert complete().json().get("code") == "mandate_suspended"

    def test_checks_the_expected_total(self, acme):
        response = acme.complete(acme.checkout(**FREE), new_key(), expected_amount_total=3500)

        assert response.json()["code"] == "amount_changed"

    @pytest.mark.slow
    def test_any_other_total_needs_a_payment(self, acme):
        checkout, key = acme.checkout(), new_key()

        response = acme.call("POST", f"/checkout/{checkout}/complete", {}, key=key)

        assert (response.status, response.json()["errors"]) == (
            400,
            {"payment": ["This field is required."]},
        )
        assert acme.complete(checkout, key).status == 200
