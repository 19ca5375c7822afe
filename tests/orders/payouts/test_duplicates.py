"""One invoice is paid once, however it is written and however often its supplier is saved."""

from functools import partial

import pytest

from orders.models import Merchant, Operation, OrphanPayout
from tests.orders.payouts.steps import lose_payouts, reconcile
from tests.payouts import connect
from tests.threads import at_once

ASYNC = {"Prefer": "respond-async"}


def batches(shop):
    return shop.provider().act("list_payouts")["payouts"]


class TestInvoice:
    def test_is_paid_once_across_spellings_beneficiaries_and_agents(self, acme, payee):
        first = payee.pay("INV-1001").json()["payout_id"]
        token = acme.another_key("agent", "other")
        twin = payee.saved_again().under_another_mandate(agent="other")

        for response in (
            payee.pay("inv-1001"),
            payee.pay("#INV-1001"),
            twin.pay("INV-1001", token=token),
        ):
            problem = response.json()
            assert (response.status, problem.get("code")) == (409, "payout_reference_used")
            assert problem["payout_id"] == first
        assert (len(connect(acme).transfers()), twin.spent_and_held()) == (1, (0, 0))

    def test_is_recognised_in_other_digits_and_without_any(self, payee):
        references = ["請求１００１", "請求 1001", "Rent", "rent", "1-11", "11-1", "#", "-"]

        statuses = [payee.pay(reference).status for reference in references]

        assert statuses == [200, 409, 200, 409, 200, 200, 200, 200]

    def test_is_paid_once_by_simultaneous_requests(self, acme, payee):
        references = ["INV-1", "inv-1", "#INV-1", "INV 1", "INV1", "INV-1"]

        responses = at_once(*[partial(payee.saved_again().pay, each) for each in references])

        assert sorted(response.status for response in responses) == [200] + [409] * 5
        assert len(connect(acme).transfers()) == 1

    @pytest.mark.parametrize(
        ("status", "end"), [("UNCLAIMED", "RETURNED"), ("SUCCESS", "REFUNDED")]
    )
    def test_is_paid_again_at_paypal_only_after_it_came_back(self, paypal_payee, status, end):
        shop, twin = paypal_payee.shop, paypal_payee.saved_again(destination="Ada@Example.COM")
        shop.provider().configure(payout_status=status)
        paypal_payee.pay("INV-1")
        shop.catch_up()
        assert twin.pay("inv 1").status == 409

        shop.provider().act("set_payout_status", payout=batches(shop)[0]["id"], status=end)
        shop.catch_up()

        assert (twin.pay("inv 1").status, len(batches(shop))) == (202, 2)


class TestAfterARestore:
    def test_another_spelling_adopts_the_lost_transfer(self, acme, payee):
        lost = payee.pay("INV-1").json()["reference"]
        lose_payouts(payee)
        reconcile(acme)
        OrphanPayout.objects.filter(merchant=acme.id).update(reference="")  # as 0.3.0 stored it
        reconcile(acme)

        assert payee.saved_again().pay("#inv 1").json()["reference"] == lost
        assert (payee.pay("INV-1").status, len(connect(acme).transfers())) == (409, 1)

    def test_another_spelling_adopts_the_lost_batch(self, paypal_payee):
        shop = paypal_payee.shop
        lost = paypal_payee.pay("INV  1").json()["reference"]
        lose_payouts(paypal_payee)
        reconcile(shop)

        assert paypal_payee.saved_again(destination="bo@example.com").pay("inv-1").status == 202
        assert paypal_payee.pay("inv-1").json()["reference"] == lost
        assert len(batches(shop)) == 2


def go_live(shop, *, earlier_mode=False):
    Operation.objects.filter(merchant=shop.id).update(livemode=earlier_mode)
    Merchant.objects.filter(id=shop.id).update(is_live=True)


class TestAfterGoingLive:
    def test_a_test_payout_does_not_block_the_real_one(self, acme, payee):
        payee.pay("INV-1")
        payee.pay("INV-2")
        go_live(acme)

        statuses = [payee.pay(reference).status for reference in ["INV-1", "inv-2"] * 2]

        assert statuses == [200, 200, 409, 409]
        assert acme.get("{m}/anomalies").json()["data"] == []

    def test_a_payout_of_unknown_mode_still_blocks(self, acme, payee):
        payee.pay("INV-1")
        go_live(acme, earlier_mode=None)

        assert payee.pay("inv-1").status == 409

    def test_a_queued_payout_still_blocks(self, acme, payee):
        payee.pay("INV-1", headers=ASYNC)
        go_live(acme)

        assert payee.pay("inv-1").status == 409
