"""Payouts through Stripe whose responses are lost, late or wrong, and their reversals."""

import pytest

from idempotency.models import OutboxEvent
from orders.models import Merchant
from orders.payouts.sync import read_payout, sync_payout
from tests.orders.payouts.steps import look_up, reconcile, resolve, run_recovery, transfer_late
from tests.support.shops.queued import submit_accepted
from tests.support.shops.shop import new_key
from tests.support.spending.mandates import change_mandate
from tests.support.spending.payouts import connect, new_payee

pytestmark = pytest.mark.slow

LOST_RESPONSES = ["drop_after", "error_after", "empty"]


def sends(shop):
    return len(connect(shop).requests(kind="payout"))


def unsent_operation(payee, key=""):
    """Return the id of an operation that a look-up has proven not to have arrived."""
    connect(payee.shop).fault("drop_before", kind="payout")
    operation_id = payee.pay(key=key).json()["id"]
    assert look_up(payee.shop, operation_id, after=300)["status"] == "failed"
    return operation_id


class TestLostResponse:
    @pytest.mark.sample("empty")
    @pytest.mark.parametrize("fault", LOST_RESPONSES)
    def test_holds_everything_until_a_retry_finds_the_transfer(self, acme, payee, fault):
        connect(acme).fault(fault, kind="payout")
        key = new_key()

        first = payee.pay(key=key)

        assert (first.status, payee.statuses()) == (202, ["indeterminate"])
        assert (payee.spent_and_held(), payee.pay().status) == ((0, 2500), 409)
        retry = payee.pay(key=key)
        assert (retry.status, retry.json()["id"]) == (200, first.json()["id"])
        assert (payee.statuses(), payee.spent_and_held(), sends(acme)) == (["paid"], (2500, 0), 1)

    def test_is_resolved_by_the_webhook(self, acme, payee):
        connect(acme).fault("drop_after", kind="payout")
        payee.pay()

        acme.deliver_events()

        assert (payee.statuses(), sends(acme)) == (["paid"], 1)

    def test_stays_unknown_while_the_request_can_still_arrive(self, acme, payee):
        connect(acme).fault("drop_before", kind="payout")
        operation_id = payee.pay().json()["id"]

        assert look_up(acme, operation_id)["status"] == "indeterminate"

    @pytest.mark.parametrize("fault", ["empty", "error_before"])
    def test_stays_unknown_while_the_list_is_unreadable(self, acme, payee, fault):
        connect(acme).fault("drop_before", kind="payout")
        operation_id = payee.pay().json()["id"]
        connect(acme).fault(fault, method="GET", path="/v1/transfers", times=None)

        assert look_up(acme, operation_id, after=300)["status"] == "indeterminate"

    def test_stays_unknown_if_the_key_now_belongs_to_another_account(self, acme, payee):
        connect(acme).fault("drop_after", kind="payout")
        operation_id = payee.pay().json()["id"]
        acme.set_stripe_key(f"{acme.account}other")

        assert look_up(acme, operation_id, after=300)["status"] == "indeterminate"

    @pytest.mark.fast
    def test_with_another_amount_is_not_accepted(self, acme, payee):
        connect(acme).fault("wrong_amount", kind="payout")

        assert (payee.pay().status, payee.spent_and_held()) == (202, (0, 2500))
        assert reconcile(acme) == ["payout_mismatch"]


class TestRequestThatNeverArrived:
    def test_is_sent_by_a_retry_as_the_same_payout(self, acme, payee):
        key = new_key()
        operation_id = unsent_operation(payee, key)
        assert (payee.statuses(), payee.spent_and_held()) == (["failed"], (0, 0))

        assert payee.pay(key=key).status == 200

        assert [transfer["transfer_group"] for transfer in connect(acme).transfers()] == [
            operation_id
        ]
        assert (payee.statuses(), payee.spent_and_held()) == (["paid"], (2500, 0))

    def test_is_not_sent_by_a_retry_once_its_reference_is_paid(self, acme, payee):
        key = new_key()
        unsent_operation(payee, key)
        assert payee.pay().status == 200

        assert payee.pay(key=key).json()["code"] == "payout_reference_used"

    def test_because_of_a_rate_limit_can_be_retried_at_once(self, acme, payee):
        connect(acme).fault("rate_limited", kind="payout")
        key = new_key()

        assert [payee.pay(key=key).status for _ in range(2)] == [503, 200]


class TestLateTransfer:
    @pytest.mark.extended
    def test_holds_its_reference_and_is_marked_paid_without_resending(self, acme, payee):
        key = new_key()
        transfer = transfer_late(payee, unsent_operation(payee, key))

        acme.deliver_events()

        assert (payee.pay().status, payee.spent_and_held()) == (409, (2500, 0))
        change_mandate(acme, payee.mandate, "revoke")
        run_recovery(acme)
        assert (payee.statuses(), payee.spent_and_held(), sends(acme)) == (["paid"], (2500, 0), 1)
        assert payee.payouts()[0]["provider_reference"] == transfer["id"]
        assert payee.pay(key=key).json()["status"] == "succeeded"

    @pytest.mark.fast
    def test_is_adopted_by_a_retry_even_under_a_revoked_mandate(self, acme, payee):
        key = new_key()
        transfer_late(payee, unsent_operation(payee, key))
        assert reconcile(acme) == ["late_payout"]
        change_mandate(acme, payee.mandate, "revoke")

        assert payee.pay(key=key).status == 200

        run_recovery(acme)
        assert (payee.statuses(), payee.spent_and_held(), sends(acme)) == (["paid"], (2500, 0), 1)

    def test_is_recorded_above_the_limit_if_another_payout_has_its_reference(self, acme):
        payee = new_payee(acme, max_total=2500)
        operation_id = unsent_operation(payee)
        payee.pay()
        transfer_late(payee, operation_id)

        acme.deliver_events()
        run_recovery(acme)

        assert (payee.statuses(), payee.spent_and_held()) == (["paid", "paid"], (5000, 0))

    def test_stops_a_queued_payout_that_took_its_reference(self, acme, payee):
        operation_id = unsent_operation(payee)
        queued = payee.pay("inv 1", headers={"Prefer": "respond-async"}).json()["id"]
        transfer_late(payee, operation_id)
        acme.deliver_events()

        submit_accepted(queued)
        run_recovery(acme)

        assert (payee.statuses(), len(connect(acme).transfers())) == (["paid", "failed"], 1)

    @pytest.mark.fast
    def test_overrules_staff_who_marked_it_as_failed(self, acme, payee):
        connect(acme).fault("error_before", kind="payout")
        operation_id = payee.pay().json()["id"]
        resolve(acme, operation_id, "failed")
        transfer_late(payee, operation_id)

        acme.deliver_events()
        run_recovery(acme)

        assert (payee.statuses(), payee.spent_and_held(), sends(acme)) == (["paid"], (2500, 0), 1)


class TestReversal:
    @pytest.mark.fast
    @pytest.mark.parametrize(("restores", "spent"), [(False, 2500), (True, 1500)])
    def test_restores_the_limit_only_if_refunds_do(self, acme, restores, spent):
        payee = new_payee(acme, refunds_restore=restores)
        transfer = payee.pay().json()["reference"]
        connect(acme).reverse(transfer, 400)
        merchant = Merchant.objects.get(id=acme.id)
        older_read = read_payout(merchant, "stripe", transfer)
        connect(acme).reverse(transfer, 600)

        acme.deliver_events()
        sync_payout(merchant, "stripe", older_read, actor="system:tests")

        assert (payee.payouts()[0]["amount_returned"], payee.spent_and_held()) == (1000, (spent, 0))
        assert len(acme.mutations(mutation_type="payout_returned")) == 1

    def test_in_full_does_not_free_the_reference(self, acme, payee):
        connect(acme).reverse(payee.pay().json()["reference"])
        acme.deliver_events()

        assert (payee.statuses(), payee.pay().status) == (["paid"], 409)

    @pytest.mark.fast
    def test_without_a_webhook_is_found_by_reconciliation_once(self, acme, payee):
        connect(acme).reverse(payee.pay().json()["reference"], 700)

        assert (reconcile(acme), reconcile(acme)) == (["payout_synced"], [])
        assert payee.payouts()[0]["amount_returned"] == 700

    @pytest.mark.fast
    def test_before_a_look_up_found_the_transfer_is_recorded(self, acme, payee):
        connect(acme).fault("drop_after", kind="payout")
        operation_id = payee.pay().json()["id"]
        connect(acme).reverse(connect(acme).transfers()[0]["id"], 300)
        OutboxEvent.objects.filter(subject=operation_id).delete()  # as if delivered long ago

        look_up(acme, operation_id)
        run_recovery(acme)

        assert payee.payouts()[0]["amount_returned"] == 300


class TestReconciliation:
    def test_ignores_transfers_that_sarvex_did_not_make(self, acme, payee):
        payee.pay()
        destination = connect(acme).create_account()
        connect(acme).request(
            "POST", "transfers", amount=1, currency="usd", destination=destination
        )
        acme.deliver_events()

        assert reconcile(acme) == []

    def test_reports_a_paid_payout_that_the_provider_does_not_show(self, acme, payee):
        payee.pay()
        acme.set_stripe_key(f"{acme.account}other")

        assert (reconcile(acme), payee.statuses()) == (["payout_unreadable"], ["paid"])

    @pytest.mark.fast
    def test_sends_no_request_for_a_merchant_without_beneficiaries(self, acme):
        assert (reconcile(acme), connect(acme).requests()) == ([], [])
