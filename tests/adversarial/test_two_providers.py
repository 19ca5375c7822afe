"""One checkout, and a merchant with several providers."""

from __future__ import annotations

from datetime import timedelta
from itertools import permutations

import pytest
from django.conf import settings

from orders.clock import database_now
from orders.payments import look_up
from tests.support.runner import proof
from tests.support.shops.shop import new_key, open_shop

HANDLERS = list(settings.PAYMENT_HANDLERS)
# By default, each handler is the first once and the second once.
RING = list(zip(HANDLERS, [*HANDLERS[1:], HANDLERS[0]], strict=True))
PAIRS = list(permutations(HANDLERS, 2)) if proof.IS_FULL else RING


@pytest.fixture(params=PAIRS, ids="-".join)
def shop(request, stripe, settings):
    settings.SARVEX_DUPLICATE_WAIT = timedelta(milliseconds=10)
    return open_shop("acme", handlers=request.param)


def pay(shop, checkout, handler, behaviour="succeed"):
    """Pay, and wait for a provider that decides later."""
    key, token = new_key(), shop.token(behaviour, handler=handler)
    response = shop.complete(checkout, key, token, handler=handler)
    if response.status == 202:
        shop.catch_up(handler)
        response = shop.complete(checkout, key, token, handler=handler)
    return response


def charges(shop):
    return [shop.provider(handler).summary().charges for handler in shop.handlers]


@pytest.mark.parametrize(("fault", "charged"), [("drop_after", 1), ("drop_before", 0)])
def test_an_unknown_charge_blocks_the_other_provider(shop, fault, charged):
    first, second = shop.handlers
    checkout, token = shop.checkout(), shop.token()
    shop.provider(first).fault(fault, kind="charge")
    unknown = shop.complete(checkout, new_key(), token)
    shop.provider(first).fault("error_before", kind="read", times=None)
    shop.let_time_pass(120)
    look_up.look_up(unknown.json()["id"], actor="system:test", now=database_now())

    response = pay(shop, checkout, second)

    assert unknown.status == 202
    assert (response.status, response.json()["code"]) == (409, "checkout_in_progress")
    assert shop.provider(second).requests(kind="charge") == []
    assert charges(shop) == [charged, 0]


def test_a_charge_that_is_found_later_closes_the_checkout_for_the_other_provider(shop):
    first, second = shop.handlers
    checkout = shop.checkout()
    found = pay(shop, checkout, first, "drop_after")

    response = pay(shop, checkout, second)

    assert found.status == 200
    assert (response.status, response.json()["code"]) == (409, "checkout_already_completed")
    assert charges(shop) == [1, 0]


def test_a_declined_checkout_can_be_paid_at_the_other_provider(shop):
    first, second = shop.handlers
    checkout = shop.checkout()

    declined, paid = pay(shop, checkout, first, "decline"), pay(shop, checkout, second)
    for handler in shop.handlers:
        shop.catch_up(handler)

    assert (declined.status, paid.status) == (402, 200)
    assert [order["payment"]["handler"] for order in shop.orders()] == [second]
    assert charges(shop) == [0, 1]
