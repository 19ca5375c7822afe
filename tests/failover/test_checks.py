"""Each check of `make failover` fails on records that show its fault."""

from __future__ import annotations

import json

import pytest

from tests.failover import checks
from tests.failover.__main__ import report
from tests.failover.carts import SHIPPING, STOCK
from tests.failover.cluster import Leader
from tests.failover.records import Audit, Counts, Fault, Purchase, Records

pytestmark = pytest.mark.slow


def clean_records():
    amounts = (1, 2, 3)
    totals = (1, 2, SHIPPING + 3)  # the last is a cart of three items
    orders = [
        {
            "order_id": f"order-{n}",
            "checkout_session_id": f"cs_{n}",
            "status": "confirmed",
            "amount_total": totals[n - 1],
            "created_at": "2026-01-01T00:00:00Z",
            "payment": {"reference": f"pi_{n}"},
        }
        for n in amounts
    ]
    cart = {"result": {"_meta": {"sarvex/full": {"order": orders[2]}}}}
    bodies = [json.dumps(document).encode() for document in (*orders[:2], cart)]

    def events():
        return [
            {
                "id": f"evt_{n}",
                "type": "sync.order.created",
                "data": {"sequence": n, "order_id": f"order-{n}"},
            }
            for n in amounts
        ]

    return Records(
        purchases=[
            Purchase(
                amount, started_at=0, ended_at=2, response=body, replay=body, is_cart=amount > 2
            )
            for amount, body in zip(totals, bodies, strict=True)
        ],
        faults=[
            Fault(name, 1, 45.0, True, Leader("db1", 1), Leader("db2", 2)) for name in checks.FAULTS
        ],
        charges=[{"amount": totals[n - 1], "payment_intent": f"pi_{n}"} for n in amounts],
        charge_requests=[{"params": {"amount": str(n)}} for n in totals],
        orders=orders,
        polled_events=events(),
        final_events=events(),
        webhooks=events() + events(),
        audit=Audit(True, "0 broken", [order["order_id"] for order in orders], []),
        counts=Counts(stock=STOCK - 3, available=STOCK - 3, spent=SHIPPING + 3, held=0),
    )


def change(record, **fields):
    vars(record).update(fields)


def skip_a_number(records):
    for events in (records.polled_events, records.final_events):
        events[2]["data"]["sequence"] = 4


SECOND_CHARGE = {"amount": 1, "payment_intent": "pi_again"}
DAMAGE = {
    checks.faults_injected: {
        "a missing fault": lambda r: r.faults.pop(),
        "a fault without effect": lambda r: change(r.faults[1], has_happened=False),
        "a fault after the purchases": lambda r: change(r.faults[2], injected_at=3),
        "the same leader": lambda r: change(r.faults[0], after=Leader("db1", 2)),
        "the same timeline": lambda r: change(r.faults[3], after=Leader("db2", 1)),
    },
    checks.service_returned: {"a long outage": lambda r: change(r.faults[0], outage=45.1)},
    checks.purchases_ended: {
        "an unfinished purchase": lambda r: change(r.purchases[0], response=None),
        "a server error": lambda r: r.server_errors.append("500"),
    },
    checks.orders_survived: {
        "a lost order": lambda r: r.orders.pop(),
        "a recreated order": lambda r: r.orders[0].update(created_at="2026-01-01T00:01:00Z"),
        "another replay": lambda r: change(r.purchases[0], replay=b"{}"),
    },
    checks.charged_once: {"a second charge": lambda r: r.charges.append(SECOND_CHARGE)},
    checks.sent_once: {
        "a resend": lambda r: r.charge_requests.append(r.charge_requests[0]),
        "no record of a request": lambda r: r.charge_requests.clear(),
    },
    checks.charges_match_orders: {
        "a charge without an order": lambda r: r.orders.pop(),
        "an order without a charge": lambda r: r.charges.pop(),
        "two orders for a charge": lambda r: r.orders.append(r.orders[0] | {"order_id": "twin"}),
    },
    checks.carts_counted_once: {
        "stock deducted twice": lambda r: change(r.counts, stock=STOCK - 6, available=STOCK - 6),
        "items still held": lambda r: change(r.counts, available=STOCK - 6),
        "a spend counted twice": lambda r: change(r.counts, spent=2 * r.counts.spent),
        "a leaked reservation": lambda r: change(r.counts, held=1),
    },
    checks.events_are_complete: {
        "a gap": skip_a_number,
        "a skipped event": lambda r: r.polled_events.pop(1),
        "a reused number": lambda r: r.final_events[2].update(id="evt_other"),
        "an unannounced order": lambda r: (r.polled_events.pop(), r.final_events.pop()),
    },
    checks.webhooks_match_events: {
        "an undelivered event": lambda r: change(r, webhooks=r.webhooks[:2]),
        "a delivered event that is lost": lambda r: r.final_events.pop(),
    },
    checks.never_paused: {"a pause": lambda r: r.audit.pauses.append("It lacks a payment.")},
    checks.audit_log_verifies: {
        "a broken chain": lambda r: change(r.audit, is_intact=False),
        "a lost entry": lambda r: r.audit.order_ids.pop(),
    },
}


def test_clean_records_pass():
    assert report(clean_records())


@pytest.mark.parametrize(
    ("check", "damage"),
    [
        pytest.param(check, damage, id=name)
        for check in checks.CHECKS.values()
        for name, damage in DAMAGE[check].items()
    ],
)
def test_damaged_records_fail(check, damage):
    records = clean_records()

    damage(records)

    assert list(check(records))
    assert not report(records)
