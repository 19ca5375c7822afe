"""Orders that were made before orders had words to be searched by."""

from __future__ import annotations

from datetime import timedelta

import pytest

from orders.models import Order
from orders.sandbox.client import SandboxControl
from orders.search.index_orders import index_orders
from orders.search.search import search
from tests.shop import Shop

PATIENCE = timedelta(minutes=5)

pytestmark = pytest.mark.usefixtures("alone")


class TestAnOrderOfBefore:
    def test_is_indexed_by_a_worker_and_missed_until_then(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order = Order.objects.get(id=acme.bought(buyer={"name": "Xenia Quist"}))
        index_orders(at_most=PATIENCE)
        assert search("xenia", merchants=[acme.id]).is_complete
        Order.objects.filter(id=order.id).update(search=None)

        result = search("xenia", merchants=[acme.id])
        assert result.is_empty
        assert not result.is_complete
        assert search(order.id, merchants=[acme.id]).is_exact

        assert index_orders(at_most=PATIENCE) == 1
        assert index_orders(at_most=PATIENCE) == 0
        for text in ("xenia", "visa 4242"):
            result = search(text, merchants=[acme.id])
            assert [purchase.id for purchase in result.purchases] == [order.checkout_id], text
            assert result.is_complete
