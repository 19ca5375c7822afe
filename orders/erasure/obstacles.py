"""Reasons not to erase a buyer yet."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from hashlib import sha256

from django.db.models import Q

from idempotency.models import OutboxEvent
from orders.anomalies.likely_duplicates import unresolved_duplicates
from orders.base.erased import is_known_address
from orders.core.events import ORDER_CREATED
from orders.erasure.purchases import Purchases, locked
from orders.models import (
    CheckoutSession,
    ExternalMovement,
    Merchant,
    Operation,
    Order,
    RefundRequest,
    StoreOrder,
    WebhookDelivery,
    WebhookEndpoint,
)
from orders.search.merchant_scope import is_among


@dataclass(frozen=True, slots=True)
class Obstacle:
    """`can_force` if the merchant may still need the data, but no payment depends on it."""

    message: str
    can_force: bool = False

    @property
    def id(self) -> str:
        """A short name, by which a form waives only the obstacles that it showed."""
        return sha256(self.message.encode()).hexdigest()[:12]


def unresolved_payments(purchases: Purchases) -> Iterator[Obstacle]:
    """Yield the payments that may still be sent, create an order or need a decision."""
    if Merchant.objects.filter(id=purchases.merchant_id, closed_at__isnull=False).exists():
        yield Obstacle("The merchant's payments are being reconciled after a restore.")
    late_charges = Operation.late_charges().filter(is_among("checkout", purchases.checkout_ids))
    unresolved = [*(row for row in purchases.operations if not row.is_final), *late_charges]
    for operation in unresolved:
        state = "was charged without an order" if operation.is_final else f"is {operation.status}"
        yield Obstacle(f"The {operation.type} {operation.id} {state}. Resolve it first.")
    explained = {operation.checkout_id for operation in unresolved}
    for checkout in purchases.checkouts:
        if checkout.status == CheckoutSession.Status.COMPLETING and checkout.id not in explained:
            yield Obstacle(f"A payment holds checkout {checkout.id}. Resolve it first.")
    waiting = RefundRequest.objects.filter(status=RefundRequest.Status.WAITING)
    for requests in (waiting, RefundRequest.needing_resend()):
        for request in requests.filter(is_among("order", purchases.order_ids)):
            yield Obstacle(f"Refund request {request.id} is open. Approve or reject it first.")


def transfers_in_progress(
    purchases: Purchases, deliveries: list[WebhookDelivery], *, now: datetime
) -> Iterator[Obstacle]:
    """Yield the senders that have read the data, and could store it again with their result.

    The rows stay locked, so no other sender can claim them.
    """
    for row in locked(StoreOrder.objects.filter(is_among("order", purchases.order_ids))):
        if row.lease_until and row.lease_until > now:
            yield Obstacle(f"Order {row.order_id} is being synced. Try again in a minute.")
    for delivery in deliveries:
        if delivery.lease_until and delivery.lease_until > now:
            yield Obstacle(f"Webhook {delivery.id} is being sent. Try again in a minute.")


def unfinished_orders(purchases: Purchases) -> Iterator[Obstacle]:
    """Yield the orders for which the merchant may still need the buyer's details."""
    orders = [order for order in purchases.orders if _has_details(order)]
    order_ids = [order.id for order in orders]
    to_fulfil = [order for order in orders if order.status in Order.UNSHIPPED]
    unannounced = _unannounced(purchases.merchant_id, [order.id for order in to_fulfil])
    for order in to_fulfil:
        if order.shipping_address:
            yield Obstacle(f"Order {order.id} has not been shipped.", can_force=True)
        elif order.status == Order.Status.CREATED:
            yield Obstacle(f"Order {order.id} has not been confirmed.", can_force=True)
        elif order.id in unannounced:
            message = f"Order {order.id} has not reached the merchant's webhook endpoint."
            yield Obstacle(message, can_force=True)
    unwritten = StoreOrder.objects.filter(is_among("order", order_ids), stored_id="")
    for row in unwritten.filter(state__in=[StoreOrder.State.PENDING, StoreOrder.State.REJECTED]):
        yield Obstacle(f"Order {row.order_id} has not reached the store.", can_force=True)
    for movement in ExternalMovement.objects.filter(is_among("order", order_ids)):
        if movement.is_undecided:
            yield Obstacle(f"Order {movement.order_id} has an open dispute.", can_force=True)
    # After the erasure nothing links the pair, so its warning and its finding would disappear.
    for order_id, duplicates in unresolved_duplicates(orders).items():
        others = ", ".join(other.id for other in duplicates)
        yield Obstacle(
            f"Order {order_id} may be a duplicate of {others}. Refund one, or mark it as not a"
            " duplicate.",
            can_force=True,
        )


def _has_details(order: Order) -> bool:
    return bool(order.buyer) or is_known_address(order.shipping_address)


def _unannounced(merchant_id: str, order_ids: list[str]) -> set[str]:
    """Return the orders whose `order.created` event an endpoint of the merchant still lacks."""
    is_subscribed = Q(event_types=[]) | Q(event_types__contains=[ORDER_CREATED])
    endpoints = WebhookEndpoint.objects.filter(is_subscribed, merchant=merchant_id, deleted_at=None)
    if not endpoints.exists():
        return set()
    created = OutboxEvent.objects.filter(is_among("subject", order_ids), topic=ORDER_CREATED)
    events = list(created.only("subject", "event_id", "delivered_at"))
    deliveries = WebhookDelivery.objects.filter(
        is_among("event__event_id", [event.event_id for event in events]), endpoint__in=endpoints
    ).exclude(status=WebhookDelivery.Status.DELIVERED)
    undelivered = set(deliveries.values_list("event__event_id", flat=True))
    return {
        event.subject for event in events if not event.delivered_at or event.event_id in undelivered
    }
