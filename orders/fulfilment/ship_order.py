"""Ship an order: the goods are on their way."""

from __future__ import annotations

from datetime import datetime

from idempotency.claims import ClaimedKey
from idempotency.responses import Answer, Claim
from orders.core.api_objects.documents import order_document
from orders.core.responses import done
from orders.core.rules.order_rules import (
    refuse_if_capture_failed,
    refuse_if_charged_back,
    refuse_other_disputed,
    refuse_unless_allowed,
    refuse_while_refunded,
)
from orders.core.rules.restore_rules import refuse_after_restore
from orders.errors import Refusal
from orders.fulfilment.tracking_numbers import refuse_damaged
from orders.payments.effects import balance
from orders.payments.modify import note_refusal, order_of
from orders.payments.retries import keys
from orders.payments.retries.keys import Change


def ship_order(
    *,
    claim: Claim,
    carrier: str | None,
    tracking_number: str | None,
    expected_amount_disputed: int | None = None,
    despite_refund: bool = False,
    despite_dispute: bool = False,
    despite_failed_capture: bool = False,
    now: datetime,
) -> Answer:
    """Mark the claim's confirmed order as shipped; 200 with the order.

    `expected_amount_disputed` is what a person has seen disputed before deciding, in minor units,
    and None where the caller does not mind; `despite_refund` is whether the goods go although all
    of the money is going back. Either of these, or `despite_dispute`, also accepts a dispute.

    Raises:
        InvalidTransition: not confirmed, or past it; or the money is disputed or not captured.
        AmountDisputedChanged: another amount is disputed than the person has seen.
        BeingRefunded: all of the money is, or may be, going back; not with `despite_refund`.
        ClosedAfterRestore: its money may have gone back before the database was restored.
        Invalid: a spreadsheet has damaged the tracking number.
        NotFound, KeyReused
    """

    def ship(key: ClaimedKey | None) -> Change:
        order = order_of(claim)
        refuse_damaged(tracking_number)
        refuse_after_restore(order.merchant)
        refuse_unless_allowed(order, "ship")
        refuse_other_disputed(order, expected_amount_disputed)
        refuse_while_refunded(order, despite_refund=despite_refund)
        if not (despite_dispute or despite_refund or expected_amount_disputed):
            refuse_if_charged_back(order)
        if not despite_failed_capture:
            refuse_if_capture_failed(order)
        origin = keys.origin(claim, key, now=now)
        rows = balance.ship(order, carrier, tracking_number, origin=origin)
        return Change(rows=rows, answer=done(order_document(order)), result_id=order.id)

    try:
        answer = keys.change_once(claim, ship, now=now)
    except Refusal as refusal:
        note_refusal(claim, refusal, verb="ship", now=now)
        raise
    return keys.finish(claim, answer, now=now)
