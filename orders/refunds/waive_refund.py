"""Close a failed refund that the buyer is no longer owed. Moves no money."""

from __future__ import annotations

from datetime import datetime

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from orders.accounting.refunds_owed import UncoveredRefunds
from orders.accounting.shipping_holds import Code
from orders.accounting.store_changes import StoreChanges, amount_unpaid
from orders.clock import database_now
from orders.core import audit_entries
from orders.core.events import order_updated
from orders.core.failed_refunds import failed_refunds_of
from orders.core.responses import success_response
from orders.models import Order, RefundWaiver
from orders.payments.modify import order_of
from orders.payments.retries import keys
from orders.refunds.refund_request_rules import owed_as_expected, owed_error

NOTHING_OWED = "No failed refund is owed to the buyer."


def waive_refund(*, reason: str, expected_owed: int, claim: Claim, now: datetime) -> ActionResponse:
    """Waive all that is owed, once per key. Units that waited for the refund can ship again.

    Raises:
        InvalidTransition: nothing is owed, or the amount owed has changed.
        NotFound, KeyReused, RequestInProgress
    """

    def waive(key: ClaimedKey | None) -> keys.Change:
        order = order_of(claim)
        if not (owed := owed_as_expected(order, expected_owed)):
            raise owed_error(order, NOTHING_OWED)
        uncovered = Order.objects.values_list(UncoveredRefunds("pk"), flat=True).get(pk=order.pk)
        waiver = RefundWaiver(
            order=order,
            amount=max(owed, uncovered),  # `owed` stops at what the merchant still has
            order_was_refunded=order.status == Order.Status.REFUNDED,
            # It must sort after the failures that it covers, which either clock may have dated.
            created_at=max(now, database_now()),
        )
        facts = {"amount": owed, "currency": order.currency}
        entry = audit_entries.decided(
            claim, "waive_refund", order=order, facts=facts, reason=reason, now=now
        )
        _decline_in_store(order, owed)
        holds = set(order.noted_holds or ()) - {Code.REFUND_FAILED}
        origin = keys.origin(claim, key, now=now)
        order.units_to_refund, order.noted_holds = None, sorted(holds) or None
        rows = [waiver, entry, *order_updated(order, origin=origin)]
        return keys.Change(rows=rows, response=success_response(facts), result_id=order.id)

    return keys.respond_once(claim, waive, now=now)


def _decline_in_store(order: Order, owed: int) -> None:
    """A store still shows the refund that its staff entered, and would request it again."""
    failed = order.operations.filter(root_id__in=[f.reference for f in failed_refunds_of(order)])
    requests = order.refund_requests.filter(idempotency_key__in=failed.values("idempotency_key"))
    for request in requests.order_by("-asked_at"):
        if request.is_from_store and request.amount <= min(owed, amount_unpaid(order)):
            changes = StoreChanges.of(order).declined(request.amount, request.units)
            order.store_changes, owed = changes.dump(), owed - request.amount
