"""A request applies to its own units, even after another unit's refund has failed."""

import pytest

from orders.accounting.refunds_owed import amounts_owed
from tests.support.buyers.order_requests import decide, requested
from tests.support.shops.stores import stock_of
from tests.support.shops.vat_shop import buy_items, units


@pytest.mark.parametrize("returned", [(), (1,)], ids=["cancellation", "return"])
def test_accepting_takes_off_and_restocks_the_requested_unit(acme, stripe, returned):
    order_id = buy_items(acme, MUG=3)
    acme.order_action(order_id, "ship", {"line_items": units(1)})
    refund = acme.order_action(order_id, "refund", {"line_items": units(1)}).json()
    stripe.end_refund(refund["reference"], "failed")
    acme.catch_up()

    order = decide(acme, requested(acme, order_id, *returned), "accept", restock=True).json()[
        "order"
    ]

    assert stock_of(acme) == (8, 0)
    assert order["line_items"][0].get("quantity_returned", 0) == len(returned)
    assert order["status"] == ("confirmed" if returned else "shipped")
    assert amounts_owed([order_id]) == {order_id: 999}
    repaid = acme.refund_again(order_id, {"amount": 999}).json()["order"]
    assert (repaid["line_items"][0]["quantity_refunded"], stock_of(acme)) == (2, (8, 0))


@pytest.mark.extended
def test_the_replacement_of_a_requests_refund_is_for_the_requested_unit(acme, stripe):
    order_id = buy_items(acme, MUG=3)
    acme.order_action(order_id, "ship")
    refund = acme.order_action(order_id, "refund", {"line_items": units(1), "amount": 800}).json()
    stripe.end_refund(refund["reference"], "failed")
    acme.catch_up()
    request = requested(acme, order_id, 1)
    acme.set_stripe_key(stripe.restricted_key(acme.account, without=["refunds:write"]))
    assert decide(acme, request, "accept", restock=True).status == 502
    acme.set_stripe_key(acme.account)

    acme.order_action(order_id, "refund", {"amount": 999})

    assert (stock_of(acme), amounts_owed([order_id])) == ((8, 0), {order_id: 800})
