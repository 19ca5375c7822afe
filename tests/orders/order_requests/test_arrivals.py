"""A return is approved first, and refunded when its items arrive."""

from functools import partial

import pytest

from tests.support.buyers.order_requests import (
    current,
    decide,
    requested,
    send_request,
    shipped_items,
)
from tests.support.database.threads import at_once
from tests.support.shops.stores import stock_of
from tests.support.shops.vat_shop import buy_items, units

pytestmark = pytest.mark.slow


@pytest.mark.fast
def test_only_the_units_that_arrive_are_refunded_and_only_once(acme, stripe):
    request = requested(acme, shipped_items(acme), 2, 1)
    for _ in range(2):
        approved = decide(acme, request, "approve", message="Send it to Unit 4.").json()
        assert (approved["status"], approved.get("waiting_for")) == ("pending", "items")
    for wrong in ([], units(3), units(0, 0, 1)):
        assert decide(acme, request, "accept", line_items=wrong).status == 400
    assert (stripe.summary(acme.account).refunds, stock_of(acme)) == (0, (7, 0))

    arrive = partial(decide, acme, request, "accept", line_items=units(1), restock=True)
    responses = [*at_once(arrive, arrive), decide(acme, request, "accept")]

    assert {response.json()["amount"] for response in responses} == {999}
    assert (stripe.summary(acme.account).refunds, stock_of(acme)) == (1, (8, 0))
    assert current(acme, request)["received_items"] == units(1)
    assert "only for 1 ×" in current(acme, request)["status_message"]
    assert send_request(acme, request["order_id"], 1, 1).status == 201


def test_a_refund_that_was_not_sent_keeps_its_units(acme, stripe):
    request = requested(acme, shipped_items(acme), 3)
    stripe.fault("rate_limited", account=acme.account, path="/v1/refunds", method="POST")
    assert decide(acme, request, "accept", line_items=units(1)).status == 503

    assert decide(acme, request, "accept", line_items=units(2)).json()["amount"] == 999


@pytest.mark.fast
def test_a_return_that_never_arrives_is_declined(acme, stripe):
    request = requested(acme, shipped_items(acme), 1)
    assert decide(acme, request, "approve").status == 200

    assert decide(acme, request, "decline").json()["waiting_for"] is None
    assert [decide(acme, request, action).status for action in ("approve", "accept")] == [409, 409]
    assert stripe.summary(acme.account).refunds == 0


def test_unshipped_items_can_be_cancelled_during_a_return(acme):
    order_id = buy_items(acme)
    acme.order_action(order_id, "ship", {"line_items": units(2)})
    returned = requested(acme, order_id, 2)
    decide(acme, returned, "approve")
    cancellation = requested(acme, order_id)

    assert send_request(acme, order_id, 2).json()["id"] == returned["id"]
    assert decide(acme, cancellation, "approve").status == 409
    assert decide(acme, cancellation, "accept", line_items=units(2)).status == 400
    assert decide(acme, cancellation, "accept").json()["amount"] == 2999
    assert decide(acme, returned, "accept").json()["amount"] == 1998
