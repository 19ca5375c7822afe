"""Provide a charge's rows without locks, so that one guarded statement can settle it.

A transaction would hold the products' rows while Python decides, and every other purchase of those
products would wait for it.
"""

from __future__ import annotations

from itertools import islice

from idempotency.guarded import Guard
from idempotency.models import IdempotencyRecord
from idempotency.rows import as_saved
from idempotency.statements import fetch_row
from orders.models import CheckoutSession, Merchant, Operation
from orders.models.compiled import column_list, next_object
from orders.payments.plans import Submission

_READ = f"""
SELECT o.xmin::text, r.xmin::text, c.xmin::text, m.xmin::text,
    {column_list(Operation, "o")}, {column_list(IdempotencyRecord, "r")},
    {column_list(CheckoutSession, "c")}, {column_list(Merchant, "m")}
FROM orders_operation AS o, idempotency_idempotencyrecord AS r, orders_checkoutsession AS c,
    orders_merchant AS m
WHERE o.id = $1 AND r.id = o.record_id AND c.id = o.checkout_id AND m.id = o.merchant_id
    AND o.type || '' = 'charge' AND o.status || '' IN ('submitting', 'indeterminate')
"""  # noqa: S608 (only model columns are inserted; `|| ''` keeps the plan on the primary key)


def as_sent(sent: Submission) -> tuple[Operation, Guard] | None:
    """Return copies of the rows that accept wrote, if no other write is known to have followed."""
    charge = sent.operation
    if sent.record is None or charge.root_id != charge.id or charge.prepared:
        return None
    saved = as_saved(charge), as_saved(sent.record), as_saved(charge.purchase)
    return _with_guard(*saved, charge.merchant)


def read_charge(operation_id: str) -> tuple[Operation, Guard] | None:
    """Return None unless the operation is a charge that was sent and has not ended."""
    if not (row := fetch_row(_READ, [operation_id])):
        return None
    values = iter(row)
    versions = [*islice(values, 4)]
    return _with_guard(
        next_object(Operation, values, version=versions[0]),
        next_object(IdempotencyRecord, values, version=versions[1]),
        next_object(CheckoutSession, values, version=versions[2]),
        next_object(Merchant, values, version=versions[3]),
    )


def _with_guard(
    charge: Operation, record: IdempotencyRecord, checkout: CheckoutSession, merchant: Merchant
) -> tuple[Operation, Guard]:
    charge.record, charge.checkout = record, checkout
    charge.merchant = checkout.merchant = merchant
    return charge, Guard(locked=[record, checkout, charge], read=[merchant])
