"""The invariants of a crash cell after recovery."""

from __future__ import annotations

from dataclasses import asdict

from django.forms.models import model_to_dict

from idempotency.models import IdempotencyRecord, OutboxEvent
from orders.models import CheckoutSession, Operation, Order
from tests.crashes.cells import Cell
from tests.crashes.intentions import Intention
from tests.shop import Reply


def check(intention: Intention, cell: Cell, response: Reply | None, *, released: str = "") -> None:
    """Check the provider, order, keys, response, audit log and outbox.

    `released` is the id of an unsent operation that staff or a cancellation ended, before a new
    attempt got `response`.

    Raises:
        AssertionError: an effect is duplicated, lost or recorded inconsistently.
    """
    times = 0 if cell.nothing_was_sent and not released else 1
    summary = intention.shop.provider().summary()
    assert set(intention.moved(summary)) == {times}, f"not {times} times: {asdict(summary)}"
    _check_order(intention, times)
    operation = _operation(intention, times, released)
    _check_keys(intention, operation)
    _check_response(intention, cell, operation, response)
    _check_audit_log(intention, times)
    _check_outbox(intention, times)


def _check_order(intention: Intention, times: int) -> None:
    """The order has the expected state, or does not exist if the purchase had no effect."""
    orders = list(Order.objects.filter(merchant_id=intention.shop.id))
    expected = intention.verb.done if times else intention.verb.undone
    checkouts = CheckoutSession.objects.filter(merchant_id=intention.shop.id)
    status = checkouts.values_list("status", flat=True).get()
    if expected is None:
        assert not orders
        assert status == "open"
        return
    assert len(orders) == 1, f"{len(orders)} orders"
    assert status == "completed"
    actual = model_to_dict(orders[0])
    assert {name: actual[name] for name in expected} == expected
    assert orders[0].amount_refund_pending == 0, "a hold was left behind"
    assert orders[0].amount_refunded_externally == 0, "ours was taken for somebody else's"


def _operation(intention: Intention, times: int, released: str) -> Operation | None:
    """Check that exactly `times` operations succeeded, and return the successful one, if any."""
    operations = Operation.objects.filter(
        merchant_id=intention.shop.id, type=intention.verb.operation, contradicted_by=""
    )
    done = list(operations.filter(status="succeeded").select_related("order"))
    assert len(done) == times, f"{len(done)} operations succeeded"
    failed = operations.exclude(status="succeeded").exclude(id=released)
    assert {operation.error_code for operation in failed} <= {"not_sent"}, list(failed.values())
    return done[0] if done else None


def _check_keys(intention: Intention, operation: Operation | None) -> None:
    """Every key is resolved, and the successful operation's key has a stored response."""
    records = IdempotencyRecord.objects.filter(merchant=intention.shop.id)
    assert not records.filter(state__in=["open", "unresolved"]).exists()
    if operation is not None:
        record = records.get(id=operation.record_id)
        result = operation.id if intention.verb.name == "refund" else operation.order_id
        assert (record.state, record.answer_status, record.result_id) == ("answered", 200, result)


def _check_response(
    intention: Intention, cell: Cell, operation: Operation | None, response: Reply | None
) -> None:
    """The client got the stored response, or a conflict if it used a new key."""
    if response is None:
        return
    assert operation is not None
    document = response.json()
    if response.status == 200:
        record = IdempotencyRecord.objects.get(id=operation.record_id)
        assert response.content == bytes(record.answer_body or b"")
        assert document["order_id"] == operation.order_id
        return
    assert cell.follow_up == "new key"
    assert (response.status, document["code"]) == (409, intention.verb.already)
    assert document["order_id"] == operation.order_id


def _check_audit_log(intention: Intention, times: int) -> None:
    entries = [
        entry
        for entry in intention.shop.mutations()
        if entry["mutation_type"] == intention.verb.mutation
    ]
    succeeded = [entry for entry in entries if entry["local_status"] == "succeeded"]
    assert len(succeeded) == times, f"{len(succeeded)} lines of success"
    assert all(entry["completed_at"] for entry in entries)


def _check_outbox(intention: Intention, times: int) -> None:
    """Each successful operation has one event. So does each refund that was not sent."""
    events = OutboxEvent.objects.filter(merchant=intention.shop.id, topic=intention.verb.topic)
    if intention.verb.name == "refund":
        times = Operation.objects.filter(merchant_id=intention.shop.id, type="refund").count()
    assert events.count() == times, f"{events.count()} announcements"
