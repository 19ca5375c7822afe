"""A cell's result is unaffected by other merchants' work and by a slow test process."""

from __future__ import annotations

import time

import pytest

from idempotency.models import OutboxEvent
from orders.models import Operation
from tests.crashes.cells import Cell
from tests.crashes.intentions import ClientRequest
from tests.crashes.run_cell import run_cell, shop_for
from tests.crashes.spending import kills
from tests.crashes.steps import let_time_pass, wait_for
from tests.support.shops.shop import open_shop

STALL = 1.0  # seconds


def test_another_merchants_event_does_not_trigger_the_crash(stack, stripe, monkeypatch):
    stack.wait_until_up()
    neighbour = open_shop("neighbour").at(stack.url)
    neighbour.buy()
    events = OutboxEvent.objects.filter(merchant=neighbour.id, topic__endswith="order_intent")
    send = ClientRequest.send

    def send_late(*args):
        let_time_pass(stack, neighbour)
        wait_for(events.filter(attempts__gt=0).exists)
        time.sleep(STALL)
        return send(*args)

    monkeypatch.setattr(ClientRequest, "send", send_late)
    cell = Cell("complete", "worker: leased, not processed", "no retry")
    shop = shop_for(stack, cell)

    assert run_cell(stack, shop, cell).outcome == "done"

    charge = Operation.objects.get(merchant=shop.id)
    assert OutboxEvent.objects.filter(subject=charge.id, attempts=2).exists()
    assert [event.attempts for event in events] == [1]


@pytest.mark.extended
def test_no_worker_recovers_a_spending_cell_before_its_follow_up(stack, stripe, monkeypatch):
    cell = Cell("spending: queued close", "worker: outcome received, not settled", "event")
    shop = shop_for(stack, cell)
    wait_until_dead = kills.wait_until_dead

    def notice_late(*args):
        wait_until_dead(*args)
        let_time_pass(stack, shop)
        time.sleep(STALL)

    monkeypatch.setattr(kills, "wait_until_dead", notice_late)

    assert run_cell(stack, shop, cell).outcome == "ended by event"
