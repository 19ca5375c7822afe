"""Create a pending order."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from orders.base.geography.addresses import normalized
from orders.base.geography.countries import fold
from orders.currencies import decimal_text
from orders.stores.records import OrderSnapshot
from orders.stores.woocommerce.addresses import address_fields, contact_fields
from orders.stores.woocommerce.catalogue import products
from orders.stores.woocommerce.client import Client, Rejected
from orders.stores.woocommerce.order_sync import copies, pickup
from orders.stores.woocommerce.order_sync.corrections import TAX_EXEMPT
from orders.stores.woocommerce.order_sync.customer_notes import as_customer_note
from orders.stores.woocommerce.order_sync.lines import (
    FEES,
    ITEMS,
    NO_PRODUCT,
    SHIPPING,
    Line,
    lines_of,
    total_text,
)
from orders.stores.woocommerce.responses import expected_shape

# Anyone who can reach a merchant in test mode can pay with a test card, and the files are real.
NO_DOWNLOADS = {"key": "_download_permissions_granted", "value": "yes"}


def create(client: Client, order: OrderSnapshot) -> Any:
    """Create the order, and return the response's JSON.

    It is sent again only after a rejection, without the value that was rejected. It is a guest
    order, because anyone can register an account in the shop with the buyer's email.
    """
    lines = lines_of(order)
    items = [line for line in lines if line.kind == ITEMS]
    quote = order.quote
    links = quote.reference["products"] if quote else _find_links(client, items, NO_PRODUCT)
    body = _body(order, lines, links)
    for rate in body[SHIPPING] if quote else ():
        with expected_shape():
            rate["meta_data"] = pickup.with_address(client, rate["meta_data"])
    has_checked_links = False
    while True:
        try:
            return client.write("POST", "orders", copies.DETAIL, body)
        except Rejected as rejection:
            if _is_email_error(rejection) and "email" in body["billing"]:
                body["meta_data"].append({"key": "Email", "value": body["billing"].pop("email")})
            elif rejection.error.code.endswith("invalid_product_id") and not has_checked_links:
                has_checked_links = True
                body[ITEMS] = _items(order, items, _find_links(client, items, {}))
            else:
                raise


def _is_email_error(rejection: Rejected) -> bool:
    error = rejection.error
    return error.code == "order_invalid_billing_email" or "billing" in (
        error.details.get("params") or ()
    )


def _find_links(
    client: Client, items: list[Line], unknown: Mapping[str, int]
) -> list[dict[str, Any]]:
    """Return each line's product fields. A line without a product shows its SKU to the packer."""
    with expected_shape():
        found = products.by_sku(client, filter(None, (line.sku for line in items)))
    links: list[dict[str, Any]] = []
    for line in items:
        if product := found.get(line.sku):
            meta = [{"key": entry.key, "value": entry.value} for entry in product.selections]
            links.append({**product.ids, "name": product.name, "meta_data": meta})
        else:
            meta = [{"key": "SKU", "value": line.sku}] if line.sku else []
            links.append({**unknown, "name": line.sku or "Item", "meta_data": meta})
    return links


def shipping_fields(order: OrderSnapshot, address: Mapping[str, str] | None) -> dict[str, str]:
    """Return the shipping address of a new order."""
    return _address(order, address or {}) | (
        contact_fields(address, order.buyer) if address else {}
    )


def _address(order: OrderSnapshot, address: Mapping[str, str]) -> dict[str, str]:
    fields = address_fields(address)
    if order.quote and order.quote.reference["state"]:
        fields["state"] = order.quote.reference["state"]  # Tax rates match the code, not the name.
    quoted = order.quote.reference.get("postcode", "") if order.quote else ""
    postcode = normalized(address).get("postal_code", "")
    return fields | {"postcode": quoted if quoted and fold(quoted) == fold(postcode) else postcode}


def _body(order: OrderSnapshot, lines: list[Line], links: list[dict[str, Any]]) -> dict[str, Any]:
    # The store must tax the address that was charged for. A correction follows the payment.
    correction = order.shipping.address if order.shipping else None
    address = (correction.earlier[0] if correction else order.shipping_address) or {}
    currency = order.currency
    email = {"email": order.buyer["email"]} if order.buyer.get("email") else {}

    def other_lines(kind: str, name_field: str) -> list[dict[str, Any]]:
        return [
            {**line.fields, name_field: line.name, "total": decimal_text(line.amount, currency)}
            for line in lines
            if line.kind == kind
        ]

    return {
        "status": "pending",
        "created_via": copies.CREATED_VIA,
        "currency": currency.upper(),
        "payment_method": "sarvex",
        "payment_method_title": "Sarvex (TEST, no money paid)" if order.is_test else "Sarvex",
        "transaction_id": order.payment_reference,
        "billing": _address(order, address) | contact_fields(order.buyer, address) | email,
        "shipping": shipping_fields(order, address) if address else {},
        ITEMS: _items(order, [line for line in lines if line.kind == ITEMS], links),
        SHIPPING: other_lines(SHIPPING, "method_title"),
        FEES: other_lines(FEES, "name"),
        "meta_data": _meta(order),
        "customer_note": as_customer_note(order.note, is_test=order.is_test),
    }


def _items(
    order: OrderSnapshot, items: list[Line], links: list[dict[str, Any]]
) -> list[dict[str, Any]]:
    return [_item(order, line, link) for line, link in zip(items, links, strict=True)]


def _item(order: OrderSnapshot, line: Line, link: dict[str, Any]) -> dict[str, Any]:
    item = {
        **link,
        **line.fields,
        "name": line.name.strip() or link.get("name"),
        "total": total_text(order, line),
    }
    # Only the store knows a discounted price's fractions of a cent, so it fills in that subtotal.
    if not (order.quote and line.discount and "product_id" in link):
        item["subtotal"] = decimal_text(line.amount + line.discount, order.currency)
    return item


def _meta(order: OrderSnapshot) -> list[dict[str, str]]:
    # Origin is the only free text among the default columns of the store's order list.
    origin = f"{'TEST ORDER, ' if order.is_test else ''}{order.assistant or 'Sarvex'}"
    meta = [
        {"key": copies.ORDER_KEY, "value": order.order_id},
        {"key": "_wc_order_attribution_source_type", "value": "utm"},
        {"key": "_wc_order_attribution_utm_source", "value": origin},
    ]
    if order.is_test:
        meta.append(NO_DOWNLOADS)
    if order.quote and order.quote.discounts:
        codes = ", ".join(discount.code for discount in order.quote.discounts)
        meta.append({"key": copies.CODES_KEY, "value": codes})
    # Let the store calculate tax only if the payment, and so a correction, follows at once.
    if not order.quote and not (order.tax_amount and order.is_paid):
        meta.append(TAX_EXEMPT)
    return meta
