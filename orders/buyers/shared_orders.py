"""The orders of a buyer's verified email, and the choice to share them with an assistant.

Anyone can order with any email, so such an order never approves an address or a payment.
"""

from __future__ import annotations

from datetime import datetime

from django.db import transaction
from django.db.models import Exists, OuterRef, Q, QuerySet
from django.db.models.lookups import In

from audit.record import record
from orders.base.actor_names import CONNECTIONS
from orders.base.emails import spellings
from orders.buyers.budgets import lock_connection
from orders.core.audit_entries import change_entry
from orders.core.revocation_log import Kind, log_revocation
from orders.models import Buyer, Operation, Order
from orders.models.buyers import BuyerEmail


def orders_of_email(buyer: Buyer) -> QuerySet[Order]:
    """Return the orders with the buyer's email, unless another account placed or paid for them."""
    if not buyer.email:  # erased
        return Order.objects.none()
    actors = [connection.actor for connection in buyer.connections.all()]
    charges = Operation.objects.filter(order=OuterRef("id"), handler_request__has_key="account")
    return Order.objects.filter(
        In(BuyerEmail("buyer"), spellings(buyer.email)),
        Q(actor__in=actors) | ~Q(actor__endswith=CONNECTIONS),
        ~Exists(charges.exclude(handler_request__account=buyer.id)),
        merchant=buyer.merchant_id,
    )


@transaction.atomic
def set_sharing(connection_id: str, *, is_shared: bool, actor: str, now: datetime) -> None:
    """Start or stop sharing. Repeating it changes nothing."""
    connection = lock_connection(connection_id)
    if connection.revoked_at or connection.shares_orders == is_shared:
        return
    connection.shares_orders = is_shared
    connection.save(update_fields=["shares_orders"])
    action = "share_orders" if is_shared else "unshare_orders"
    facts, merchant_id = {"agent": connection.agent}, connection.buyer.merchant_id
    record([change_entry(action, actor=actor, now=now, facts=facts, merchant_id=merchant_id)])
    if not is_shared:
        log_revocation(Kind.UNSHARE_ORDERS, merchant_id, connection=connection.id)
