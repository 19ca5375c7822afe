"""Queues that nobody works on here: the tests' own process runs no worker."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from orders.sandbox.client import SandboxControl
from sarvex.metrics import installation
from tests.metrics.scrapes import Scrape
from tests.orders.anomalies.test_store_anomalies import ago, new_store, store_order
from tests.shop import Shop
from tests.spending_operations import unknown_operation


@pytest.fixture
def waiting(acme: Shop, monkeypatch: pytest.MonkeyPatch) -> Callable[..., list[float]]:
    """Return what tells how long some queues are now."""

    def lengths(*queues: str) -> list[float]:
        monkeypatch.setattr(installation, "_last_read", (-installation.FRESH, []))
        found = Scrape(acme.get("/metrics").content.decode())
        return [found.value("sarvex_queue_length", queue=queue) for queue in queues]

    return lengths


def test_merchants_events_wait_apart_until_a_process_makes_webhooks_of_them(
    acme: Shop, stripe: SandboxControl, waiting: Callable[..., list[float]]
) -> None:
    """No webhook is late before. In the outbox is what guards the purchase."""
    acme.bought()

    assert waiting("merchant_events", "outbox", "webhooks") == [1, 1, 0]


def test_refunds_wait_apart_that_only_a_bank_has_to_confirm(
    acme: Shop, stripe: SandboxControl, waiting: Callable[..., list[float]]
) -> None:
    """It may take days, and would hide whatever else is not known."""
    acme.ask(acme.bought("pm_card_pendingRefund"), "refund")

    assert waiting("refunds_at_banks", "indeterminate_operations") == [1, 0]


def test_unknown_operations_are_counted_by_type(acme, stripe, monkeypatch):
    unknown_operation(acme, stripe, "payout")
    monkeypatch.setattr(installation, "_last_read", (-installation.FRESH, []))

    scrape = Scrape(acme.get("/metrics").content.decode())

    assert scrape.value("sarvex_operations_unknown", type="payout") == 1
    assert scrape.value("sarvex_operations_unknown") == 1


def test_store_orders_and_stores_are_counted(acme, stripe, monkeypatch):
    healthy = new_store(acme, is_current=True, reconciled_at=ago(60))
    failing = new_store(acme, failures=3, failing_since=ago(5))
    new_store(acme, failures=3, created_at=ago(600))  # no longer in use
    store_order(acme, failing, pending_since=ago(10))
    store_order(acme, healthy)
    store_order(acme, healthy, state="missing", due_at=None, pending_since=None)
    store_order(acme, healthy, state="synced", due_at=None, pending_since=None)
    monkeypatch.setattr(installation, "_last_read", (-installation.FRESH, []))

    value = Scrape(acme.get("/metrics").content.decode()).value

    assert value("sarvex_store_orders_unsynced", state="pending") == 2
    assert value("sarvex_store_orders_unsynced") == 3
    assert value("sarvex_queue_length", queue="store_syncs") == 1
    assert value("sarvex_stores_failing") == 1
    assert 600 <= value("sarvex_store_oldest_unsynced_age_seconds") < 700
    assert 3600 <= value("sarvex_store_reconciliation_age_seconds") < 3700
