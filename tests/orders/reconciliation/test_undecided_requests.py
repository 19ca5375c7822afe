"""Requests that a provider has accepted and not yet decided."""

import pytest

from idempotency.responses import Claim
from orders.clock import database_now
from orders.errors import Invalid
from orders.models import Merchant, Operation
from orders.payments import look_up
from orders.reconciliation.possible_verdicts import (
    FAILED,
    SUCCEEDED,
    impossible_verdicts,
    may_still_complete,
)
from orders.reconciliation.resolve_operation import resolve_operation
from tests.support.shops.shop import new_key, open_shop


@pytest.mark.slow
def test_a_refund_that_awaits_its_webhook_cannot_be_marked_failed(stripe):
    shop = open_shop("acme", handlers=("adyen",))
    refund = shop.order_action(shop.buy(), "refund").json()
    shop.let_time_pass(3600)
    operation = Operation.objects.get(id=refund["id"])

    verdicts = impossible_verdicts(operation, look_up.fetch_outcome(operation))

    assert "has accepted this request" in verdicts[FAILED]


def test_an_authentication_that_cannot_be_cancelled_is_left_to_staff_after_its_deadline(stripe):
    shop = open_shop("acme", handlers=("shop_pay",))
    checkout = shop.checkout()
    charge = shop.complete(checkout, new_key(), shop.token("action_required")).json()

    def impossible():
        look_up.look_up(charge["id"], actor="system:tests", now=database_now())
        operation = Operation.objects.get(id=charge["id"])
        assert operation.waiting_for == "buyer"
        assert may_still_complete(operation)
        return set(impossible_verdicts(operation, look_up.fetch_outcome(operation)))

    shop.let_time_pass(120)
    before = impossible()
    shop.let_time_pass(3600)

    assert (before, impossible()) == ({SUCCEEDED, FAILED}, {SUCCEEDED})


def test_an_unknown_charge_is_not_cancelled_while_a_restore_is_being_checked(stripe):
    shop = open_shop("acme", handlers=("adyen",))
    token, url = shop.token("drop_after"), "https://agent.example/done"
    payment = {"handler": "adyen", "token": token, "return_url": url}
    charge = shop.complete(shop.checkout(capture="manual"), new_key(), payment=payment)
    shop.let_time_pass(3600)

    def is_cancelled(restored_since):
        Merchant.objects.filter(id=shop.id).update(restored_since=restored_since)
        look_up.look_up(charge.json()["id"], actor="system:tests", now=database_now())
        return Operation.objects.get(id=charge.json()["id"]).cancel_requested_at is not None

    assert [is_cancelled(database_now()), is_cancelled(None)] == [False, True]


@pytest.mark.slow
def test_releasing_an_authentication_first_seen_by_staff_needs_their_confirmation(stripe):
    shop = open_shop("acme", handlers=("shop_pay",))
    charge = shop.complete(shop.checkout(), new_key(), shop.token("action_required")).json()
    Operation.objects.filter(id=charge["id"]).update(action_expires_at=None, waiting_for="provider")
    shop.let_time_pass(3600)
    claim = Claim(
        merchant=shop.id,
        key=new_key(),
        actor="staff:finance",
        fingerprint="resolve",
        route="resolve_operation",
        subject=charge["id"],
        request_id="req_resolve",
        traceparent="",
    )

    with pytest.raises(Invalid, match="may still complete"):
        resolve_operation(
            operation_id=charge["id"],
            claim=claim,
            verdict=FAILED,
            reference="",
            reason="The buyer left.",
            now=database_now(),
        )
