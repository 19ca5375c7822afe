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
from tests.crashes.intentions import ClientRequest
from tests.crashes.point_names import WAITING
from tests.crashes.stack import CrashStack
from tests.support.database.threads import Threads
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Reply, Shop

# Seconds to advance time by: longer than any lease or backoff in `stack.DURATIONS`. A cell advances
# up to three times. The total must stay below the ten minutes after which a look-up no longer
# expects a request to arrive, because the provider's clock does not advance with it.
TIME_STEP = 120.0
# Whether another transaction is waiting for this one. `pg_stat_activity` would not work, because it
# does not change within a transaction.
IS_BLOCKING = """
SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND transactionid = pg_current_xact_id()::xid)
"""


def crash(stack: CrashStack, request: ClientRequest, cell: Cell) -> None:
    """Send the first request, and return once a process has died and the request has ended."""
    with Threads(1) as pool:
        _send_and_kill(stack, request, pool, cell).result()


def _send_and_kill(
    stack: CrashStack, request: ClientRequest, pool: Threads, cell: Cell
) -> Future[Reply | None]:
    stage = cell.point.partition(": ")[2]
    if cell.point == WAITING:
        model = CheckoutSession if request.spec.name == "complete" else Order
        return crash_during_lock_wait(
            stack, model, request.subject, lambda: pool.submit(request.send, request.key)
        )
    provider, kind = request.shop.provider(), request.spec.operation
    gate = f"gate-{request.key}" if stage.startswith("provider") else ""
    if gate:
        when = "before" if stage == "provider working" else "after"
        provider.gate(gate, when=when, kind=kind, times=1)
    elif cell.process_type == "look-up":
        provider.fault("drop_after", kind=kind)
    if not gate:
        point = "web: outcome received, not settled" if cell.process_type == "event" else cell.point
        stack.arm(point, request.shop.id)
    headers = {"Prefer": "respond-async"} if cell.process_type == "worker" else {}
    sent = pool.submit(request.send, request.key, headers)
    if gate:
        assert stack.stripe.waiting_at(gate, at_least=1) >= 1, "no request reached the gate"
        stack.kill(cell.process_type)
        stack.stripe.open_gate(gate)
    elif cell.process_type == "event":
        _crash_during_webhook(stack, request, sent, cell.point)
    elif cell.point == "look-up: settle not committed":
        # Only a look-up that finds the outcome gets this far.
        sent.result(TEST_TIMEOUT)
        wait_until_dead(stack, cell.point, on_poll=request.report_outcomes)
    wait_until_dead(stack, cell.point)
    return sent


def crash_during_lock_wait(
    stack: CrashStack, row: type[Model], row_id: str, send: Callable[[], Future[Reply | None]]
) -> Future[Reply | None]:
    """Kill the web server while its statement waits for a lock. The statement still gets it."""
    deadline = time.monotonic() + TEST_TIMEOUT
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute(
            f"SELECT FROM {row._meta.db_table} WHERE {row._meta.pk.column} = %s FOR UPDATE",
            [row_id],
        )
        sent = send()
        while True:
            cursor.execute(IS_BLOCKING)
            if cursor.fetchone() == (True,):
                break
            assert time.monotonic() < deadline, "no session is waiting for the lock"
            time.sleep(0.02)
        stack.kill("web")
    return sent


def _crash_during_webhook(
    stack: CrashStack, request: ClientRequest, sent: Future[Reply | None], point: str
) -> None:
    """Kill the request's process after the provider has acted, then the event's process."""
    shop = request.shop
    wait_until_dead(stack, "web: outcome received, not settled")
    sent.result(TEST_TIMEOUT)
    stack.wait_until_up()
    stack.arm(point, shop.id)
    provider, event_type = shop.provider(), request.variant.events[request.spec.operation]
    event = [event for event in provider.events() if event.type == event_type][-1]
    # Resend the event until it is accepted, as a provider does. The server can be down.
    _resend_until(shop, event, lambda _: not stack.is_armed or _is_settled(shop, point))
    stack.disarm()
    let_time_pass(stack, shop)  # expire the dead process's lease on the look-up
    _resend_until(shop, event, lambda status: status == 200)


def _resend_until(shop: Shop, event: SignedEvent, done: Callable[[int | None], bool]) -> None:
    deadline = time.monotonic() + TEST_TIMEOUT
    while True:
        try:
            status = shop.deliver(event).status
        except requests.RequestException:
            status = None
        if done(status):
            return
        assert time.monotonic() < deadline, f"timed out resending the event: {status}"
        time.sleep(0.05)


def _is_settled(shop: Shop, point: str) -> bool:
    """Whether a worker settled first, so that the event cannot reach its crash point."""
    operations = Operation.objects.filter(merchant_id=shop.id)
    return point == "event: settle not committed" and all(
        operation.is_final for operation in operations
    )


def wait_for(read):
    """Return the first true value of `read()`."""
    deadline = time.monotonic() + TEST_TIMEOUT
    while not (value := read()):
        assert time.monotonic() < deadline, "the operation does not progress"
        time.sleep(0.05)
    return value


def wait_until_dead(
    stack: CrashStack, point: str, on_poll: Callable[[], None] = lambda: None
) -> None:
    deadline = time.monotonic() + TEST_TIMEOUT
    while stack.is_armed:
        assert time.monotonic() < deadline, f"no process crashed at {point}"
        on_poll()
        time.sleep(0.02)


def retry_until_final(request: ClientRequest, key: str) -> Reply:
    """Repeat the request while its response is lost, pending or retryable."""
    deadline = time.monotonic() + TEST_TIMEOUT
    while time.monotonic() < deadline:
        response = request.send(key)
        if response is not None and response.status != 202 and not response.json().get("retryable"):
            return response
        request.report_outcomes()
        time.sleep(0.05)
    raise AssertionError("no final response")


def let_time_pass(stack: CrashStack, shop: Shop, seconds: float = TIME_STEP) -> None:
    """Advance time in the database, so that a dead sender's operation becomes stale.

    Wait for the provider to be idle first: time must not advance for a request that is still in
    progress.
    """
    deadline = time.monotonic() + TEST_TIMEOUT
    while shop.provider().requests(state="in_progress"):
        assert time.monotonic() < deadline, "the provider is still busy"
        time.sleep(0.02)
    shop.let_time_pass(seconds)


def wait_until_idle(shop: Shop, on_poll: Callable[[], None] = lambda: None) -> None:
    """Wait until the shop has no unresolved operations or undelivered outbox events."""
    deadline = time.monotonic() + TEST_TIMEOUT
    unresolved = Operation.objects.filter(merchant_id=shop.id).exclude(status__in=Operation.FINAL)
    undelivered = OutboxEvent.objects.filter(merchant=shop.id, delivered_at=None)
    while time.monotonic() < deadline:
        on_poll()
        publish_events()  # no process of this stack sends webhooks
        if not unresolved.exists() and not undelivered.exists():
            return
        time.sleep(0.05)
    raise AssertionError(
        f"not idle: {list(unresolved.values('id', 'status', 'error_code'))},"
        f" undelivered {list(undelivered.values('topic', 'attempts', 'last_error'))}"
    )
