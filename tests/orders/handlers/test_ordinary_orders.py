"""A merchant with only one provider sells, captures, voids and refunds through the API."""

from __future__ import annotations

import pytest

from orders.models import ProviderEvent
from tests.support.providers.variants import VARIANTS
from tests.support.shops.shop import open_shop_at


@pytest.mark.parametrize("variant", VARIANTS.values(), ids=VARIANTS)
def test_orders_and_events_agree_with_the_provider(stripe, variant):
    shop = open_shop_at(variant)
    refunded, captured, voided = shop.buy(), shop.buy(capture="manual"), shop.buy(capture="manual")
    shop.catch_up()

    shop.order_action(refunded, "refund", {"amount": 1000})
    shop.order_action(captured, "capture", {"amount": 2000})
    shop.order_action(voided, "void")
    shop.catch_up()

    orders = [shop.order(order_id) for order_id in (refunded, captured, voided)]
    expected = [(3500, 1000), (2000, 0), (0, 0)]
    assert [(order["amount_captured"], order["amount_refunded"]) for order in orders] == expected
    payments = shop.provider().payments()
    assert [(payment.captured, payment.refunded) for payment in payments] == expected
    assert [payment.status for payment in payments] == ["captured", "captured", "canceled"]
    assert [order["payment"]["reference"] for order in orders] == [
        payment.reference for payment in payments
    ]
    assert {operation["status"] for operation in shop.operations()} == {"succeeded"}
    events = ProviderEvent.objects.filter(merchant=shop.id)
    assert events.exists() == bool(variant.events)
    assert not events.filter(processed_at=None).exists()
