"""The ids of an order's transactions and disputes, from Sarvex's own records."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field

from django.db.models import QuerySet

from audit.models import MutationAttempt
from orders.handlers.history import EventHistory
from orders.models import ExternalMovement, Operation, Order
from orders.models.borrowed_connection import borrowed_connection

# The kind of an event's object, by the first matching start of the event's type.
EVENT_OBJECTS = {
    "CUSTOMER.DISPUTE.": "dispute",
    "PAYMENT.AUTHORIZATION.": "authorization",
    "PAYMENT.REFUND.": "refund",
    "PAYMENT.CAPTURE.REFUNDED": "refund",
    "PAYMENT.CAPTURE.REVERSED": "reversal",
    "PAYMENT.CAPTURE.": "capture",
}


@dataclass(frozen=True, slots=True)
class StoredIds:
    """PayPal's ids by kind of object, and the attempts of the charge that paid the order."""

    ids: defaultdict[str, set[str]] = field(default_factory=lambda: defaultdict(set))
    charges: list[Operation] = field(default_factory=list)


def load(history: EventHistory | None, order_id: str, *, charge_id: str = "") -> StoredIds:
    """Collect a PayPal order's ids. `charge_id` names a charge that has no Sarvex order yet."""
    stored = StoredIds()
    if history is None:
        return stored
    with borrowed_connection():
        pairs = [
            (_kind_of(event.type), event.reference) for event in history.about_payments([order_id])
        ]
        orders = Order.objects.filter(
            merchant=history.merchant_id,
            payment_handler=history.handler,
            payment_reference=order_id,
        )
        own = Operation.objects.filter(merchant=history.merchant_id)
        operations = list(
            own.filter(root_id=charge_id) if charge_id else own.filter(order__in=orders)
        )
        pairs += ExternalMovement.objects.filter(order__in=orders).values_list("kind", "reference")
        for response in _audit_entries(operations).values_list("handler_response", flat=True):
            pairs.append((response.get("object", ""), response.get("id", "")))
    for operation in operations:
        if operation.type == Operation.Type.CHARGE:
            stored.charges.append(operation)
        elif operation.type == Operation.Type.REFUND:
            pairs.append(("refund", operation.reference))
    for kind, object_id in pairs:
        if object_id:
            stored.ids[kind].add(object_id)
    return stored


def _kind_of(event_type: str) -> str:
    return next((kind for start, kind in EVENT_OBJECTS.items() if event_type.startswith(start)), "")


def _audit_entries(operations: list[Operation]) -> QuerySet[MutationAttempt]:
    """They hold `Transaction.evidence`, until `SARVEX_AUDIT_RETENTION` ends."""
    return MutationAttempt.objects.filter(mutation_id__in=[op.mutation_id for op in operations])
