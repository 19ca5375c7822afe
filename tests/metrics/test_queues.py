"""Queue metrics. No worker runs in these tests, so queued work stays queued."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from orders.sandbox.client import SandboxControl
from sarvex.metrics import installation
from tests.metrics.scrapes import Scrape
from tests.orders.anomalies.test_store_anomalies import ago, new_store, store_order
from tests.support.shops.shop import Shop
from tests.support.spending.spending_operations import unknown_operation


@pytest.fixture
def queue_lengths(acme: Shop, monkeypatch: pytest.MonkeyPatch) -> Callable[..., list[float]]:
    """Return a function that reads the current lengths of queues."""

    def lengths(*queues: str) -> list[float]:
        monkeypatch.setattr(installation, "_last_read", (-installation.CACHE_TTL, []))
        scrape = Scrape(acme.get("/metrics").content.decode())
        return [scrape.value("sarvex_queue_length", queue=queue) for queue in queues]

    return lengths


def test_merchant_events_have_their_own_queue_until_published(
    acme: Shop, stripe: SandboxControl, queue_lengths: Callable[..., list[float]]
) -> None:
    """An unpublished event is not a late webhook. The outbox holds the payment's recovery event."""
    acme.bought()

    assert queue_lengths("merchant_events", "outbox", "webhooks") == [1, 1, 0]


def test_refunds_pending_at_the_bank_have_their_own_queue(
    acme: Shop, stripe: SandboxControl, queue_lengths: Callable[..., list[float]]
) -> None:
    """They can take days, and would hide other operations with unknown outcomes."""
    acme.order_action(acme.bought("pm_card_pendingRefund"), "refund")

    assert queue_lengths("refunds_at_banks", "indeterminate_operations") == [1, 0]


@pytest.mark.extended
def test_unknown_operations_are_counted_by_type(acme, stripe, monkeypatch):
    unknown_operation(acme, stripe, "payout")
    monkeypatch.setattr(installation, "_last_read", (-installation.CACHE_TTL, []))

    scrape = Scrape(acme.get("/metrics").content.decode())

    assert scrape.value("sarvex_operations_unknown", type="payout") == 1
    assert scrape.value("sarvex_operations_unknown") == 1


@pytest.mark.extended
def test_store_orders_and_stores_are_counted(acme, stripe, monkeypatch):
    healthy = new_store(acme, is_current=True, reconciled_at=ago(60))
    failing = new_store(acme, failures=3, failing_since=ago(5))
    new_store(acme, failures=3, created_at=ago(600))  # no longer in use
    store_order(acme, failing, pending_since=ago(10))
    store_order(acme, healthy)
    store_order(acme, healthy, state="missing", due_at=None, pending_since=None)
    store_order(acme, healthy, state="synced", due_at=None, pending_since=None)
    monkeypatch.setattr(installation, "_last_read", (-installation.CACHE_TTL, []))

    value = Scrape(acme.get("/metrics").content.decode()).value

    assert value("sarvex_store_orders_unsynced", state="pending") == 2
    assert value("sarvex_store_orders_unsynced") == 3
    assert value("sarvex_queue_length", queue="store_syncs") == 1
    assert value("sarvex_stores_failing") == 1
    assert 600 <= value("sarvex_store_oldest_unsynced_age_seconds") < 700
    assert 3600 <= value("sarvex_store_reconciliation_age_seconds") < 3700
