"""Fifty agents buy the last three items of the built-in catalogue, across two web processes."""

from __future__ import annotations

from collections import Counter
from functools import partial
from itertools import cycle, islice

import pytest
import requests

from tests.crashes.steps import let_time_pass, wait_until_idle
from tests.support.database.threads import Threads, at_once
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.stores import add_product, items, open_cart, stock_of

PRICE = 1500
VISA, DECLINED = "pm_card_visa", "pm_card_chargeDeclined"


@pytest.fixture
def shop(stack, stripe):
    stack.wait_until_up()
    return open_shop("acme").at(stack.url)


def charges(shop):
    return [payment.captured for payment in shop.provider().payments() if payment.captured]


def purchase(shop, *skus, card=VISA):
    """Open a checkout as an agent. Calling the result completes it, always under the same key."""
    checkout = open_cart(shop, items(**dict.fromkeys(skus, 1)))
    return partial(shop.complete, checkout, new_key(), card)


def outcomes(responses):
    return Counter(
        "bought" if response.status == 200 else response.json().get("code", response.status)
        for response in responses
    )


class TestFiftyAgents:
    def test_three_buy_and_47_are_out_of_stock(self, shop):
        add_product(shop, "TEE", price=PRICE, stock=3)

        responses = at_once(*(purchase(shop, "TEE") for _ in range(50)))

        assert outcomes(responses) == {"bought": 3, "out_of_stock": 47}
        assert charges(shop) == [PRICE] * 3
        assert len(shop.provider().requests(kind="charge")) == 3
        assert len(shop.orders()) == 3
        assert stock_of(shop, "TEE") == (0, 0)

    def test_carts_in_opposite_order_do_not_deadlock(self, shop):
        # The first race locks and settles fifty times. The second runs out of one item.
        add_product(shop, "CAP", price=PRICE, stock=55)
        add_product(shop, "TEE", price=PRICE, stock=53)
        carts = cycle([("CAP", "TEE"), ("TEE", "CAP")])

        plenty, scarce = (
            at_once(*(purchase(shop, *cart) for cart in islice(carts, 50))) for _ in range(2)
        )

        assert outcomes(plenty) == {"bought": 50}
        assert outcomes(scarce) == {"bought": 3, "out_of_stock": 47}
        assert charges(shop) == [2 * PRICE] * 53
        assert len(shop.orders()) == 53
        assert stock_of(shop, "CAP") == (2, 0)
        assert stock_of(shop, "TEE") == (0, 0)

    @pytest.mark.extended
    def test_declines_release_their_items_to_the_others(self, shop, stripe):
        add_product(shop, "TEE", price=PRICE, stock=3)
        declined = [purchase(shop, "TEE", card=DECLINED) for _ in range(3)]
        others = [purchase(shop, "TEE") for _ in range(47)]
        gate = new_key("gate")
        shop.provider().gate(gate, kind="charge", times=3)

        with Threads(3) as threads:
            declining = [threads.submit(complete) for complete in declined]
            try:
                assert stripe.waiting_at(gate, at_least=3) == 3
                while_held = at_once(*others)
            finally:
                stripe.open_gate(gate)
        # Each retries with the key of its refused request.
        after_release = at_once(*others)

        assert outcomes(while_held) == {"out_of_stock": 47}
        assert [response.result().status for response in declining] == [402] * 3
        assert outcomes(after_release) == {"bought": 3, "out_of_stock": 44}
        assert charges(shop) == [PRICE] * 3
        assert len(shop.orders()) == 3
        assert stock_of(shop, "TEE") == (0, 0)


class TestKilledWebProcess:
    @pytest.mark.parametrize(
        ("point", "card", "is_charged"),
        [
            ("web: accepted, not sent", VISA, False),
            ("web: outcome received, not settled", DECLINED, False),
            ("web: settle not committed", VISA, True),
        ],
    )
    def test_the_hold_ends_with_the_operation(self, stack, shop, point, card, is_charged):
        add_product(shop, "TEE", price=PRICE, stock=1)
        first, second = purchase(shop, "TEE", card=card), purchase(shop, "TEE")

        stack.arm(point, shop.id)
        with pytest.raises(requests.ConnectionError):
            first()
        stack.wait_until_up()
        while_held = second()
        let_time_pass(stack, shop)
        wait_until_idle(shop)

        assert outcomes([while_held]) == {"out_of_stock": 1}
        assert len(charges(shop)) == len(shop.orders()) == is_charged
        assert stock_of(shop, "TEE") == (0 if is_charged else 1, 0)
        assert outcomes([second()]) == {"out_of_stock" if is_charged else "bought": 1}
        assert charges(shop) == [PRICE]
        assert stock_of(shop, "TEE") == (0, 0)
