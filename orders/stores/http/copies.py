"""The order that Sarvex sends to a store, and the copy that the store returns."""

from __future__ import annotations

from datetime import UTC
from typing import Any

from orders.accounting.line_items import line_subtotal
from orders.base.geography.addresses import store_address
from orders.stores.http.fields import Fields
from orders.stores.http.pricing import MAX_CURSOR
from orders.stores.quotes import Quote, QuotedLine
from orders.stores.records import (
    ADDRESS_FIELDS,
    Changes,
    HoldsUpdate,
    ItemsUpdate,
    OrderSnapshot,
    Refund,
    ShippingUpdate,
    StoredOrder,
    StoredStatus,
)


def order_document(order: OrderSnapshot) -> dict[str, Any]:
    """Return the `order` of order.create. It omits payment and refund state."""
    quoted = {line.sku: line for line in order.quote.lines} if order.quote else {}
    return {
        "currency": order.currency,
        "line_items": [_line(item, quoted.get(item.get("sku", ""))) for item in order.line_items],
        "shipping_amount": order.shipping_amount,
        "tax_amount": order.tax_amount,
        "discount_amount": order.discount_amount,
        "total": order.total,
        "quote": _quote(order.quote) if order.quote else None,
        "buyer": order.buyer,
        "shipping_address": address_document(order.shipping_address),
        "metadata": order.metadata,
        **({"note": order.note} if order.note else {}),
        "test": order.is_test,
        "assistant": order.assistant or None,
        "email_verified": order.is_email_verified,
        "created_at": f"{order.created_at.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}",
    }


def refund_document(order: OrderSnapshot, refund: Refund) -> dict[str, Any]:
    """Return the `refund` of order.refund. It lists only the lines that the refund touches."""
    lines = [
        {
            **_line_key(order, index),
            "quantity": part.quantity,
            "amount": part.amount,
            "tax": part.tax,
            "restock": part.restocked,
        }
        for index, part in enumerate(refund.parts[:-1])
        if part.amount or part.quantity or part.restocked
    ]
    return {
        "reference": refund.reference,
        "amount": refund.amount,
        "reason": refund.reason,
        "tax_amount": sum(part.tax for part in refund.parts),
        "line_items": lines,
        "shipping_amount": refund.parts[-1].amount if refund.parts else 0,
        "shipping_tax": refund.parts[-1].tax if refund.parts else 0,
    }


def items_document(order: OrderSnapshot, update: ItemsUpdate) -> dict[str, Any]:
    """Return the `items` of order.update_items. Only its removals restock."""
    removals = [
        {
            "id": removal.id,
            "line_items": [
                {
                    **_line_key(order, line.index),
                    "quantity": line.quantity,
                    "unshipped": line.unshipped,
                    "restock": line.restocked,
                }
                for line in removal.lines
            ],
        }
        for removal in update.removals
    ]
    refunds = [refund_document(order, refund) for refund in update.refunds]
    for refund in refunds:
        for line in refund["line_items"]:
            del line["restock"]
    codes = {"returned_codes": list(update.returned_codes)} if update.returned_codes else {}
    return {"reference": update.reference, "removals": removals, "refunds": refunds, **codes}


def holds_document(order: OrderSnapshot, update: HoldsUpdate) -> dict[str, Any]:
    """Return the `holds` of order.update_holds."""
    holds = [{"code": hold.code.value, "message": hold.message} for hold in update.holds]
    limits = [{**_line_key(order, i), "quantity": count} for i, count in update.limits.items()]
    return {"reference": update.reference, "shipping_holds": holds, "pack_at_most": limits}


def shipping_document(order: OrderSnapshot, update: ShippingUpdate) -> dict[str, Any]:
    """Return the `shipping` of order.update_shipping."""
    correction = update.address and {
        "reference": update.address.reference,
        "address": address_document(update.address.address),
        "replaces": [address_document(address) for address in update.address.earlier],
    }
    parcels = [
        {
            "id": parcel["id"],
            "line_items": [
                {**_line_key(order, item["index"]), "quantity": item["quantity"]}
                for item in parcel["line_items"]
            ],
            "carrier": parcel["carrier"],
            "tracking_number": parcel["tracking_number"],
            "tracking_url": parcel["tracking_url"],
            **({"replaces": parcel["replaces"]} if "replaces" in parcel else {}),
            **({"came_back": True} if "came_back" in parcel else {}),
        }
        for parcel in update.parcels
    ]
    # Listed apart, or a store that adds up its parcels would count these units twice.
    replacements = [parcel for parcel in parcels if "replaces" in parcel]
    return {
        "reference": update.reference,
        "address_correction": correction,
        "parcels": [parcel for parcel in parcels if "replaces" not in parcel],
        **({"replacements": replacements} if replacements else {}),
        "complete": update.is_complete,
    }


def _line_key(order: OrderSnapshot, index: int) -> dict[str, Any]:
    return {"index": index, "sku": order.line_items[index].get("sku")}


def address_document(address: dict[str, str] | None) -> dict[str, str] | None:
    """The contract promises `line1` in every address, so an estimate has an empty one."""
    return {"line1": "", **store_address(address)} if address else None


def _line(item: dict[str, Any], quoted: QuotedLine | None) -> dict[str, Any]:
    return {
        "sku": item.get("sku"),
        "name": item.get("name"),
        **({"options": item["options"]} if item.get("options") else {}),
        "quantity": item["quantity"],
        "unit_amount": item["unit_amount"],
        "subtotal": line_subtotal(item),
        "discount": quoted.discount if quoted else 0,
        "tax": quoted.tax if quoted else 0,
    }


def _quote(quote: Quote) -> dict[str, Any]:
    return {
        "reference": quote.reference.get("quote"),
        "shipping_option": quote.shipping_option or None,
        "discounts": [{"code": entry.code, "amount": entry.amount} for entry in quote.discounts],
    }


def parse_lookup(body: Fields, *, order_id: str) -> StoredOrder | None:
    """Return None only for an explicit null that names the order, never for a default body."""
    if not body.is_null("order"):
        return parse_copy(body, order_id=order_id)
    if body.key("order_id", max_length=255) != order_id:
        raise body.error("order_id", "must be the requested order_id")
    return None


def parse_copy(body: Fields, *, order_id: str) -> StoredOrder:
    copy = _copy(body.nested("order"))
    if copy.order_id != order_id:
        raise body.error("order.order_id", "must be the requested order_id")
    return copy


def confirm_refund(body: Fields, *, order_id: str, reference: str) -> None:
    if reference not in {
        refund.reference for refund in parse_copy(body, order_id=order_id).refunds
    }:
        raise body.error("order.refunds", "must include the refund's reference")


def confirm_items(body: Fields, *, order_id: str, reference: str) -> StoredOrder:
    copy = parse_copy(body, order_id=order_id)
    if copy.items_reference != reference:
        raise body.error("order.items_reference", "must be the update's reference")
    return copy


def confirm_holds(body: Fields, *, order_id: str, reference: str) -> StoredOrder:
    copy = parse_copy(body, order_id=order_id)
    if copy.status == StoredStatus.OPEN and copy.holds_reference != reference:
        raise body.error("order.holds_reference", "must be the update's reference")
    return copy


def confirm_shipping(body: Fields, *, order_id: str, reference: str) -> StoredOrder:
    copy = parse_copy(body, order_id=order_id)
    if copy.shipping_reference != reference:
        raise body.error("order.shipping_reference", "must be the update's reference")
    return copy


def parse_changes(body: Fields, *, cursor: str) -> Changes:
    """An empty last page may omit its cursor, which then stays the same."""
    copies, has_more = tuple(map(_copy, body.objects("orders"))), body.boolean("has_more")
    next_cursor = (
        body.key("cursor", max_length=MAX_CURSOR, required=bool(copies) or has_more) or cursor
    )
    if has_more and next_cursor == cursor:
        raise body.error("cursor", "must advance while has_more is true")
    return Changes(orders=copies, cursor=next_cursor, has_more=has_more)


def _copy(order: Fields) -> StoredOrder:
    try:
        status = StoredStatus(order.text("status", max_length=20))
    except ValueError:
        raise order.error("status", f"must be one of {', '.join(StoredStatus)}") from None
    stored_id = order.key("id", max_length=255)
    address: dict[str, Any] = order.added("shipping_address", {})
    return StoredOrder(
        id=stored_id,
        number=order.text("number", max_length=255, required=False) or stored_id,
        order_id=order.key("order_id", max_length=255),
        status=status,
        is_paid=order.boolean("paid"),
        currency=order.currency("currency"),
        total=order.integer("total"),
        refunds=tuple(map(_refund, order.objects("refunds"))),
        carrier=order.text("carrier", max_length=100, required=False) or None,
        tracking_number=order.text("tracking_number", max_length=200, required=False) or None,
        shipping_reference=_reference(order, "shipping_reference"),
        items_reference=_reference(order, "items_reference"),
        holds_reference=_reference(order, "holds_reference"),
        address={name: str(address[name] or "") for name in ADDRESS_FIELDS if name in address},
    )


def _reference(order: Fields, name: str) -> str | None:
    return order.added(name, "") if order.has(name) else None


def _refund(refund: Fields) -> Refund:
    reference = (
        ""
        if refund.is_null("reference")
        else refund.key("reference", max_length=300, required=False)
    )
    return Refund(reference=reference, amount=refund.integer("amount"))
