"""The units that count as returned when a store's staff refund them."""

from orders.core.request_results import units_in_open_return
from orders.models import Order
from tests.support.buyers.order_requests import requested, shipped_items


def test_a_dispute_closes_a_return_before_its_closure_is_stored(acme):
    order = Order.objects.get(id=shipped_items(acme))
    assert not units_in_open_return(order)

    requested(acme, order.id, 2)
    assert units_in_open_return(order) == {0: 2}

    order.amount_disputed = order.amount_captured
    assert not units_in_open_return(order)
