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

# Seconds that pass at once: longer than any lease or pause in `stack.DURATIONS`. A cell lets them
# pass up to three times, which must stay below the ten minutes after which a look-up no longer
# expects a request to arrive: the provider's clock does not move along.
LATER = 120.0
# Whether somebody waits for the end of the asking transaction. Not `pg_stat_activity`: within one
# transaction it never changes.
HELD_UP = """
SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND transactionid = pg_current_xact_id()::xid)
"""


def die(stack: CrashStack, wanted: Intention, cell: Cell) -> None:
    """Send the first request, and return once a process has died and the request has ended."""
    with Threads(1) as pool:
        _send_and_kill(stack, wanted, pool, cell).result()


def _send_and_kill(
    stack: CrashStack, wanted: Intention, pool: Threads, cell: Cell
) -> Future[Reply | None]:
    where = cell.point.partition(": ")[2]
    if cell.point == WAITING:
        model = CheckoutSession if wanted.verb.name == "complete" else Order
        return die_waiting(
            stack, model, wanted.subject, lambda: pool.submit(wanted.send, wanted.key)
        )
    provider, kind = wanted.shop.provider(), wanted.verb.operation
    gate = f"gate-{wanted.key}" if where.startswith("provider") else ""
    if gate:
        when = "before" if where == "provider working" else "after"
        provider.gate(gate, when=when, kind=kind, times=1)
    elif cell.who == "look-up":
        provider.fault("drop_after", kind=kind)
    if not gate:
        point = "web: answered, not settled" if cell.who == "event" else cell.point
        stack.arm(point, wanted.shop.id)
    headers = {"Prefer": "respond-async"} if cell.who == "worker" else {}
    sent = pool.submit(wanted.send, wanted.key, headers)
    if gate:
        assert stack.stripe.waiting_at(gate, at_least=1) >= 1, "nobody came to the gate"
        stack.kill(cell.who)
        stack.stripe.open_gate(gate)
    elif cell.who == "event":
        _die_of_event(stack, wanted, sent, cell.point)
    elif cell.point == "look-up: settle not committed":
        # Only a look-up that finds the outcome gets this far.
        sent.result(PATIENCE)
        wait_until_dead(stack, cell.point, meanwhile=wanted.report_outcomes)
    wait_until_dead(stack, cell.point)
    return sent


def die_waiting(
    stack: CrashStack, row: type[Model], row_id: str, send: Callable[[], Future[Reply | None]]
) -> Future[Reply | None]:
    """Kill the web server while its statement waits for a lock, which it gets all the same."""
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
    stack: CrashStack, wanted: Intention, sent: Future[Reply | None], point: str
) -> None:
    """Let the request's own process die with the effect made, and the event's process after it."""
    shop = wanted.shop
    wait_until_dead(stack, "web: answered, not settled")
    sent.result(PATIENCE)
    stack.wait_until_up()
    stack.arm(point, shop.id)
    provider, event_type = shop.provider(), wanted.variant.events[wanted.verb.operation]
    event = [event for event in provider.events() if event.type == event_type][-1]
    # A provider sends an event again until it is taken; the server may be away at any moment.
    _resend_until(shop, event, lambda _: not stack.is_armed or _is_settled(shop, point))
    stack.disarm()
    let_time_pass(stack, shop)  # whoever died had taken the look at the provider for itself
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
    """Whether a worker was quicker than the event, so that nobody can die of settling by it."""
    operations = Operation.objects.filter(merchant_id=shop.id)
    return point == "event: settle not committed" and all(one.is_final for one in operations)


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


def ask_until_final(wanted: Intention, key: str) -> Reply:
    """Ask as a good client does: the same request again while the answer says that it may help."""
    deadline = time.monotonic() + PATIENCE
    while time.monotonic() < deadline:
        response = wanted.send(key)
        if response is not None and response.status != 202 and not response.json().get("retryable"):
            return response
        wanted.report_outcomes()
        time.sleep(0.05)
    raise AssertionError("no final answer")


def let_time_pass(stack: CrashStack, shop: Shop, seconds: float = LATER) -> None:
    """Let a dead sender count as gone, by the database's clock and without waiting for it.

    Only once the provider works on nothing any more: time must not pass for a request that is
    still being answered.
    """
    deadline = time.monotonic() + PATIENCE
    while shop.provider().requests(state="in_progress"):
        assert time.monotonic() < deadline, "the provider does not come to an end"
        time.sleep(0.02)
    shop.let_time_pass(seconds)


def come_to_rest(shop: Shop, meanwhile: Callable[[], None] = lambda: None) -> None:
    """Return when the shop has no operation under way and every promise about it was kept."""
    deadline = time.monotonic() + PATIENCE
    under_way = Operation.objects.filter(merchant_id=shop.id).exclude(status__in=Operation.FINAL)
    owed = OutboxEvent.objects.filter(merchant=shop.id, delivered_at=None)
    while time.monotonic() < deadline:
        meanwhile()
        publish_events()  # no process of this stack sends webhooks
        if not under_way.exists() and not owed.exists():
            return
        time.sleep(0.05)
    raise AssertionError(
        f"not at rest: {list(under_way.values('id', 'status', 'error_code'))},"
        f" owed {list(owed.values('topic', 'attempts', 'last_error'))}"
    )
