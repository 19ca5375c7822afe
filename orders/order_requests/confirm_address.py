"""The buyer confirms or rejects an address that was requested for their order."""

from __future__ import annotations

from django.db import transaction

from idempotency.rows import write
from orders.core import locks
from orders.core.audit_entries import Origin
from orders.core.buyers.address_books import keep_default
from orders.core.rules.address_request_rules import needs_buyer
from orders.core.rules.request_rules import is_open
from orders.order_requests.close_requests import withdraw
from orders.order_requests.records import recorded, request_of


@transaction.atomic(durable=True)
def confirm_address(
    *, order_id: str, request_id: str, is_confirmed: bool, is_once: bool = False, origin: Origin
) -> None:
    """Safe to repeat. With `is_once`, the new address does not become the buyer's default."""
    request = request_of(locks.order(order_id), request_id)
    if not is_open(request):
        return
    if not is_confirmed:
        withdraw(request, origin=origin)
    elif needs_buyer(request):
        request.confirmed_at = origin.now
        write(recorded(request, mutation_type="confirm_address", origin=origin))
        if is_once:
            keep_default(request.order, now=origin.now)
