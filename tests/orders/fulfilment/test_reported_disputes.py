"""A dispute that the provider has reported holds its order before Sarvex has its details."""

import pytest
from django.utils import timezone

from orders.anomalies.current_holds import holds_of
from orders.core.rules.order_rules import InvalidTransition
from orders.fulfilment.ship_order import ship_order
from orders.models import Order, ProviderEvent
from tests.orders.payouts.steps import staff_claim


def test_a_reported_dispute_holds_shipping_although_the_user_saw_none(acme):
    order, now = Order.objects.get(id=acme.bought()), timezone.now()
    event = ProviderEvent.objects.create(
        merchant_id=acme.id,
        handler="stripe",
        event_id="evt_dispute",
        payment=order.payment_reference,
        received_at=now,
        due_at=now.replace(year=3000, day=1),
    )

    for status, holds in {"won": False, "inquiry": True, "open": True, "lost": True}.items():
        ProviderEvent.objects.filter(id=event.id).update(pending={"reversal_status": status})
        assert bool(holds_of(order)) == holds, status

    with pytest.raises(InvalidTransition, match="dispute"):
        ship_order(
            claim=staff_claim(acme, order.id),
            carrier=None,
            tracking_number=None,
            expected_amount_disputed=0,
            now=now,
        )
