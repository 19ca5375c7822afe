"""Bulk-create orders, operations and audit entries for list tests."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

from audit.models import MutationAttempt
from orders.models import CheckoutSession, Operation, Order
from orders.models.checkouts import new_checkout_id
from orders.models.operation_ids import new_operation_id
from tests.audit.factories import an_audit_entry
from tests.idempotency.rows import a_record
from tests.support.shops.shop import Shop

FIXED_TIME = datetime(2026, 1, 31, 12, tzinfo=UTC)


def write_checkouts(shop: Shop, count: int) -> list[CheckoutSession]:
    return CheckoutSession.objects.bulk_create(
        CheckoutSession(
            id=new_checkout_id(),
            merchant_id=shop.id,
            currency="usd",
            line_items=[],
            amount_subtotal=3500,
            amount_total=3500,
            expires_at=FIXED_TIME + timedelta(days=1),
        )
        for _ in range(count)
    )


def write_orders(
    shop: Shop, count: int, *, at: datetime = FIXED_TIME, spread: timedelta = timedelta(0)
) -> list[str]:
    """Create captured orders, `spread` apart in time, and return their ids."""
    orders = Order.objects.bulk_create(
        Order(
            id=new_checkout_id()[-24:],
            merchant_id=shop.id,
            checkout=checkout,
            currency="usd",
            amount_total=3500,
            amount_captured=3500,
            idempotency_key=checkout.id,
            generation=0,
            actor="agent:default",
            payment_handler="stripe",
            payment_status="captured",
            payment_reference=f"pi_{checkout.id}",
            line_items=[],
            buyer={"email": f"{checkout.id}@example.com"},
            created_at=at + spread * number,
        )
        for number, checkout in enumerate(write_checkouts(shop, count))
    )
    return [order.id for order in orders]


def write_operations(shop: Shop, count: int) -> list[str]:
    """Create accepted operations with the same timestamp, and return their ids."""
    record = a_record(merchant=shop.id)
    operations = []
    for checkout in write_checkouts(shop, count):
        operation_id = new_operation_id()
        operations.append(
            Operation(
                id=operation_id,
                merchant_id=shop.id,
                type="charge",
                amount=3500,
                currency="usd",
                handler="stripe",
                handler_key=checkout.id,
                checkout=checkout,
                planned_order_id=checkout.id[-24:],
                record=record,
                idempotency_key=checkout.id,
                generation=0,
                mutation_id=operation_id,
                root_id=operation_id,
                actor="agent:default",
                request_id="req_1",
                created_at=FIXED_TIME,
            )
        )
    return [operation.id for operation in Operation.objects.bulk_create(operations)]


def write_audit_entries(shop: Shop, count: int) -> list[str]:
    """Create audit entries and return their mutation ids."""
    entries = [
        an_audit_entry(merchant_id=shop.id, idempotency_key=f"k{number}", order_id=f"{number:024x}")
        for number in range(count)
    ]
    return [entry.mutation_id for entry in MutationAttempt.objects.bulk_create(entries)]
