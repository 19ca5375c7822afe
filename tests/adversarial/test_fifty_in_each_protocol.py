"""Simultaneous completions through the agent protocols, against two web processes."""

from __future__ import annotations

from functools import partial
from itertools import cycle, islice

import pytest

from orders.models import Order
from tests.protocols.buyers import BUYERS, PAID, PENDING, TOO_LATE, NativeBuyer
from tests.shop import new_key
from tests.stores import add_product
from tests.threads import at_once


@pytest.fixture
def shop(acme, web):
    add_product(acme)
    return acme.at(web)


def only_order_id(shop):
    assert shop.provider().summary().charges == 1
    return Order.objects.get(merchant_id=shop.id).id


@pytest.mark.parametrize("protocol", BUYERS)
def test_fifty_identical_completions_charge_once(shop, protocol):
    buyer = BUYERS[protocol](shop)
    complete = partial(buyer.complete, buyer.open(), new_key(), shop.token(amount=3000))

    outcomes = at_once(*[complete] * 50)

    final = complete()
    assert (final.meaning, final.order_id) == (PAID, only_order_id(shop))
    assert all(outcome == final or outcome.meaning == PENDING for outcome in outcomes)
    assert final in outcomes


def test_one_checkout_completed_through_all_protocols_charges_once(shop):
    buyers = [NativeBuyer(shop), *(buyer(shop) for buyer in BUYERS.values())]
    checkout_id, key = buyers[0].open(), new_key()
    # Every protocol sends the same key, and keys of its own.
    keys = [key] * 25 + [new_key() for _ in range(25)]
    calls = [
        partial(buyer.complete, checkout_id, key, "pm_card_visa")
        for buyer, key in zip(islice(cycle(buyers), 50), keys, strict=True)
    ]

    outcomes = at_once(*calls)

    order_id = only_order_id(shop)
    assert {outcome.meaning for outcome in outcomes} <= {PAID, PENDING, TOO_LATE}
    assert {outcome.order_id for outcome in outcomes if outcome.meaning == PAID} == {order_id}
    assert {call().meaning for call in calls[:5]} <= {PAID, TOO_LATE}
    assert only_order_id(shop) == order_id
