"""Merchant events are kept for thirty days."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.utils import timezone

from orders.models import MerchantEvent, WebhookAttempt, WebhookDelivery
from orders.webhooks.prune import prune_events
from tests.orders.models.webhooks import a_delivery, a_merchant_event, an_attempt

pytestmark = pytest.mark.slow


class TestPruning:
    def test_deletes_old_events_and_their_delivery_logs(self) -> None:
        for days in (29, 31):
            created_at = timezone.now() - timedelta(days=days)
            an_attempt(delivery=a_delivery(event=a_merchant_event(created_at=created_at)))

        assert prune_events() == 1

        for model in (MerchantEvent, WebhookDelivery, WebhookAttempt):
            assert model.objects.count() == 1
        assert prune_events() == 0
