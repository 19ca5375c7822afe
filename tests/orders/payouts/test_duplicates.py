"""One invoice is paid once, however it is written and however often its supplier is saved."""

from functools import partial

import pytest

from orders.models import Operation, OrphanPayout
from tests.orders.payouts.steps import lose_payouts, reconcile
from tests.support.database.threads import at_once
from tests.support.providers.modes import go_live
from tests.support.spending.payouts import connect

pytestmark = pytest.mark.slow

ASYNC = {"Prefer": "respond-async"}


def batches(shop):
    return shop.provider().act("list_payouts")["payouts"]


class TestInvoice:
    def test_is_paid_once_across_spellings_beneficiaries_and_agents(self, acme, payee):
        first = payee.pay("INV-1001").json()["payout_id"]
        token = acme.another_key("agent", "other")
        duplicate_payee = payee.saved_again().under_another_mandate(agent="other")

        for response in (
            payee.pay("inv-1001"),
            payee.pay("#INV-1001"),
            duplicate_payee.pay("INV-1001", token=token),
        ):
            problem = response.json()
            assert (response.status, problem.get("code")) == (409, "payout_reference_used")
            assert problem["payout_id"] == first
        assert (len(connect(acme).transfers()), duplicate_payee.spent_and_held()) == (1, (0, 0))

    def test_is_recognised_in_other_digits_and_without_any(self, payee):
        references = ["請求１００１", "請求 1001", "Rent", "rent", "1-11", "11-1", "#", "-"]

        statuses = [payee.pay(reference).status for reference in references]

        assert statuses == [200, 409, 200, 409, 200, 200, 200, 200]

    def test_is_paid_once_by_simultaneous_requests(self, acme, payee):
        references = ["INV-1", "inv-1", "#INV-1", "INV 1", "INV1", "INV-1"]

        responses = at_once(
            *[partial(payee.saved_again().pay, reference) for reference in references]
        )

        assert sorted(response.status for response in responses) == [200] + [409] * 5
        assert len(connect(acme).transfers()) == 1

    @pytest.mark.extended
    @pytest.mark.parametrize(
        ("status", "final_status"), [("UNCLAIMED", "RETURNED"), ("SUCCESS", "REFUNDED")]
    )
    def test_is_paid_again_at_paypal_only_after_it_was_returned(
        self, paypal_payee, status, final_status
    ):
        shop, duplicate_payee = (
            paypal_payee.shop,
            paypal_payee.saved_again(destination="Ada@Example.COM"),
        )
        shop.provider().configure(payout_status=status)
        paypal_payee.pay("INV-1")
        shop.catch_up()
        assert duplicate_payee.pay("inv 1").status == 409

        shop.provider().act("set_payout_status", payout=batches(shop)[0]["id"], status=final_status)
        shop.catch_up()

        assert (duplicate_payee.pay("inv 1").status, len(batches(shop))) == (202, 2)


@pytest.mark.fast
class TestAfterARestore:
    def test_another_spelling_adopts_the_lost_transfer(self, acme, payee):
        lost = payee.pay("INV-1").json()["reference"]
        lose_payouts(payee)
        reconcile(acme)
        OrphanPayout.objects.filter(merchant=acme.id).update(reference="")  # as 0.3.0 stored it
        reconcile(acme)

        assert payee.pay("INV-1", amount=2600).json()["code"] == "payout_reference_used"
        assert payee.saved_again().pay("#inv 1").json()["reference"] == lost
        assert (payee.pay("INV-1").status, len(connect(acme).transfers())) == (409, 1)

    def test_another_spelling_adopts_the_lost_batch(self, paypal_payee):
        shop = paypal_payee.shop
        lost = paypal_payee.pay("INV  1").json()["reference"]
        lose_payouts(paypal_payee)
        reconcile(shop)

        other = paypal_payee.saved_again(destination="bo@example.com", name="Fine Catering")
        assert other.pay("inv-1").status == 202
        assert paypal_payee.pay("inv-1").json()["reference"] == lost
        assert len(batches(shop)) == 2


class TestAfterGoingLive:
    @pytest.mark.extended
    def test_a_test_payout_does_not_block_the_real_one(self, paypal_payee):
        payee, shop = paypal_payee, paypal_payee.shop
        payee.pay("lost")
        lose_payouts(payee)
        payee.pay("INV-1")
        payee.pay("INV-2")
        shop.catch_up()
        go_live(shop)

        statuses = [payee.pay(reference).status for reference in ["lost", "INV-1", "inv-2"] * 2]

        assert (statuses, len(batches(shop))) == ([202] * 3 + [409] * 3, 6)
        anomalies = shop.get("{m}/anomalies").json()["data"]
        assert [anomaly["kind"] for anomaly in anomalies] == ["orphan_payout"]

    def test_a_payout_that_is_queued_or_of_unknown_mode_still_blocks(self, paypal_payee):
        payee = paypal_payee
        payee.pay("INV-1", headers=ASYNC)
        unknown = payee.pay("INV-2").json()["id"]
        go_live(payee.shop)
        Operation.objects.filter(id=unknown).update(livemode=None)

        assert (payee.pay("inv-1").status, payee.pay("inv-2").status) == (409, 409)
