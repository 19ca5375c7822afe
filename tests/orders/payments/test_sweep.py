"""Recovery events are cleared in batches, but only for payments that finished normally."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.db.models.functions import Now

from idempotency.delivery import deliver_due
from idempotency.models import OutboxEvent
from orders.core.events import ORDER_INTENT
from orders.models import Operation
from orders.subscribers.recovery import sweep_finished
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow


def pending_events(shop):
    return OutboxEvent.objects.filter(merchant=shop.id, topic=ORDER_INTENT, delivered_at=None)


def test_clears_finished_purchases_together_once_due(acme, django_assert_max_num_queries):
    acme.bought()
    acme.bought()
    acme.complete(acme.checkout(), new_key(), "pm_card_chargeDeclined")
    deliver_due(time_limit=timedelta(hours=1))
    assert pending_events(acme).update(due_at=Now()) == 3

    with django_assert_max_num_queries(3):
        assert deliver_due(time_limit=timedelta(hours=1)).delivered == 3

    assert not pending_events(acme)


def test_leaves_queued_and_unknown_payments_to_the_subscriber(acme):
    acme.complete(acme.checkout(), new_key(), headers={"Prefer": "respond-async"})
    acme.complete(acme.checkout(), new_key(), "pm_sandbox_drop_after")
    acme.let_time_pass(120)

    sweep_finished()
    assert pending_events(acme).count() == 2

    deliver_due(time_limit=timedelta(hours=1))
    assert len(acme.orders()) == 2


@pytest.mark.parametrize("change", [{"looks": 1}, {"contradicted_by": "pi_late"}])
def test_leaves_a_finished_payment_that_may_need_a_follow_up(acme, change):
    acme.complete(acme.checkout(), new_key(), "pm_card_chargeDeclined")
    Operation.objects.filter(merchant=acme.id).update(**change)
    pending_events(acme).update(due_at=Now())

    sweep_finished()

    assert pending_events(acme).update(delivered_at=Now()) == 1


def test_leaves_a_payment_check(acme):
    acme.bought()
    pending_events(acme).update(due_at=Now(), sequence=1)

    sweep_finished()

    assert pending_events(acme).update(delivered_at=Now()) == 1


def test_leaves_every_event_to_a_custom_subscriber(acme, settings):
    subscribers = [*settings.OUTBOX_SUBSCRIBERS[ORDER_INTENT], "builtins.print"]
    settings.OUTBOX_SUBSCRIBERS = {ORDER_INTENT: subscribers}
    acme.bought()
    pending_events(acme).update(due_at=Now())

    sweep_finished()

    assert pending_events(acme).update(delivered_at=Now()) == 1
