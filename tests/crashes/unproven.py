"""Crash cells in which a request was never sent, and the provider cannot prove that.

The operation must keep its hold until the provider confirms a cancellation or staff resolve it. If
the provider only cannot rule out a late effect, the hold ends with its key window.
"""

from __future__ import annotations

from functools import cache

from django.db.models.functions import Now

from orders.handlers.registry import handler_for
from orders.models import Merchant, Operation
from tests.crashes.checks import check
from tests.crashes.steps import let_time_pass, retry_until_final, wait_for, wait_until_idle
from tests.support.shops.shop import new_key
from tests.support.shops.staff_actions import mark_failed
from tests.support.shops.users import staff_of

DAY = 86_400


def handler_of(shop):
    return handler_for(shop.handler, Merchant.objects.get(id=shop.id))


def wait_out_key_window(stack, request, cell):
    """Check the hold, and let the time pass in which the provider could still act."""
    if cell.operation_type not in cell.variant.held_for_key_window:
        return
    shop = request.shop
    operations = Operation.objects.filter(merchant=shop.id, idempotency_key=request.key)
    _check_hold(stack, request, cell, operations)
    let_time_pass(stack, shop, handler_of(shop).key_window.total_seconds())


def release_and_retry(stack, request, cell):
    """Check the hold, end the operation, and pay with a new key. Return the resolution."""
    shop = request.shop
    operations = Operation.objects.filter(merchant=shop.id, idempotency_key=request.key)
    _check_hold(stack, request, cell, operations)
    operation = _look_up_after(stack, shop, operations, DAY)
    if operation.cancel_requested_at and not operation.is_final:
        shop.deliver_events()
        operation = _look_up_after(stack, shop, operations, 60)
    if operation.is_final:
        resolution = "cancelled"
        assert operation.cancel_requested_at, "time alone must not release the hold"
    else:
        resolution = "resolved by staff"
        mark_failed(staff_at(stack.url), operation.id)
    let_time_pass(stack, shop)  # Sarvex reads the payment again a while after a manual resolution
    wait_until_idle(shop, request.report_outcomes)
    assert operations.get().status == "failed"
    assert retry_until_final(request, request.key).status == 402
    _check_nothing_moved(request)

    response = retry_until_final(request, new_key("other"))
    assert response.status == 200, response.content
    let_time_pass(stack, shop)
    wait_until_idle(shop, request.report_outcomes)
    check(request, cell, response, released=operation.id)
    return resolution


def _check_hold(stack, request, cell, operations):
    operation = _look_up_after(stack, request.shop, operations, 60)
    stack.wait_until_up()
    if cell.follow_up == "same key":
        response = wait_for(lambda: request.send(request.key))
        assert (response.status, response.json()["id"]) == (202, operation.id), response.content
    elif cell.follow_up == "new key":
        key = new_key("other")
        response = wait_for(lambda: request.send(key))
        assert response.status == 409, response.content
    assert operations.get().status == "indeterminate"
    _check_nothing_moved(request)


def _look_up_after(stack, shop, operations, seconds):
    """Let time pass, and return the operation after a look-up that began later."""
    idle = operations.filter(looking_until=None, looks__gt=0)
    look_ups = wait_for(idle.first).looks
    let_time_pass(stack, shop, seconds)
    operations.filter(status="indeterminate").update(next_look_at=Now())
    return wait_for((idle.filter(looks__gt=look_ups) | operations.filter(status="failed")).first)


def _check_nothing_moved(request):
    provider = request.shop.provider()
    assert provider.requests(kind=request.spec.operation) == []
    assert set(request.effects(provider.summary())) == {0}


@cache
def staff_at(url):
    return staff_of("finance").at(url)
