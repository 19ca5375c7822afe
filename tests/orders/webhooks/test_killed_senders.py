"""A shop receives every event, unchanged and without gaps, while processes are killed.

`SARVEX_PROOF=full` makes 2,000 purchases.
"""

from __future__ import annotations

import subprocess
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from idempotency.models import OutboxEvent
from orders.models import MerchantEvent, WebhookDelivery, WebhookEndpoint
from orders.webhooks.publish import FOR_MERCHANTS
from tests.crashes.stack import own_stack
from tests.orders.webhooks.sending import let_time_pass, send_due, sender_process
from tests.orders.webhooks.shop_process import FAILS, HANGS, TAKES, ShopProcess
from tests.support.database.threads import Threads
from tests.support.runner import proof
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop, new_key, open_shop

pytestmark = pytest.mark.slow

ROUNDS = proof.times(quick=1, full=20)
BEHAVIOURS = (TAKES, FAILS, TAKES, HANGS)
PURCHASES = proof.times(quick=10, full=25)  # per receiver behaviour
BUYERS = 5


class Senders:
    """Two processes that send webhooks."""

    def __init__(self) -> None:
        self._processes = deque([sender_process(), sender_process()])

    def restart_oldest(self) -> None:
        """Kill the older sender while it works, and start a replacement."""
        _kill(self._processes.popleft())
        self._processes.append(sender_process())

    def kill(self) -> None:
        while self._processes:
            _kill(self._processes.popleft())


@contextmanager
def senders() -> Iterator[Senders]:
    """Run two senders until the block ends."""
    running = Senders()
    try:
        yield running
    finally:
        running.kill()


def _kill(process: subprocess.Popen[bytes]) -> None:
    process.kill()
    process.wait(TEST_TIMEOUT)


def buy(merchant: Shop) -> None:
    """Buy with five concurrent buyers. One response is lost, so a worker must look it up."""
    with Threads(BUYERS) as buyers:
        buying = [buyers.submit(merchant.bought) for _ in range(PURCHASES - 1)]
        lost = merchant.complete(merchant.checkout(), new_key(), "pm_sandbox_drop_after")
        assert lost.status == 202
        for purchase in buying:
            purchase.result()


class TestAShop:
    @pytest.mark.extended
    def test_gets_every_event_while_senders_workers_and_itself_are_killed(
        self, database: str, stripe_url: str, tmp_path: Path
    ) -> None:
        shop = ShopProcess(tmp_path / "received.jsonl")
        with own_stack(f"{database}_webhooks", tmp_path, stripe=stripe_url) as stack:
            merchant = open_shop("acme").at(stack.url)
            endpoints = f"/merchants/{merchant.id}/webhook-endpoints"
            created = merchant.call("POST", endpoints, {"url": shop.url}, role="merchant")
            secret = created.json()["secret"]
            endpoint = WebhookEndpoint.objects.get()
            with senders() as running, Threads(1) as customers:
                for behaviour in BEHAVIOURS * ROUNDS:
                    buying = customers.submit(buy, merchant)
                    with shop.open(behaviour, secret):
                        # Both secrets now sign. The shop uses the new one after its restart.
                        path = f"{endpoints}/{endpoint.id}/rotate-secret"
                        secret = merchant.call("POST", path, role="merchant").json()["secret"]
                        let_time_pass(endpoint, 400)
                        shop.wait_for(PURCHASES if behaviour == TAKES else 1)
                        running.restart_oldest()
                        stack.kill("worker")
                    buying.result()
            merchant.let_time_pass(100)
            with shop.open(TAKES, secret):
                while merchant.operations(status="indeterminate"):
                    merchant.let_time_pass(1)
                while send_due() or WebhookDelivery.objects.exclude(status="delivered").exists():
                    let_time_pass(endpoint, 400)
            orders = {order["order_id"] for order in merchant.orders()}
            stored = dict(MerchantEvent.objects.values_list("event_id", "body"))
            outbox_events = OutboxEvent.objects.filter(FOR_MERCHANTS)
            assert set(outbox_events.values_list("event_id", flat=True)) == set(stored)

        assert len(orders) == PURCHASES * len(BEHAVIOURS) * ROUNDS
        received = shop.received()
        assert {webhook["status"] for webhook in received} == {204, 500}
        accepted = [webhook for webhook in received if webhook["status"] == 204]
        assert {(webhook["id"], webhook["body"]) for webhook in accepted} == set(stored.items())
        events = {webhook["id"]: webhook["event"] for webhook in accepted}.values()
        numbers = sorted(event["data"]["sequence"] for event in events)
        assert numbers == list(range(1, len(stored) + 1))
        created_orders = {
            event["data"]["order_id"] for event in events if event["type"] == "sync.order.created"
        }
        assert created_orders == orders
