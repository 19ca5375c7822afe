"""A buyer's requests on the order's page."""

from __future__ import annotations

from dataclasses import dataclass

from orders.accounting.refunds_owed import amounts_owed
from orders.accounting.shipments import is_pickup
from orders.core.request_results import RequestResult, results_by_order, units_to_cancel
from orders.core.rules.request_rules import Closure, closure_of
from orders.models import Order, OrderRequest
from orders.order_requests.acceptance import CAPTURE_REMAINDER, CAPTURE_SHIPPED
from orders.ui.forms.accept_request_action import AcceptRequest
from orders.ui.forms.available_actions import ActionLink
from orders.ui.forms.capture_items_action import CaptureItems
from orders.ui.forms.request_actions import ApproveReturn, DeclineRequest
from orders.ui.viewer import Viewer

REQUEST_TITLES: dict[str, str] = {
    OrderRequest.Type.CANCEL: "The buyer asks to cancel this order",
    OrderRequest.Type.RETURN: "The buyer asks to return items",
    OrderRequest.Type.ADDRESS: "The buyer asks for another address",
}
WAITING_TITLES: dict[str | None, str] = {
    "items": "Return approved: waiting for the items",
    "buyer": "Another address was requested: waiting for the buyer",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class RequestCard:
    """A card that `needs_action` is shown at the top of the page."""

    result: RequestResult
    title: str
    note: str
    needs_action: bool = False
    action_links: tuple[ActionLink, ...] = ()


def request_cards(viewer: Viewer, order: Order | None) -> list[RequestCard]:
    results = results_by_order([order])[order.id] if order else []
    return [_card(viewer, result) for result in results]


def _card(viewer: Viewer, result: RequestResult) -> RequestCard:
    request, action = result.request, result.payment_action
    if result.status == OrderRequest.Status.PENDING:
        return _pending(viewer, result)
    title = f"{result.noun.capitalize()} {result.status}"
    if closure := closure_of(request):
        state = "was collected" if is_pickup(request.order) else "has shipped"
        note = f"The order {state}." if closure == Closure.SHIPPED else result.closure_message
        return RequestCard(
            result=result, title=f"{result.noun.capitalize()} request closed", note=note
        )
    if action is None or action.status != "failed":
        note = f"{result.shortfall_message} {result.payment_message}".strip()
        return RequestCard(result=result, title=title, note=note)
    order, accept = request.order, AcceptRequest(viewer, request)
    violations = accept.get_violations()
    is_owed = order.payment_status == Order.Payment.AUTHORIZED or amounts_owed([order.id])[order.id]
    return RequestCard(
        result=result,
        title=title,
        note=" ".join([result.payment_message, *(violations if is_owed else ())]),
        needs_action=bool(is_owed or not violations),
        action_links=(ActionLink(label="Try again", url=accept.url, is_main=True),)
        if accept.has_permission() and not violations
        else (),
    )


def _pending_title(result: RequestResult) -> str:
    request = result.request
    if request.type == OrderRequest.Type.CANCEL and request.line_items and not request.withdrawal:
        return "The buyer asks to cancel items"
    if not request.withdrawal:
        return WAITING_TITLES.get(result.waiting_for, REQUEST_TITLES[request.type])
    if request.approved_at:
        return "Withdrawal: waiting for the items"
    scope = "this order" if request.statement["is_whole_order"] else "part of this order"
    return f"The buyer has withdrawn from {scope}"


def _pending(viewer: Viewer, result: RequestResult) -> RequestCard:
    request = result.request
    accept = AcceptRequest.of(viewer, request)
    decline = DeclineRequest(viewer, request)
    notes, links = accept.get_violations(), []
    needs_items = CAPTURE_REMAINDER in notes or (
        CAPTURE_SHIPPED in notes and units_to_cancel(request.order)
    )
    if accept.has_permission() and not notes:
        label = "Items arrived" if request.approved_at else "Accept"
        links.append(ActionLink(label=label, url=accept.url, is_main=True))
    elif needs_items and CaptureItems(viewer, request.order).is_offered():
        url = viewer.url(CaptureItems.slug, order_id=request.order_id)
        label = "Capture the kept items" if CAPTURE_REMAINDER in notes else CaptureItems.title
        links.append(ActionLink(label=label, url=url, is_main=True))
    elif not accept.has_permission():
        notes.append(f"{'Finance' if viewer.is_staff else 'A manager'} can accept it.")
    if (approve := ApproveReturn(viewer, request)).is_offered():
        if links and not needs_items:
            notes.append("“Accept” refunds now, without waiting for the items.")
        links.append(ActionLink(label="Approve, refund on arrival", url=approve.url))
    if decline.has_permission():
        links.append(ActionLink(label="Decline", url=decline.url))
    return RequestCard(
        result=result,
        title=_pending_title(result),
        note=" ".join(filter(None, [result.remainder_message, result.replacement_message, *notes])),
        needs_action=True,
        action_links=tuple(links),
    )
