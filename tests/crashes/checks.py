"""The invariants of a crash cell after recovery."""

from __future__ import annotations

from dataclasses import asdict

from django.forms.models import model_to_dict

from idempotency.models import IdempotencyRecord, OutboxEvent
from orders.models import CheckoutSession, Operation, Order
from tests.crashes.cells import Cell
from tests.crashes.intentions import ClientRequest
from tests.support.providers.journal import assert_journal_matches
from tests.support.shops.shop import Reply


def check(
    request: ClientRequest, cell: Cell, response: Reply | None, *, released: str = ""
) -> None:
    """Check the provider, order, keys, response, audit log, outbox and journal.

    `released` is the id of an unsent operation that staff or a cancellation ended, before a new
    attempt got `response`.

    Raises:
        AssertionError: an effect is duplicated, lost or recorded inconsistently.
    """
    times = 0 if cell.nothing_was_sent and not released else 1
    summary = request.shop.provider().summary()
    assert set(request.effects(summary)) == {times}, f"not {times} times: {asdict(summary)}"
    _check_order(request, times)
    operation = _operation(request, times, released)
    _check_keys(request, operation)
    _check_response(request, cell, operation, response)
    _check_audit_log(request, times)
    _check_outbox(request, times)
    assert_journal_matches(request.shop, request.shop.provider().payments())


def _check_order(request: ClientRequest, times: int) -> None:
    """The order has the expected state, or does not exist if the purchase had no effect."""
    orders = list(Order.objects.filter(merchant_id=request.shop.id))
    expected = request.spec.done if times else request.spec.unchanged
    checkouts = CheckoutSession.objects.filter(merchant_id=request.shop.id)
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
    assert orders[0].amount_refunded_externally == 0, "the refund was recorded as external"


def _operation(request: ClientRequest, times: int, released: str) -> Operation | None:
    """Check that exactly `times` operations succeeded, and return the successful one, if any."""
    operations = Operation.objects.filter(
        merchant_id=request.shop.id, type=request.spec.operation, contradicted_by=""
    )
    succeeded = list(operations.filter(status="succeeded").select_related("order"))
    assert len(succeeded) == times, f"{len(succeeded)} operations succeeded"
    failed = operations.exclude(status="succeeded").exclude(id=released)
    assert {operation.error_code for operation in failed} <= {"not_sent"}, list(failed.values())
    return succeeded[0] if succeeded else None


def _check_keys(request: ClientRequest, operation: Operation | None) -> None:
    """Every key is resolved, and the successful operation's key has a stored response."""
    records = IdempotencyRecord.objects.filter(merchant=request.shop.id)
    assert not records.filter(state__in=["open", "unresolved"]).exists()
    if operation is not None:
        record = records.get(id=operation.record_id)
        result = operation.id if request.spec.name == "refund" else operation.order_id
        assert (record.state, record.answer_status, record.result_id) == ("answered", 200, result)


def _check_response(
    request: ClientRequest, cell: Cell, operation: Operation | None, response: Reply | None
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
    assert (response.status, document["code"]) == (409, request.spec.conflict_code)
    assert document["order_id"] == operation.order_id


def _check_audit_log(request: ClientRequest, times: int) -> None:
    entries = [
        entry
        for entry in request.shop.mutations()
        if entry["mutation_type"] == request.spec.mutation
    ]
    succeeded = [entry for entry in entries if entry["local_status"] == "succeeded"]
    assert len(succeeded) == times, f"{len(succeeded)} successful audit entries"
    assert all(entry["completed_at"] for entry in entries)


def _check_outbox(request: ClientRequest, times: int) -> None:
    """Each successful operation has one event. So does each refund that was not sent."""
    events = OutboxEvent.objects.filter(merchant=request.shop.id, topic=request.spec.topic)
    if request.spec.name == "refund":
        times = Operation.objects.filter(merchant_id=request.shop.id, type="refund").count()
    assert events.count() == times, f"{events.count()} events"
