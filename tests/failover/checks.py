"""Compare the records of a failover run with the guarantees. Each check yields its violations."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from tests.failover.carts import SHIPPING, STOCK
from tests.failover.records import Counts, Document, Records, in_flight

MAX_OUTAGE = 45.0  # seconds
FAULTS = KILL, CUT, WIPE, FREEZE = (
    "kill the primary",
    "cut off a node",
    "wipe Redis",
    "freeze the primary",
)


def faults_injected(records: Records) -> Iterator[str]:
    faults = {fault.name: fault for fault in records.faults}
    for name in FAULTS:
        if (fault := faults.get(name)) is None or not fault.has_happened:
            yield f"{name}: did not happen"
            continue
        if not in_flight(records.purchases, fault.injected_at):
            yield f"{name}: no purchase was in flight"
        before, after = fault.before, fault.after
        if name in {KILL, FREEZE} and not (
            before and after and after.name != before.name and after.timeline > before.timeline
        ):
            yield f"{name}: no failover ({before}, then {after})"


def service_returned(records: Records) -> Iterator[str]:
    for fault in records.faults:
        if fault.outage > MAX_OUTAGE:
            yield f"{fault.name}: {fault.outage:.1f} s"


def purchases_ended(records: Records) -> Iterator[str]:
    for purchase in records.purchases:
        if purchase.response is None:
            yield f"purchase {purchase.amount}: {purchase.error or 'no final response'}"
    yield from records.server_errors


def orders_survived(records: Records) -> Iterator[str]:
    orders = {order["order_id"]: order for order in records.orders}
    for purchase in records.purchases:
        if purchase.response is None:
            continue
        acknowledged = purchase.order()
        order_id = acknowledged["order_id"]
        if (order := orders.get(order_id)) is None:
            yield f"{order_id} is lost"
        elif _key_fields(order) != _key_fields(acknowledged):
            yield f"{order_id} changed from {_key_fields(acknowledged)} to {_key_fields(order)}"
        if purchase.replay != purchase.response:
            yield f"{order_id} replays a different response"


def charged_once(records: Records) -> Iterator[str]:
    charges = Counter(charge["amount"] for charge in records.charges)
    yield from (f"purchase {amount}: {n} charges" for amount, n in charges.items() if n > 1)


def sent_once(records: Records) -> Iterator[str]:
    """The provider absorbs a resend under the same key, so count requests, not charges."""
    sent = Counter(int(request["params"]["amount"]) for request in records.charge_requests)
    for purchase in records.purchases:
        if sent[purchase.amount] != 1:
            yield f"purchase {purchase.amount}: {sent[purchase.amount]} requests to the provider"


def charges_match_orders(records: Records) -> Iterator[str]:
    charged = Counter((charge["payment_intent"], charge["amount"]) for charge in records.charges)
    ordered = Counter(
        (order["payment"]["reference"], order["amount_total"]) for order in records.orders
    )
    yield from (f"the charge {reference} has no order" for reference, _ in charged - ordered)
    yield from (f"an order has no charge of its own: {name}" for name, _ in ordered - charged)


def carts_counted_once(records: Records) -> Iterator[str]:
    amounts = [purchase.amount for purchase in records.purchases if purchase.is_cart]
    if not amounts:
        yield "no purchase was a cart"
    left = STOCK - sum(amount - SHIPPING for amount in amounts)
    expected = Counts(stock=left, available=left, spent=sum(amounts), held=0)
    if records.counts != expected:
        yield f"{records.counts} in place of {expected}"


def events_are_complete(records: Records) -> Iterator[str]:
    polled = [_identity(event) for event in records.polled_events]
    for expected, (sequence, _) in enumerate(polled, 1):
        if sequence != expected:
            yield f"the poller got event {sequence} in place of {expected}"
            break
    for sequence, event_id in set(polled) ^ set(map(_identity, records.final_events)):
        yield f"event {sequence} ({event_id}) was lost, renumbered or skipped by the poller"
    announced = Counter(
        event["data"]["order_id"]
        for event in records.polled_events
        if event["type"] == "sync.order.created"
    )
    for order_id in announced.keys() | {order["order_id"] for order in records.orders}:
        if announced[order_id] != 1:
            yield f"{order_id} was announced {announced[order_id]} times"


def webhooks_match_events(records: Records) -> Iterator[str]:
    events, received = (
        set(map(_identity, source)) for source in (records.final_events, records.webhooks)
    )
    yield from (f"event {sequence} was not delivered" for sequence, _ in events - received)
    yield from (f"webhook {sequence} matches no event" for sequence, _ in received - events)


def audit_log_verifies(records: Records) -> Iterator[str]:
    if not records.audit.is_intact:
        yield records.audit.report
    entries = Counter(records.audit.order_ids)
    for order in records.orders:
        if (count := entries[order["order_id"]]) != 1:
            yield f"{order['order_id']} has {count} entries for its creation"


def never_paused(records: Records) -> Iterator[str]:
    yield from records.audit.pauses


CHECKS = {
    "every fault occurred during purchases": faults_injected,
    f"service was back within {MAX_OUTAGE:.0f} s": service_returned,
    "every purchase succeeded, without a 500": purchases_ended,
    "no acknowledged order was lost or changed": orders_survived,
    "no purchase was charged twice": charged_once,
    "every charge was sent once": sent_once,
    "every charge has one order": charges_match_orders,
    "the stock and the mandate count each cart once": carts_counted_once,
    "events have no gap and kept their numbers": events_are_complete,
    "every event arrived as a webhook": webhooks_match_events,
    "payments never paused for lost commits": never_paused,
    "the audit log verifies": audit_log_verifies,
}


def _key_fields(order: Document) -> tuple[object, ...]:
    fields = ("checkout_session_id", "status", "amount_total", "created_at")
    return (*(order[name] for name in fields), order["payment"]["reference"])


def _identity(event: Document) -> tuple[int, str]:
    return event["data"]["sequence"], event["id"]
