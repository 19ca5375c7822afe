"""API objects for orders and their shipments."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from typing import Annotated, Any, Literal

from orders.accounting.line_items import line_name
from orders.accounting.line_stock import stock_of
from orders.accounting.order_account import Account, account_of
from orders.accounting.shipments import paid_option, shipments_of
from orders.accounting.shipping_holds import Code, Hold, shipping_holds
from orders.accounting.store_changes import amount_due, amount_unpaid
from orders.accounting.store_lines import current_lines, goods_lines
from orders.base.json_documents import GIVEN, OPTIONAL, SAME_ROW, Document, source
from orders.base.order_items import Parcel
from orders.core.api_objects.documents import (
    Address,
    Amount,
    Buyer,
    Currency,
    LineItem,
    Livemode,
    Metadata,
    StatusDetail,
)
from orders.core.api_objects.fee_documents import Fees, OptionAmount, fee_fields
from orders.models import Order


class PaymentDocument(Document):
    """An order's payment at the provider."""

    handler: str = source("payment_handler")
    status: Order.Payment = source("payment_status")
    reference: str = source("payment_reference")


class ShippingDocument(Document):
    """The carrier and tracking number of an order's newest parcel."""

    carrier: str | None
    tracking_number: str | None


class ItemQuantityDocument(Document):
    """Some units of one of an order's lines."""

    index: Annotated[int, "The line's position in the order's line_items, counted from 0."]
    quantity: int


class ShipmentItemDocument(ItemQuantityDocument):
    """Some units in a parcel."""

    sku: Annotated[str, "Present if another product than the line's was sent."] = OPTIONAL
    name: Annotated[str, "The name of that product."] = OPTIONAL


class StoreItemDocument(Document):
    """Some units of a product, as a connected store lists them."""

    sku: str
    name: str
    quantity: int


class StoreLineDocument(StoreItemDocument):
    """A current line of the order in a connected store, less any refunds."""

    index: Annotated[
        int | None, "The paid line to name in a request or refund. Null if the store added it."
    ]
    amount_total: Amount


class ShipmentDocument(Document):
    """One parcel of an order."""

    id: str
    line_items: list[ShipmentItemDocument]
    carrier: str | None
    tracking_number: str | None
    tracking_url: Annotated[str | None, "The link that was given, or else a known carrier's."]
    shipped_at: Annotated[datetime | None, "Null if an earlier release shipped the order."]
    delivered_at: datetime | None
    replaces: Annotated[str, "The lost or broken shipment whose units this one repeats."] = OPTIONAL
    store_line_items: Annotated[
        list[StoreItemDocument], "The parcel's contents, if the store had changed the order."
    ] = OPTIONAL


class PaidShippingOptionDocument(Document):
    """The shipping option that the buyer paid for."""

    id: str
    name: str
    description: str
    pickup: Annotated[bool, "Whether the buyer collects the items."]


class ShippingHoldDocument(Document):
    """A reason not to ship an order."""

    code: Annotated[str, f"One of {', '.join(Code)}. New values may be added."]
    message: str


class OrderDocument(Document):
    """A purchase whose payment has been authorised or captured."""

    object: Literal["order"]
    order_id: str = source("id")
    merchant_id: str
    checkout_session_id: str = source("checkout_id")
    status: Order.Status
    currency: Currency
    amount_total: Amount
    amount_captured: Amount
    amount_refunded: Amount
    amount_refund_pending: Amount
    amount_refunded_externally: Amount
    amount_disputed: Amount
    amount_refundable: Amount
    idempotency_key: str
    generation: int
    merchant_order_id: str | None
    payment: PaymentDocument = SAME_ROW
    line_items: list[LineItem] = GIVEN
    buyer: Buyer
    shipping_address: Address | None
    shipping: ShippingDocument = SAME_ROW
    metadata: Metadata
    created_at: datetime
    updated_at: datetime
    livemode: Livemode = OPTIONAL
    # Always rendered, but absent from responses that earlier releases stored.
    number: Annotated[
        str, "merchant_order_id if there is one, or else Sarvex's number, which no store knows."
    ] = OPTIONAL
    shipments: Annotated[list[ShipmentDocument], "Oldest first."] = OPTIONAL
    shipping_option: Annotated[
        PaidShippingOptionDocument | None, "Null unless the store offered shipping options."
    ] = OPTIONAL
    shipping_holds: Annotated[
        list[ShippingHoldDocument],
        "Empty if nothing is in the way. Agents, and the response that completes a checkout, get"
        " only those that a buyer may know of.",
    ] = OPTIONAL
    fees: Fees = OPTIONAL
    shipping_option_amount: OptionAmount = OPTIONAL
    fraud_warning: Annotated[
        str, "Not returned to agents. Check before shipping. Values: review, early_fraud_warning."
    ] = OPTIONAL
    mandate_id: Annotated[str, "Present if the order was paid under a mandate."] = OPTIONAL
    capture_failed: Annotated[
        bool, "Present if the provider failed the capture later, so the order is not paid."
    ] = OPTIONAL
    amount_unassigned: Annotated[
        int, "Present if money that was refunded or not captured names no items, in minor units."
    ] = OPTIONAL
    amount_refunded_offline: Annotated[
        int, "Present if refunds were paid to the buyer another way, in minor units."
    ] = OPTIONAL
    store_line_items: Annotated[
        list[StoreLineDocument],
        "Present if a store's staff have changed the items. The buyer gets these, and line_items"
        " has what was paid for.",
    ] = OPTIONAL
    store_balance: Annotated[
        int,
        "Present if a store's changes leave money owed: by the buyer if positive, and to them if"
        " negative. In minor units.",
    ] = OPTIONAL
    status_detail: StatusDetail = OPTIONAL
    status_message: Annotated[str, "A description of the state that you can show to the buyer."] = (
        OPTIONAL
    )
    # Always rendered, like `number`. Refunds and partial captures do not change them.
    shipping_amount: Annotated[int, "The checkout's, in minor units. Includes fees."] = OPTIONAL
    tax_amount: Annotated[int, "The checkout's, in minor units."] = OPTIONAL
    discount_amount: Annotated[int, "The checkout's, in minor units."] = OPTIONAL
    note: Annotated[str, "The buyer's words to the shop. Present only if set."] = OPTIONAL


def holds_document(holds: list[Hold]) -> list[dict[str, str]]:
    return [{"code": hold.code.value, "message": hold.message} for hold in holds]


def order_document(
    order: Order, *, holds: list[Hold] | None = None, **given: Any
) -> dict[str, Any]:
    """Serialise an order for the API. Without `holds`, it has those that an agent may see."""
    if holds is None:
        holds = [hold for hold in shipping_holds(order) if hold.is_public]
    if order.capture_failed:
        given["capture_failed"] = True
    if order.checkout.note:
        given["note"] = order.checkout.note
    if order.mandate_id:
        given["mandate_id"] = order.mandate_id
    if order.amount_refunded_offline:
        given["amount_refunded_offline"] = order.amount_refunded_offline
    if order.store_lines:
        given["store_line_items"] = [
            _store_item(line, line["quantity"])
            | {"index": line["index"], "amount_total": line["amount"]}
            for line in current_lines(order)
        ]
    if balance := amount_due(order) - amount_unpaid(order, covered=order.amount_disputed):
        given["store_balance"] = balance
    account = account_of(order)
    if account.amount_unassigned:
        given["amount_unassigned"] = account.amount_unassigned
    option = paid_option(order.checkout)
    return OrderDocument.of(
        order,
        line_items=_order_lines(order, account),
        shipping_amount=order.checkout.shipping_amount,
        tax_amount=order.checkout.tax_amount,
        discount_amount=order.checkout.discount_amount,
        livemode=order.livemode,
        number=order.number,
        shipments=[_shipment(order, parcel) for parcel in shipments_of(order)],
        shipping_holds=holds_document(holds),
        shipping_option=option and PaidShippingOptionDocument.of(option),
        **fee_fields(order.checkout),
        **given,
    )


def _store_item(line: Mapping[str, Any], quantity: int) -> dict[str, Any]:
    return {"sku": line.get("sku") or "", "name": line_name(line), "quantity": quantity}


def _shipment(order: Order, parcel: Parcel) -> dict[str, Any]:
    hidden = {"source", "despite_refund", "stored_id", "stored_version", "is_final", "came_back"}
    hidden |= {"swapped_items", "is_reopened"}
    items: list[dict[str, Any]] = [dict(item) for item in parcel["line_items"]]
    for item in items:
        if product := item.pop("substitute", None):
            item.update(sku=product["sku"], name=product["name"])
    shown = {name: value for name, value in parcel.items() if name not in hidden}
    if shown.pop("store_items", None) and order.store_lines:
        lines = goods_lines(order)
        shown["store_line_items"] = [
            _store_item(lines[item["index"]], item["quantity"]) for item in parcel["store_items"]
        ]
    return shown | {"line_items": items}


def _order_lines(order: Order, account: Account) -> list[dict[str, Any]]:
    stock = stock_of(order) if order.restocks or order.item_refunds else ()
    restocked = {
        line.units.index: {"quantity_restocked": line.restocked} for line in stock if line.restocked
    }
    lines = zip(order.line_items, account.ordered[:-1], account.lines, strict=True)
    return [
        item
        | {
            "amount_total": paid.total,
            "amount_tax": paid.tax,
            "quantity_shipped": units.shipped,
            "quantity_refunded": units.refunded,
        }
        | ({"quantity_released": units.released} if units.released else {})
        | ({"quantity_returned": units.returned} if units.returned else {})
        | restocked.get(units.index, {})
        for item, paid, units in lines
    ]
