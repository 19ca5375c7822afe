"""The API object for a buyer's request."""

from __future__ import annotations

from datetime import datetime
from typing import Annotated, Any, Literal

from orders.base.json_documents import GIVEN, Document, source
from orders.core.api_objects.documents import Address, Amount, Currency
from orders.core.api_objects.order_documents import ItemQuantityDocument
from orders.core.request_results import RequestResult
from orders.models import OrderRequest


class PaymentActionDocument(Document):
    """The refund or void that accepting a request started."""

    type: Literal["refund", "void"]
    status: Annotated[
        Literal["pending", "succeeded", "failed"],
        "Only `succeeded` means that the money went back. `pending` includes an unknown outcome.",
    ]
    amount: Amount


class WithdrawalDocument(Document):
    """A buyer's withdrawal from the contract under EU consumer law."""

    received_at: datetime = source("created_at")
    is_whole_order: Annotated[bool, "Whether the buyer keeps none of the items."] = GIVEN


class OrderRequestDocument(Document):
    """A buyer's request to cancel or redirect an order or to return items, and the decision."""

    object: Literal["order_request"]
    id: str
    merchant_id: str
    order_id: str
    order_number: str = source("order.number")
    type: OrderRequest.Type
    status: Annotated[
        Literal["pending", "accepted", "declined", "closed"],
        "`closed` means that the order was shipped, refunded, voided or disputed first, that the"
        " items were exchanged or sent again, or that the request was withdrawn or replaced.",
    ] = GIVEN
    waiting_for: Annotated[
        str | None,
        "While pending: `merchant`, `buyer` (to confirm an address) or `items` (to arrive).",
    ] = GIVEN
    status_message: Annotated[str, "The state in words that you can show to the buyer."] = GIVEN
    line_items: Annotated[list[ItemQuantityDocument], "The units to return or cancel."] = GIVEN
    received_items: Annotated[
        list[ItemQuantityDocument] | None, "The accepted units, if the merchant named them."
    ] = GIVEN
    shipping_address: Annotated[Address | None, "The requested address."]
    reason: Annotated[str | None, "The buyer's text, with a line for each further complaint."]
    message: Annotated[str | None, "The merchant's reply."]
    currency: Currency = source("order.currency")
    payment_action: PaymentActionDocument | None = GIVEN
    created_at: datetime
    approved_at: datetime | None
    decided_at: datetime | None
    withdrawal: Annotated[
        WithdrawalDocument | None,
        "Set if the request is a withdrawal. Its `line_items` can include unshipped units.",
    ] = GIVEN


def request_document(result: RequestResult) -> dict[str, Any]:
    request, action = result.request, result.payment_action
    withdrawal = request.withdrawal and WithdrawalDocument.of(
        request, is_whole_order=request.statement["is_whole_order"]
    )
    return OrderRequestDocument.of(
        request,
        status=result.status,
        status_message=result.status_message,
        line_items=[
            {"index": item["index"], "quantity": item["quantity"]} for item in request.line_items
        ],
        waiting_for=result.waiting_for,
        received_items=request.received_items,
        reason=request.reasons or None,
        message=request.message or None,
        payment_action=PaymentActionDocument.of(action) if action else None,
        withdrawal=withdrawal,
    )
