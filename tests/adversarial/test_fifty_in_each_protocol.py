"""Simultaneous completions through the agent protocols, against two web processes."""

from __future__ import annotations

from functools import partial
from itertools import cycle, islice

import pytest

from orders.models import Order
from tests.protocols.buyers import BUYERS, PAID, PENDING, TOO_LATE, NativeBuyer
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product


@pytest.fixture
def shop(acme, web):
    add_product(acme)
    return acme.at(web)


def only_order_id(shop):
    assert shop.provider().summary().charges == 1
    return Order.objects.get(merchant_id=shop.id).id


def all_buyers(shop):
    return {"native": NativeBuyer(shop)} | {name: buyer(shop) for name, buyer in BUYERS.items()}


def key_in(protocol, key):
    """UCP's two transports share their keys, and the same key with other bytes gets a 409."""
    return f"{key}-mcp" if protocol == "ucp over mcp" else key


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
    buyers = all_buyers(shop)
    checkout_id, key = buyers["native"].open(), new_key()
    # Every protocol sends the same key, and keys of its own.
    keys = [key] * 25 + [new_key() for _ in range(25)]
    calls = [
        partial(buyers[name].complete, checkout_id, key_in(name, key), "pm_card_visa")
        for name, key in zip(islice(cycle(buyers), 50), keys, strict=True)
    ]

    outcomes = at_once(*calls)

    order_id = only_order_id(shop)
    assert {outcome.meaning for outcome in outcomes} <= {PAID, PENDING, TOO_LATE}
    assert {outcome.order_id for outcome in outcomes if outcome.meaning == PAID} == {order_id}
    assert {call().meaning for call in calls[:5]} <= {PAID, TOO_LATE}
    assert only_order_id(shop) == order_id


@pytest.mark.parametrize("first", BUYERS)
def test_after_one_protocol_has_paid_the_others_do_not_charge(shop, first):
    buyers = all_buyers(shop)
    checkout_id, key = buyers["native"].open(), new_key()
    assert buyers[first].complete(checkout_id, key_in(first, key), "pm_card_visa").meaning == PAID

    outcomes = [
        buyer.complete(checkout_id, key_in(name, key), "pm_card_visa")
        for name, buyer in buyers.items()
    ]

    assert {(outcome.meaning, outcome.order_id) for outcome in outcomes} <= {
        (PAID, only_order_id(shop)),
        (TOO_LATE, None),
    }
