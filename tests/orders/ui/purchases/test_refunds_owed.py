"""A failed refund is owed to the buyer until later refunds cover it."""

import pytest

from orders.models import Operation
from tests.orders.ui.states import is_listed, priced, purchase
from tests.support.shops.queued import submit_accepted
from tests.support.shops.shop import new_key
from tests.support.shops.users import member_of


def assert_owes(shop, order_id, amount):
    """Check that the API, the queues, the page and the refund form agree."""
    state, manager = purchase(shop, order_id), member_of(shop, "manager")
    assert state["status_detail"] == ("refund_failed" if amount else "to_ship")
    assert is_listed(shop, order_id, "queue=refund_failed") == bool(amount)
    owes_everything = amount == f"{shop.order(order_id)['amount_refundable'] / 100:.2f}"
    assert is_listed(shop, order_id, "queue=to_ship") != owes_everything
    if amount:
        assert f": {amount} USD has not reached the buyer" in state["status_message"]
        assert state["status_message"] in manager.see(f"/orders/{order_id}")
        assert manager.form(f"/orders/{order_id}/refund")["extra"] == amount


def refund(shop, order_id, amount):
    return shop.order_action(order_id, "refund", {"amount": amount}).json()["reference"]


def fail(shop, stripe, reference):
    stripe.end_refund(reference, "failed")
    shop.post_events(stripe, "refund.failed")


class TestTheAmountOwed:
    @pytest.mark.extended
    def test_is_that_of_a_failed_dashboard_refund(self, acme, stripe):
        order_id = acme.bought(**priced(10_000))
        dashboard_refund = acme.refund_in_dashboard(stripe, order_id, 1000)
        acme.post_events(stripe, "refund.created")

        fail(acme, stripe, dashboard_refund["id"])

        assert_owes(acme, order_id, "10.00")

    @pytest.mark.extended
    @pytest.mark.parametrize("card", ["pm_card_visa", "pm_card_pendingRefund"])
    def test_adds_up_separate_api_refunds(self, acme, stripe, card):
        order_id = acme.bought(card)
        first, second = refund(acme, order_id, 1000), refund(acme, order_id, 500)

        fail(acme, stripe, first)
        assert_owes(acme, order_id, "10.00")
        fail(acme, stripe, second)
        assert_owes(acme, order_id, "15.00")

    def test_shrinks_with_each_later_refund(self, acme, stripe):
        order_id = acme.bought(**priced(10_000))
        fail(acme, stripe, refund(acme, order_id, 8000))

        refund(acme, order_id, 500)
        assert_owes(acme, order_id, "75.00")
        refund(acme, order_id, 7500)
        assert_owes(acme, order_id, None)

    @pytest.mark.extended
    def test_stays_the_same_when_the_replacement_fails_too(self, acme, stripe):
        order_id = acme.bought()

        for _ in range(2):
            fail(acme, stripe, refund(acme, order_id, 1000))

        assert_owes(acme, order_id, "10.00")

    def test_counts_retries_of_an_unsent_refund_once(self, acme, stripe):
        order_id, key = acme.bought(), new_key()
        stripe.fault("error_before", account=acme.account, method="POST", status=429, times=2)

        for status, owed in ((503, "10.00"), (503, "10.00"), (200, None)):
            assert acme.order_action(order_id, "refund", {"amount": 1000}, key=key).status == status
            assert_owes(acme, order_id, owed)

    @pytest.mark.extended
    def test_adds_up_queued_refunds_that_were_not_sent(self, acme, stripe):
        order_id, prefer = acme.bought(), {"Prefer": "respond-async"}
        queued = [
            acme.order_action(order_id, "refund", {"amount": n}, headers=prefer)
            for n in (1000, 500)
        ]
        stripe.fault("rate_limited", account=acme.account, method="POST", times=2)

        for response in queued:
            submit_accepted(response.json()["id"])

        assert_owes(acme, order_id, "15.00")

    @pytest.mark.extended
    def test_points_to_a_refund_made_before_the_failure_was_known(self, acme, stripe):
        order_id = acme.bought()
        stripe.end_refund(refund(acme, order_id, 1000), "failed")
        refund(acme, order_id, 1000)

        acme.post_events(stripe, "refund.failed")

        assert "other refunds (10.00 USD) replaced it" in purchase(acme, order_id)["status_advice"]

    @pytest.mark.extended
    def test_is_covered_by_a_retry_that_arrived_during_the_failed_attempt(self, acme, stripe):
        order_id, key = acme.bought(), new_key()
        stripe.fault("rate_limited", account=acme.account, method="POST")
        for _ in range(2):
            acme.order_action(order_id, "refund", {"amount": 1000}, key=key)
        attempts = Operation.objects.filter(idempotency_key=key)

        attempts.update(created_at=attempts.get(retry_count=0).created_at)

        assert_owes(acme, order_id, None)

    @pytest.mark.extended
    def test_is_covered_when_a_dashboard_failure_is_found_without_an_event(self, acme, stripe):
        order_id = acme.bought()
        stripe.end_refund(acme.refund_in_dashboard(stripe, order_id, 1000)["id"], "failed")

        acme.order_action(order_id, "refund", {"amount": 1000, "expected_amount_refunded": 0})

        assert_owes(acme, order_id, None)

    def test_excludes_an_amount_that_the_provider_cannot_refund(self, acme, stripe):
        order_id = acme.bought()
        error = {"status": 400, "type": "invalid_request_error", "code": "amount_too_small"}
        stripe.fault("error_before", account=acme.account, method="POST", **error)

        assert acme.order_action(order_id, "refund", {"amount": 1}).status == 400

        assert_owes(acme, order_id, None)
