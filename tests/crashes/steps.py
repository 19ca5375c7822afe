"""The steps of a crash cell: kill a process, retry, advance time, wait for recovery."""

from __future__ import annotations

import time
from collections.abc import Callable
from concurrent.futures import Future

import requests
from django.db import connection, transaction
from django.db.models import Model

from idempotency.models import OutboxEvent
from orders.models import CheckoutSession, Operation, Order
from orders.sandbox.provider_client import SignedEvent
from orders.webhooks.publish import publish_events
from tests.crashes.cells import Cell
from tests.crashes.intentions import Intention
from tests.crashes.point_names import WAITING
from tests.crashes.stack import CrashStack
from tests.patience import PATIENCE
from tests.shop import Reply, Shop
from tests.threads import Threads

# Seconds to advance time by: longer than any lease or backoff in `stack.DURATIONS`. A cell advances
# up to three times. The total must stay below the ten minutes after which a look-up no longer
# expects a request to arrive, because the provider's clock does not advance with it.
LATER = 120.0
# Whether another transaction is waiting for this one. `pg_stat_activity` would not work, because it
# does not change within a transaction.
HELD_UP = """
SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND transactionid = pg_current_xact_id()::xid)
"""


def die(stack: CrashStack, intention: Intention, cell: Cell) -> None:
    """Send the first request, and return once a process has died and the request has ended."""
    with Threads(1) as pool:
        _send_and_kill(stack, intention, pool, cell).result()


def _send_and_kill(
    stack: CrashStack, intention: Intention, pool: Threads, cell: Cell
) -> Future[Reply | None]:
    where = cell.point.partition(": ")[2]
    if cell.point == WAITING:
        model = CheckoutSession if intention.verb.name == "complete" else Order
        return die_waiting(
            stack, model, intention.subject, lambda: pool.submit(intention.send, intention.key)
        )
    provider, kind = intention.shop.provider(), intention.verb.operation
    gate = f"gate-{intention.key}" if where.startswith("provider") else ""
    if gate:
        when = "before" if where == "provider working" else "after"
        provider.gate(gate, when=when, kind=kind, times=1)
    elif cell.who == "look-up":
        provider.fault("drop_after", kind=kind)
    if not gate:
        point = "web: answered, not settled" if cell.who == "event" else cell.point
        stack.arm(point, intention.shop.id)
    headers = {"Prefer": "respond-async"} if cell.who == "worker" else {}
    sent = pool.submit(intention.send, intention.key, headers)
    if gate:
        assert stack.stripe.waiting_at(gate, at_least=1) >= 1, "nobody came to the gate"
        stack.kill(cell.who)
        stack.stripe.open_gate(gate)
    elif cell.who == "event":
        _die_of_event(stack, intention, sent, cell.point)
    elif cell.point == "look-up: settle not committed":
        # Only a look-up that finds the outcome gets this far.
        sent.result(PATIENCE)
        wait_until_dead(stack, cell.point, meanwhile=intention.report_outcomes)
    wait_until_dead(stack, cell.point)
    return sent


def die_waiting(
    stack: CrashStack, row: type[Model], row_id: str, send: Callable[[], Future[Reply | None]]
) -> Future[Reply | None]:
    """Kill the web server while its statement waits for a lock. The statement still gets it."""
    deadline = time.monotonic() + PATIENCE
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute(
            f"SELECT FROM {row._meta.db_table} WHERE {row._meta.pk.column} = %s FOR UPDATE",
            [row_id],
        )
        sent = send()
        while True:
            cursor.execute(HELD_UP)
            if cursor.fetchone() == (True,):
                break
            assert time.monotonic() < deadline, "nobody waits for the lock"
            time.sleep(0.02)
        stack.kill("web")
    return sent


def _die_of_event(
    stack: CrashStack, intention: Intention, sent: Future[Reply | None], point: str
) -> None:
    """Kill the request's process after the provider has acted, then the event's process."""
    shop = intention.shop
    wait_until_dead(stack, "web: answered, not settled")
    sent.result(PATIENCE)
    stack.wait_until_up()
    stack.arm(point, shop.id)
    provider, event_type = shop.provider(), intention.variant.events[intention.verb.operation]
    event = [event for event in provider.events() if event.type == event_type][-1]
    # Resend the event until it is accepted, as a provider does. The server can be down.
    _resend_until(shop, event, lambda _: not stack.is_armed or _is_settled(shop, point))
    stack.disarm()
    let_time_pass(stack, shop)  # expire the dead process's lease on the look-up
    _resend_until(shop, event, lambda status: status == 200)


def _resend_until(shop: Shop, event: SignedEvent, done: Callable[[int | None], bool]) -> None:
    deadline = time.monotonic() + PATIENCE
    while True:
        try:
            status = shop.deliver(event).status
        except requests.RequestException:
            status = None
        if done(status):
            return
        assert time.monotonic() < deadline, f"never done: {status}"
        time.sleep(0.05)


def _is_settled(shop: Shop, point: str) -> bool:
    """Whether a worker settled first, so that the event cannot reach its crash point."""
    operations = Operation.objects.filter(merchant_id=shop.id)
    return point == "event: settle not committed" and all(
        operation.is_final for operation in operations
    )


def wait_for(read):
    """Return the first true value of `read()`."""
    deadline = time.monotonic() + PATIENCE
    while not (value := read()):
        assert time.monotonic() < deadline, "the operation does not progress"
        time.sleep(0.05)
    return value


def wait_until_dead(
    stack: CrashStack, point: str, meanwhile: Callable[[], None] = lambda: None
) -> None:
    deadline = time.monotonic() + PATIENCE
    while stack.is_armed:
        assert time.monotonic() < deadline, f"nobody died: {point}"
        meanwhile()
        time.sleep(0.02)


def retry_until_final(intention: Intention, key: str) -> Reply:
    """Repeat the request while its response is lost, pending or retryable."""
    deadline = time.monotonic() + PATIENCE
    while time.monotonic() < deadline:
        response = intention.send(key)
        if response is not None and response.status != 202 and not response.json().get("retryable"):
            return response
        intention.report_outcomes()
        time.sleep(0.05)
    raise AssertionError("no final answer")


def let_time_pass(stack: CrashStack, shop: Shop, seconds: float = LATER) -> None:
    """Advance time in the database, so that a dead sender's operation becomes stale.

    Wait for the provider to be idle first: time must not advance for a request that is still in
    progress.
    """
    deadline = time.monotonic() + PATIENCE
    while shop.provider().requests(state="in_progress"):
        assert time.monotonic() < deadline, "the provider does not come to an end"
        time.sleep(0.02)
    shop.let_time_pass(seconds)


def wait_until_idle(shop: Shop, meanwhile: Callable[[], None] = lambda: None) -> None:
    """Wait until the shop has no unresolved operations or undelivered outbox events."""
    deadline = time.monotonic() + PATIENCE
    unresolved = Operation.objects.filter(merchant_id=shop.id).exclude(status__in=Operation.FINAL)
    undelivered = OutboxEvent.objects.filter(merchant=shop.id, delivered_at=None)
    while time.monotonic() < deadline:
        meanwhile()
        publish_events()  # no process of this stack sends webhooks
        if not unresolved.exists() and not undelivered.exists():
            return
        time.sleep(0.05)
    raise AssertionError(
        f"not at rest: {list(unresolved.values('id', 'status', 'error_code'))},"
        f" owed {list(undelivered.values('topic', 'attempts', 'last_error'))}"
    )
