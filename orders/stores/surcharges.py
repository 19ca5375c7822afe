"""Record that a buyer has paid the shop for what its staff added. Moves no money."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from orders.accounting.store_changes import SURCHARGE, StoreChanges, amount_due
from orders.core import audit_entries
from orders.core.events import order_updated
from orders.core.responses import success_response
from orders.core.rules.order_rules import InvalidTransition
from orders.models import Order
from orders.payments.modify import order_of
from orders.payments.retries import keys


def amount_to_collect(order: Order) -> int:
    """Once nothing is due, the buyer may also have paid what was set off against a refund."""
    return amount_due(order) or StoreChanges.of(order).paid_by(SURCHARGE)


def record_collected(*, amount: int, note: str, claim: Claim, now: datetime) -> ActionResponse:
    """Record the payment once per key. Raises `InvalidTransition` if the amount has changed."""

    def record(key: ClaimedKey | None) -> keys.Change:
        order = order_of(claim)
        changes = StoreChanges.of(order)
        if not 0 < amount == amount_to_collect(order) <= changes.surcharge:
            raise InvalidTransition.of(order, "amount_is_current", "The amount owed has changed.")
        order.store_changes = replace(
            changes, surcharge=changes.surcharge - amount, collected=changes.collected + amount
        ).dump()
        facts = {"amount": amount, "currency": order.currency}
        entry = audit_entries.decided(
            claim, "store_payment", order=order, facts=facts, reason=note, now=now
        )
        rows = [entry, *order_updated(order, origin=keys.origin(claim, key, now=now))]
        return keys.Change(rows=rows, response=success_response(facts), result_id=order.id)

    return keys.respond_once(claim, record, now=now)
