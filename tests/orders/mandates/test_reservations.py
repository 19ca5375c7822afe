"""Mandate reservations through charges, captures, voids and refunds."""

from functools import partial

import pytest

from orders.models import Operation
from tests.orders.api.late_money import deliver, fail_as_not_sent, post_cancel
from tests.support.database.threads import Threads
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import new_key
from tests.support.spending.mandates import (
    change_mandate,
    new_mandate,
    purchase,
    read_mandate,
    spent_and_held,
)

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("stripe")]


class TestCharge:
    @pytest.mark.extended
    def test_keeps_its_hold_while_the_outcome_is_unknown(self, acme, stripe):
        mandate, key = new_mandate(acme, max_total=3500), new_key()
        stripe.fault("drop_before", account=acme.account, method="POST")
        assert purchase(acme, mandate, key=key).status == 202

        assert spent_and_held(acme, mandate) == (0, 3500)
        assert purchase(acme, mandate).status == 409
        fail_as_not_sent(acme, key)
        assert spent_and_held(acme, mandate) == (0, 0)

    def test_is_checked_again_when_its_first_attempt_was_not_sent(self, acme, stripe):
        mandate, key = new_mandate(acme, max_total=3500), new_key()
        retry = partial(acme.complete, acme.checkout(), key, mandate=mandate)
        stripe.fault("drop_before", account=acme.account, method="POST")
        retry()
        fail_as_not_sent(acme, key)
        assert purchase(acme, mandate).status == 200

        assert retry().json()["code"] == "mandate_limit_exceeded"

    @pytest.mark.fast
    def test_releases_when_it_is_cancelled(self, acme):
        mandate = new_mandate(acme)
        operation = purchase(acme, mandate, headers={"Prefer": "respond-async"}).json()
        assert spent_and_held(acme, mandate) == (0, 3500)

        post_cancel(acme, operation)

        assert spent_and_held(acme, mandate) == (0, 0)


class TestAuthorisation:
    @pytest.mark.parametrize(
        ("action", "body", "spent"),
        [("capture", {}, 3500), ("capture", {"amount": 1200}, 1200), ("void", {}, 0)],
    )
    def test_is_held_until_capture_or_void(self, acme, action, body, spent):
        mandate = new_mandate(acme)
        order = purchase(acme, mandate, capture="manual").json()["order_id"]
        assert spent_and_held(acme, mandate) == (0, 3500)

        assert acme.order_action(order, action, body).status == 200

        assert spent_and_held(acme, mandate) == (spent, 0)

    def test_stays_held_while_its_void_is_unknown(self, acme, stripe):
        mandate = new_mandate(acme)
        order = purchase(acme, mandate, capture="manual").json()["order_id"]
        stripe.fault("drop_after", account=acme.account, method="POST")

        assert acme.order_action(order, "void").status == 202
        assert spent_and_held(acme, mandate) == (0, 3500)

    @pytest.mark.fast
    def test_is_released_when_it_expires_at_the_provider(self, acme, stripe):
        mandate = new_mandate(acme)
        stripe.expire(purchase(acme, mandate, capture="manual").json()["payment"]["reference"])

        acme.post_events(stripe)

        assert spent_and_held(acme, mandate) == (0, 0)


class TestRefund:
    @pytest.mark.fast
    @pytest.mark.parametrize(("restores", "spent"), [(False, 3500), (True, 2000)])
    def test_restores_the_limit_only_with_refunds_restore(self, acme, stripe, restores, spent):
        mandate = new_mandate(acme, refunds_restore=restores)
        order = purchase(acme, mandate).json()["order_id"]

        acme.order_action(order, "refund", {"amount": 1000})
        acme.refund_in_dashboard(stripe, order, 500)
        acme.post_events(stripe)

        assert spent_and_held(acme, mandate) == (spent, 0)

    @pytest.mark.extended
    def test_counts_again_when_it_fails_even_above_the_limit(self, acme, stripe):
        mandate = new_mandate(acme, refunds_restore=True, max_total=3500)
        refund = acme.order_action(purchase(acme, mandate).json()["order_id"], "refund").json()
        assert purchase(acme, mandate).status == 200

        stripe.end_refund(refund["reference"], "failed")
        acme.post_events(stripe)

        assert read_mandate(acme, mandate).items() >= {"spent": 7000, "left": 0}.items()


def late_charge(shop, stripe, mandate, meanwhile, *, in_header=False, **fields):
    """Return the retry of a charge that Stripe made after it was recorded as not sent."""
    key = new_key()
    mandate_options = (
        {"headers": {"Sarvex-Mandate": mandate}} if in_header else {"mandate": mandate}
    )
    retry = partial(shop.complete, shop.checkout(**fields), key, **mandate_options)
    stripe.gate(key, when="in_transit", times=1, account=shop.account, method="POST")
    with Threads(1) as pool:
        sent = pool.submit(retry)
        try:
            stripe.waiting_at(key, at_least=1)
            fail_as_not_sent(shop, key)
            meanwhile()
        finally:
            stripe.open_gate(key)
        assert sent.result(TEST_TIMEOUT).status == 202
    return key, retry


class TestLateCharge:
    @pytest.mark.sample("retry")
    @pytest.mark.parametrize("finder", ["retry", "worker"])
    def test_counts_once_above_the_limit_of_a_revoked_mandate(self, acme, stripe, finder):
        mandate = new_mandate(acme, max_total=3500)

        def use_up_and_revoke():
            assert purchase(acme, mandate).status == 200
            change_mandate(acme, mandate, "revoke")

        key, retry = late_charge(acme, stripe, mandate, use_up_and_revoke)
        assert spent_and_held(acme, mandate) == (7000, 0)

        retry() if finder == "retry" else deliver(acme, key)

        assert [order["mandate_id"] for order in acme.orders()] == [mandate, mandate]
        assert (
            read_mandate(acme, mandate).items()
            >= {"spent": 7000, "held": 0, "purchases": 2}.items()
        )

    def test_stays_with_its_mandate_when_the_retry_names_another(self, acme, stripe):
        first, second = new_mandate(acme), new_mandate(acme)
        _, retry = late_charge(acme, stripe, first, lambda: None, in_header=True)

        assert retry(headers={"Sarvex-Mandate": second}).json()["mandate_id"] == first
        assert (spent_and_held(acme, first), spent_and_held(acme, second)) == ((3500, 0), (0, 0))

    @pytest.mark.fast
    def test_is_not_cancelled_by_a_stop_while_its_recovery_is_queued(self, acme, stripe):
        mandate = new_mandate(acme)
        key, retry = late_charge(acme, stripe, mandate, lambda: None)
        queued = retry(headers={"Prefer": "respond-async"}).json()

        report = change_mandate(acme, mandate, "revoke").json()
        deliver(acme, key)

        assert [operation["id"] for operation in report["already_submitted"]] == [queued["id"]]
        assert (len(acme.orders()), spent_and_held(acme, mandate)) == (1, (3500, 0))

    @pytest.mark.parametrize(("restores", "spent"), [(False, 3500), (True, 0)])
    def test_follows_the_rule_for_refunds(self, acme, stripe, restores, spent):
        mandate = new_mandate(acme, refunds_restore=restores)
        key, _ = late_charge(acme, stripe, mandate, lambda: None)
        payment = Operation.objects.get(idempotency_key=key).contradicted_by

        stripe.dashboard_refund(payment, account=acme.account)
        acme.post_events(stripe)

        assert spent_and_held(acme, mandate) == (spent, 0)

    @pytest.mark.fast
    def test_is_released_by_a_void_although_refunds_restore_nothing(self, acme, stripe):
        mandate = new_mandate(acme, refunds_restore=False)
        key, _ = late_charge(acme, stripe, mandate, lambda: None, capture="manual")
        assert sum(spent_and_held(acme, mandate)) == 3500

        stripe.expire(Operation.objects.get(idempotency_key=key).contradicted_by)
        acme.post_events(stripe)

        assert spent_and_held(acme, mandate) == (0, 0)
