"""Ask to cancel an order, to return items or to change the address. This moves no money."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Any

from django.utils.translation import gettext_noop

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import track_changes
from orders.accounting.line_items import line_name
from orders.accounting.order_units import units_of
from orders.accounting.replacements import exchanged_units, held_names
from orders.base.actor_names import connection_id_of
from orders.base.geography.addresses import store_address, with_company
from orders.core.api_objects.request_documents import request_document
from orders.core.audit_entries import Origin
from orders.core.buyers.address_books import buyers_of, read_book
from orders.core.request_results import RequestResult, results_of
from orders.core.responses import created, success_response
from orders.core.rules.address_request_rules import address_obstacle, needs_buyer, recipient_of
from orders.core.rules.item_rules import require_lines
from orders.core.rules.request_rules import is_open, request_obstacle, requested_units
from orders.errors import Invalid
from orders.fulfilment.corrections import require_valid_address
from orders.models import Order, OrderRequest
from orders.models.order_requests import new_order_request_id
from orders.order_requests.close_requests import close_if_obsolete, withdraw
from orders.order_requests.further_requests import Complaint, combined, is_part_of
from orders.order_requests.records import ADD_REASON, OrderRequestError, recorded
from orders.payments.modify import order_of
from orders.payments.retries import keys

MAX_REASON_LENGTH = 3000  # of a request's complaints together
TOO_LONG = gettext_noop("The request cannot hold more text. Contact the merchant.")
TOO_MANY: dict[str, str] = {
    OrderRequest.Type.RETURN: gettext_noop(
        "%(limit)s of %(name)s can be returned, not %(quantity)s."
    ),
    OrderRequest.Type.CANCEL: gettext_noop(
        "%(limit)s of %(name)s can be cancelled, not %(quantity)s."
    ),
}


class TooManyUnits(OrderRequestError):
    """Keeps its values, so that the buyer's page can translate the message."""

    def __init__(self, order: Order, template: str, **values: int | str) -> None:
        super().__init__(template % values, order)
        self.template, self.values = template, values


@dataclass(frozen=True, slots=True, kw_only=True)
class NewRequest:
    """`quantities` maps a line's index to its units. `buyer_id` is who is signed in.

    It `is_whole_list` if the buyer has edited the pending request's items.
    """

    type: str
    quantities: Mapping[int, int] = field(default_factory=dict)
    reason: str = ""
    address: Mapping[str, str] | None = None
    buyer_id: str = ""
    is_from_assistant: bool = False
    is_whole_list: bool = False


def create_request(
    *, claim: Claim, new: NewRequest, retry_window: timedelta = timedelta(0), now: datetime
) -> ActionResponse:
    """Make a request for the claim's order, which the caller must be allowed to read; 201.

    Under any key, a repeat returns the earlier request with 200 if that is still pending, or is
    younger than `retry_window`. So does a further reason, which is added. Other units or another
    address replace a pending request of the same type, so that nobody accepts more than they saw.
    A cancellation without items is for all that have not shipped.

    Raises:
        OrderRequestError, Invalid, NotFound, KeyReused
    """
    is_return = new.type == OrderRequest.Type.RETURN
    if new.type != OrderRequest.Type.CANCEL and is_return != bool(new.quantities):
        message = "Name the items for a return, and none for an address change."
        raise Invalid(message, errors={"line_items": [message]})
    if (new.type == OrderRequest.Type.ADDRESS) != bool(new.address):
        message = "Send the address for an address change, and none for another request."
        raise Invalid(message, errors={"shipping_address": [message]})

    def change(key: ClaimedKey | None) -> keys.Change:
        order, origin = order_of(claim), keys.origin(claim, key, now=now)
        close_if_obsolete(order, now=now)
        earlier = list(order.requests.order_by("-id"))
        request = OrderRequest(
            id=new_order_request_id(),
            merchant_id=order.merchant_id,
            order=order,
            type=new.type,
            shipping_address=_with_recipient(order, new.address) if new.address else None,
            confirmed_at=now if new.address and _is_approved(order, new, claim.actor) else None,
            requested_by=claim.actor,
            created_at=now,
        )
        require_lines(order, new.quantities)
        last = next((row for row in earlier if row.type == new.type and not row.withdrawal), None)
        if last and _repeats(request, new, last, retry_window):
            return _with_reasons(last, last.reasons, origin)
        whole = new
        if last and is_open(last) and not new.address:
            whole = _combined(last, new)
            units = whole.quantities
            if (units == requested_units(last)) if units else not last.line_items:
                return _with_reasons(last, whole.reason, origin)
        if obstacle := request_obstacle(order, new.type, earlier):
            raise OrderRequestError(obstacle, order)
        request.line_items, request.reasons = _lines(order, whole), whole.reason
        if request.shipping_address:
            _check_address(order, request.shipping_address)
        _replace_pending(last, request, origin)
        location = f"/merchants/{order.merchant_id}/orders/{order.id}/requests/{request.id}"
        return keys.Change(
            response=created(request_document(RequestResult(request)), location=location),
            result_id=request.id,
            rows=recorded(request, origin=origin),
        )

    return keys.respond_once(claim, change, now=now)


def _combined(pending: OrderRequest, new: NewRequest) -> NewRequest:
    _lines(pending.order, new)  # rejects too many units
    complaint = Complaint(new.quantities, new.reason)
    quantities, reason = combined(pending, complaint, is_whole_list=new.is_whole_list)
    if len(reason) > MAX_REASON_LENGTH:
        raise OrderRequestError(TOO_LONG, pending.order)
    return replace(new, quantities=quantities, reason=reason)


def _with_reasons(request: OrderRequest, reasons: str, origin: Origin) -> keys.Change:
    is_changed = reasons != request.reasons
    if is_changed:
        track_changes(request).reasons = reasons
    response = success_response(request_document(results_of([request])[0]))
    rows = recorded(request, mutation_type=ADD_REASON, origin=origin) if is_changed else []
    return keys.Change(response=response, result_id=request.id, rows=rows)


def _repeats(request: OrderRequest, new: NewRequest, last: OrderRequest, window: timedelta) -> bool:
    is_same = request.shipping_address == last.shipping_address and (
        new.address or is_part_of(last, Complaint(new.quantities, new.reason))
    )
    if not is_same or (request.confirmed_at and needs_buyer(last)):
        return False
    return is_open(last) or (bool(window) and request.created_at - last.created_at < window)


def _with_recipient(order: Order, address: Mapping[str, str]) -> dict[str, str]:
    """Keep the recipient and their phone number, unless the address names another person."""
    current, new = order.shipping_address or {}, store_address(address)
    if new.get("name") not in (None, current.get("name") or order.buyer.get("name")):
        return new
    kept = {name: current[name] for name in ("name", "phone") if name in current}
    return kept | with_company(new, current)


def _is_approved(order: Order, new: NewRequest, actor: str) -> bool:
    """The order's link proves nothing: the assistant has it. The merchant can set any address."""
    if connection_id_of(actor) and actor != order.actor:  # the order is only shared with it
        return False
    buyers = buyers_of(order)
    if new.buyer_id in buyers or (actor.startswith("merchant:") and not new.is_from_assistant):
        return True
    recipient = recipient_of(order, _with_recipient(order, new.address or {}))
    entries = (book.entries.get(book.id_of(new.address)) for book in map(read_book, buyers))
    return any(
        recipient == recipient_of(order, known)
        for entry in filter(None, entries)
        for known in (entry["address"], order.shipping_address)
    )


def _check_address(order: Order, address: dict[str, str]) -> None:
    if obstacle := address_obstacle(order, address):
        raise OrderRequestError(obstacle, order)
    require_valid_address(order, address)
    if "line1" not in address:
        raise Invalid(
            "Add the street.", errors={"shipping_address.line1": ["This field is required."]}
        )
    if address == store_address(order.shipping_address or {}):
        raise OrderRequestError(gettext_noop("The order already has this address."), order)


def _replace_pending(last: OrderRequest | None, request: OrderRequest, origin: Origin) -> None:
    if last is None or not is_open(last):
        return
    if last.confirmed_at and not request.confirmed_at:
        message = gettext_noop(
            "The buyer has approved another address. Wait for the merchant's decision."
        )
        raise OrderRequestError(message, request.order)
    if last.approved_at and not Counter(requested_units(last)) <= Counter(requested_units(request)):
        message = gettext_noop("The order has an approved return. Include its items to add others.")
        raise OrderRequestError(message, request.order)
    withdraw(last, origin=origin)


def _lines(order: Order, new: NewRequest) -> list[dict[str, Any]]:
    lines, exchanged, items = units_of(order), exchanged_units(order), []
    names = held_names(order)
    for index, quantity in sorted(new.quantities.items()):
        line = lines[index]
        before: dict[str, Any]
        if new.type == OrderRequest.Type.CANCEL:
            limit, before = line.to_ship, {"removed_before": line.removed + line.removing}
        else:
            limit, before = line.returnable, {"exchanged_before": exchanged[index]}
        name = line_name(order.line_items[index])
        if new.type != OrderRequest.Type.CANCEL:  # an exchange must not rename them
            name = before["name"] = names[index]
        if quantity > limit:
            raise TooManyUnits(order, TOO_MANY[new.type], limit=limit, name=name, quantity=quantity)
        before["returned_before"] = line.shipped - line.returnable
        items.append({"index": index, "quantity": quantity, **before})
    return items
