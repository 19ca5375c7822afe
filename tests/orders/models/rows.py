"""Factories that insert merchants, checkouts, operations and orders, bypassing the API."""

from __future__ import annotations

import secrets
from datetime import timedelta
from typing import Any

from django.utils import timezone

from audit.record import new_mutation_id
from orders.models import (
    ApiKey,
    CheckoutSession,
    ExternalMovement,
    Merchant,
    Operation,
    Order,
    ProviderComparison,
    ProviderCredential,
    ProviderEvent,
)
from orders.models.checkouts import new_checkout_id
from orders.models.merchants import new_api_key
from orders.models.operation_ids import new_operation_id
from tests.audit.rules import sql
from tests.idempotency.rows import a_record

# The shortest sequence of allowed transitions from the initial status to each status.
STATUS_PATHS: dict[type, dict[str, list[str]]] = {
    Order: {
        "created": [],
        "confirmed": ["confirmed"],
        "shipped": ["confirmed", "shipped"],
        "cancelled": ["cancelled"],
        "refunded": ["refunded"],
    },
    Operation: {
        "accepted": [],
        "submitting": ["submitting"],
        "succeeded": ["submitting", "succeeded"],
        "failed": ["submitting", "failed"],
        "indeterminate": ["submitting", "indeterminate"],
        "cancelled": ["cancelled"],
    },
    CheckoutSession: {
        "open": [],
        "completing": ["completing"],
        "completed": ["completing", "completed"],
        "canceled": ["canceled"],
        "expired": ["expired"],
    },
}


def a_name(prefix: str) -> str:
    """Return a unique name."""
    return f"{prefix}-{secrets.token_hex(6)}"


def a_merchant(**fields: Any) -> Merchant:
    merchant = Merchant(**{"id": a_name("acme"), "name": "Acme", "currency": "usd", **fields})
    merchant.save(force_insert=True)
    return merchant


def an_api_key(**fields: Any) -> ApiKey:
    _, prefix, digest = new_api_key("agent")
    fields.setdefault("merchant", a_merchant())
    key = ApiKey(**{"role": "agent", "name": "bot", "prefix": prefix, "hash": digest, **fields})
    key.save(force_insert=True)
    return key


def a_checkout(**fields: Any) -> CheckoutSession:
    """Insert an open checkout of 35.00 USD."""
    fields.setdefault("merchant", a_merchant())
    checkout = CheckoutSession(
        **{
            "id": new_checkout_id(),
            "currency": "usd",
            "line_items": [],
            "amount_subtotal": 3500,
            "amount_total": 3500,
            "expires_at": timezone.now() + timedelta(days=1),
            **fields,
        }
    )
    checkout.save(force_insert=True)
    return checkout


def an_operation(**fields: Any) -> Operation:
    """Insert an accepted operation of 35.00 USD, by default a charge."""
    checkout = fields.setdefault("checkout", a_checkout())
    if checkout:
        fields.setdefault("merchant", checkout.merchant)
    fields.setdefault("record", a_record(merchant=fields["merchant"].id))
    key = fields["record"].key
    fields.setdefault("handler_key", f"{fields['merchant'].id}:{key}")
    if fields.get("type") in ("capture", "refund", "void") and "order" not in fields:
        fields["order"] = an_order(checkout=checkout)
    operation_id = new_operation_id()
    operation = Operation(
        **{
            "id": operation_id,
            "type": "charge",
            "status": "accepted",
            "amount": 3500,
            "currency": "usd",
            "handler": "stripe",
            "planned_order_id": secrets.token_hex(12),
            "idempotency_key": key,
            "generation": 0,
            "mutation_id": new_mutation_id(),
            "root_id": operation_id,
            "actor": "agent:bot",
            "request_id": "req_1",
            "created_at": timezone.now(),
            **fields,
        }
    )
    operation.save(force_insert=True)
    return operation


def an_order(**fields: Any) -> Order:
    """Insert a created order of 35.00 USD, captured in full."""
    checkout = fields.setdefault("checkout", a_checkout())
    order = Order(
        **{
            "id": secrets.token_hex(12),
            "merchant": checkout.merchant,
            "status": "created",
            "currency": "usd",
            "amount_total": 3500,
            "amount_captured": 0 if fields.get("status") == "cancelled" else 3500,
            "idempotency_key": a_name("key"),
            "generation": 0,
            "actor": "agent:bot",
            "payment_handler": "stripe",
            "payment_reference": a_name("pi"),
            "line_items": [],
            **fields,
        }
    )
    if "payment_status" not in fields:
        set_payment_status(order)
    order.save(force_insert=True)
    return order


def set_payment_status(order: Order) -> None:
    """Derive the payment status from the order's status and amounts."""
    if order.status == "cancelled":
        order.payment_status = "voided"
    elif order.amount_captured <= 0:
        order.payment_status = "authorized"
    else:
        order.update_payment_status()


def an_external_movement(**fields: Any) -> ExternalMovement:
    """Insert a refund of 10.00 USD that was made in the provider's dashboard."""
    order = fields.setdefault("order", an_order())
    movement = ExternalMovement(
        **{
            "merchant": order.merchant,
            "kind": "refund",
            "handler": "stripe",
            "reference": a_name("re"),
            "amount": 1000,
            "currency": "usd",
            "status": "succeeded",
            **fields,
        }
    )
    movement.save(force_insert=True)
    return movement


def a_provider_event(**fields: Any) -> ProviderEvent:
    fields.setdefault("merchant", a_merchant())
    event = ProviderEvent(
        **{
            "handler": "stripe",
            "event_id": a_name("evt"),
            "type": "payment_intent.succeeded",
            "body_sha256": "0" * 64,
            "received_at": timezone.now(),
            **fields,
        }
    )
    event.save(force_insert=True)
    return event


def a_provider_credential(**fields):
    fields.setdefault("merchant", a_merchant())
    return ProviderCredential.objects.create(handler="paypal", **fields)


def a_provider_comparison(**fields: Any) -> ProviderComparison:
    """Insert a merchant's reconciliation cursor."""
    fields.setdefault("merchant", a_merchant())
    now = timezone.now()
    reconciliation = ProviderComparison(
        **{"handler": "stripe", "compared_until": now, "due_at": now, **fields}
    )
    reconciliation.save(force_insert=True)
    return reconciliation


Row = Order | Operation | CheckoutSession


def move(row: Row, status: str) -> None:
    """Set a row's status with raw SQL, together with the columns that the status requires."""
    table, key = row._meta.db_table, row._meta.pk.column
    assignments = ""
    if isinstance(row, Operation):
        ended = status in {"succeeded", "failed", "cancelled"}
        sent = status not in {"accepted", "cancelled"}
        assignments = (
            f", submitted_at = {'now()' if sent else 'NULL'}"
            f", settled_at = {'now()' if ended else 'NULL'}"
            f", next_look_at = {'now()' if status == 'indeterminate' else 'NULL'}"
        )
    if isinstance(row, Order) and status == "cancelled":
        assignments = ", payment_status = 'voided', amount_captured = 0"
    elif isinstance(row, Order) and row.status == "cancelled":
        assignments = ", payment_status = 'captured', amount_captured = amount_total"
    statement = f"UPDATE {table} SET status = %s{assignments} WHERE {key} = %s"  # noqa: S608
    assert sql(statement, status, row.pk) == 1


def advance_to[AnyRow: Row](row: AnyRow, status: str) -> AnyRow:
    """Move a new row to a status through allowed transitions, and reload it."""
    for step in STATUS_PATHS[type(row)][status]:
        move(row, step)
    row.refresh_from_db()
    return row
