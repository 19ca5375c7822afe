"""A buyer on the page and the agent pay for the same cart at the same moment."""

import time
from collections import Counter

from orders.models import Operation
from tests.protocols.buyers import BUYERS, DECLINED, NativeBuyer
from tests.support.buyers.buyer import ADDRESS, Tab, add_public_keys
from tests.support.database.threads import at_once
from tests.support.runner.proof import times
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, new_buyer, stock_of

RACES = 100
STEP = 0.01  # seconds


def race(shop, agent, head_start):
    """Return who paid. Each race has its own buyer, so that none is a repeat."""
    cart = agent.open()
    tab = Tab(shop, cart)
    buyer = new_buyer()
    tab.submit(**buyer, **ADDRESS)
    card = tab.card()
    shop.get(f"/checkout/{cart}", role="agent")  # to accept the address that the buyer entered

    def complete():
        time.sleep(head_start)
        return agent.complete(cart, new_key(), "pm_card_visa")

    on_page, outcome = at_once(lambda: tab.pay(card, **buyer), complete)

    charge = Operation.objects.get(checkout_id=cart)
    assert on_page == {"url": tab.link, "error": ""}
    assert charge.order_id in tab.go(tab.link)
    assert outcome.meaning != DECLINED
    assert outcome.order_id in (None, charge.order_id)
    return "buyer" if charge.handler_request["token"] == card else "agent"


def test_each_race_makes_one_charge(acme, web):
    shop, winners, head_start = acme.at(web), Counter(), 0
    add_product(shop, stock=2 * RACES)
    agents = [protocol(shop) for protocol in (NativeBuyer, *BUYERS.values())]
    add_public_keys(shop)

    for number in range(RACES):
        winner = race(shop, agents[number % len(agents)], head_start)
        winners[winner] += 1
        # The page does more before it locks. Follow the delay at which either can win.
        head_start = max(0, head_start + (STEP if winner == "agent" else -STEP))
        if (races := number + 1) >= times(quick=15, full=RACES) and len(winners) == 2:
            break

    assert [payment.captured for payment in shop.provider().payments()] == [3000] * races
    assert (len(shop.orders()), stock_of(shop)) == (races, (2 * (RACES - races), 0))
    assert winners.keys() == {"buyer", "agent"}
