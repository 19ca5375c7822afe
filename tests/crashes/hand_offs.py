"""Crash cells for a charge that waits for the buyer."""

from __future__ import annotations

from django.db.models.functions import Now

from orders.models import CheckoutSession, Operation, Order
from tests.crashes.checks import check
from tests.crashes.steps import (
    crash,
    let_time_pass,
    retry_until_final,
    wait_for,
    wait_until_dead,
    wait_until_idle,
)
from tests.support.shops.shop import new_key

PAYMENT = {
    "handler": "stripe",
    "token": "pm_card_threeDSecure2Required",
    "return_url": "http://127.0.0.1:1/done",
}


def run_hand_off(stack, purchase, cell):
    """Kill a process during a hand-off, check the final state, and return the outcome."""
    shop = purchase.shop
    purchase.payment = PAYMENT
    if cell.process_type == "web":
        crash(stack, purchase, cell)
        let_time_pass(stack, shop)
        stack.stripe.authenticate(_waiting_charge(shop).reference)
    else:
        assert purchase.send(purchase.key).status == 202
        _crash_during_resolution(stack, shop, cell)
    let_time_pass(stack, shop)
    key = {"same key": purchase.key, "new key": new_key(), "no retry": None}[cell.follow_up]
    response = retry_until_final(purchase, key) if key else None
    wait_for(lambda: Operation.objects.get(idempotency_key=purchase.key).is_final)
    let_time_pass(stack, shop)
    wait_until_idle(shop)
    stack.wait_until_up()
    if cell.scenario == "hand-off expired":
        _check_expired(stack, purchase, cell, response)
        return str(response.status) if response else "nothing"
    check(purchase, cell, response)
    return str(response.status) if response else "done"


def _crash_during_resolution(stack, shop, cell):
    """End the hand-off while the worker waits for the provider, then kill the worker."""
    stripe, charge = stack.stripe, _waiting_charge(shop)
    charges = Operation.objects.filter(id=charge.id)
    if cell.scenario == "hand-off paid":
        stripe.gate(shop.id, account=shop.account, path="/v1/payment_intents/*", times=1)
        charges.update(next_look_at=Now())
    else:
        stripe.gate(shop.id, account=shop.account, path="/v1/payment_intents/*/cancel", times=1)
        charges.update(action_expires_at=Now(), next_look_at=Now())
    assert stripe.waiting_at(shop.id, at_least=1) == 1
    if cell.scenario != "hand-off expired":
        stripe.authenticate(charge.reference)
    if cell.point == "look-up: provider working":
        stack.kill("worker")
    else:
        stack.arm(cell.point, shop.id)
    stripe.open_gate(shop.id)
    wait_until_dead(stack, cell.point)


def _check_expired(stack, purchase, cell, response):
    """The payment is cancelled. Only a new key, with another card, buys."""
    shop, bought = purchase.shop, int(cell.follow_up == "new key")
    summary = stack.stripe.summary(shop.account)
    assert (summary.canceled, summary.charges) == (1, bought)
    assert Order.objects.filter(merchant=shop.id).count() == bought
    checkout = CheckoutSession.objects.get(id=purchase.subject)
    assert checkout.status == ("completed" if bought else "open")
    charge = Operation.objects.get(idempotency_key=purchase.key)
    assert (charge.error_code, charge.record.answer_status) == ("authentication_expired", 402)
    assert response is None or response.status == (200 if bought else 402)


def _waiting_charge(shop):
    return wait_for(Operation.objects.filter(merchant=shop.id, waiting_for="buyer").first)
