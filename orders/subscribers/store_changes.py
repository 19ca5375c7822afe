"""Act on a shipment or an address that a store's staff have entered."""

from __future__ import annotations

from contextlib import suppress
from hashlib import sha256

from django.db import transaction
from django.utils import timezone

from idempotency.models import OutboxEvent
from idempotency.responses import Claim
from idempotency.rows import track_changes, write
from orders.accounting.store_changes import amount_unpaid
from orders.base.geography.places import is_reformatted
from orders.core import locks
from orders.core.audit_entries import Origin
from orders.core.rules.address_request_rules import recipient_of
from orders.core.rules.restore_rules import reject_after_restore
from orders.errors import ServiceError
from orders.fulfilment.capture_order import amount_in_store, capture_order
from orders.mails.store_notices import shipped_without_payment
from orders.models import Operation, Order, OrderRequest
from orders.models.refund_requests import STORE
from orders.order_requests.records import recorded
from orders.stores.records import ADDRESS_FIELDS


def capture_or_report(event: OutboxEvent) -> None:
    """Capture a shipped order if the merchant has asked for that, or else tell the managers.

    Only an order's first capture is automatic, so a failed or unknown one is never sent again.
    """
    order = Order.objects.select_related("store_order__store").get(id=event.payload["order_id"])
    captures, amount = order.operations.filter(type=Operation.Type.CAPTURE), event.payload["amount"]
    is_current = 0 < amount == order.amount_total - amount_unpaid(order)
    if order.store_order.store.captures_shipped and is_current and not captures.exists():
        reject_after_restore(order.merchant, order.payment_handler)  # the event is retried
        with suppress(ServiceError):  # the audit log has it, and the managers get the email
            _capture(order)
    with transaction.atomic(durable=True):
        order = locks.order(order.id)
        if not order.amount_captured:
            write(shipped_without_payment(order, was_tried=captures.exists()))


def _capture(order: Order) -> None:
    key, route = f"sarvex:store:capture:{order.id}", "capture_order"
    claim = Claim(
        merchant=order.merchant_id,
        key=key,
        actor=STORE,
        fingerprint=sha256(key.encode()).hexdigest(),
        route=route,
        subject=order.id,
        request_id="",
    )
    capture_order(claim=claim, amount=amount_in_store(order), now=timezone.now())


@transaction.atomic(durable=True)
def accept_entered_address(event: OutboxEvent) -> None:
    """Accept the pending request for the address that the order has now."""
    order, now = locks.order(event.payload["order_id"]), timezone.now()
    entered = dict.fromkeys(ADDRESS_FIELDS, "") | (order.shipping_address or {})
    pending = order.requests.filter(status=OrderRequest.Status.PENDING)
    for request in pending.filter(type=OrderRequest.Type.ADDRESS):
        wanted = dict.fromkeys(ADDRESS_FIELDS, "") | (request.shipping_address or {})
        is_same_place = is_reformatted(wanted, entered) or is_reformatted(entered, wanted)
        if is_same_place and recipient_of(order, wanted) == recipient_of(order, entered):
            track_changes(request).accept()
            request.decided_by, request.decided_at = STORE, now
            origin = Origin(actor=STORE, request_id="", traceparent="", now=now)
            write(recorded(request, origin=origin))
