"""What merchants were told is kept for thirty days, and not for longer."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.utils import timezone

from orders.models import MerchantEvent, WebhookAttempt, WebhookDelivery
from orders.webhooks.prune import prune_events
from tests.orders.models.webhooks import a_delivery, a_merchant_event, an_attempt

pytestmark = pytest.mark.slow


class TestPruning:
    def test_takes_old_events_with_the_log_of_their_deliveries(self) -> None:
        for days in (29, 31):
            told_at = timezone.now() - timedelta(days=days)
            an_attempt(delivery=a_delivery(event=a_merchant_event(created_at=told_at)))

        assert prune_events() == 1

        for kept in (MerchantEvent, WebhookDelivery, WebhookAttempt):
            assert kept.objects.count() == 1
        assert prune_events() == 0
