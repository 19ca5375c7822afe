"""Private notes that tell a store's staff about a buyer's returns and new addresses."""

from __future__ import annotations

from django.db.models import Q

from orders.accounting.order_units import parcels_of
from orders.core.request_results import RequestResult
from orders.models import Order, OrderRequest
from orders.stores.records import Note


def request_notes(order: Order, url: str) -> list[Note]:
    """Describe the current stage of each such request. A new order costs no query."""
    if not (parcels_of(order) or order.event_sequence > 1):
        return []
    is_noted = Q(type=OrderRequest.Type.RETURN) | Q(withdrawal__isnull=False)
    is_noted |= Q(type=OrderRequest.Type.ADDRESS, status=OrderRequest.Status.PENDING)
    results = map(RequestResult, order.requests.filter(is_noted).order_by("id"))
    notes = (
        (_address_note if result.request.type == OrderRequest.Type.ADDRESS else _note)(result, url)
        for result in results
    )
    return list(filter(None, notes))


def _address_note(result: RequestResult, url: str) -> Note | None:
    """Staff must not enter an address that only an assistant has asked for."""
    if not result.waiting_for:
        return None
    text = "The buyer has not confirmed the requested address yet. It appears here once they have."
    if result.waiting_for != "buyer":
        text = (
            f"The buyer asks for delivery to: {', '.join(result.address)}. Enter it as the"
            " shipping address here, or decide on the request in Sarvex."
        )
    return Note(reference=f"address {result.request.id} {result.waiting_for}", text=text, url=url)


def _note(result: RequestResult, url: str) -> Note:
    """Leave out the buyer's reason, which an erasure could not remove from the store."""
    items, stage = ", ".join(result.items), result.status
    if result.waiting_for == "items":
        stage = "approved"
        text = f"The return of {items} is approved. When it arrives, accept it in Sarvex."
    elif result.waiting_for and result.request.withdrawal:
        text = (
            f"On {result.received_at}, the buyer withdrew from the contract for {items}."
            " Settle the withdrawal in Sarvex."
        )
    elif result.waiting_for:
        text = f"The buyer asks to return {items}. Decide on the request in Sarvex."
    else:
        detail = result.closure_message or result.shortfall_message
        text = f"The {result.noun} of {items} was {stage}. {detail}".strip()
        if stage == OrderRequest.Status.ACCEPTED:
            text += " Enter no refund here: Sarvex records any that it pays."
    return Note(reference=f"return {result.request.id} {stage}", text=text, url=url)
