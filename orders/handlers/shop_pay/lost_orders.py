"""Read a lost order from its receipt, which has the payment request that the buyer confirmed."""

from __future__ import annotations

from typing import Any

from orders.base.lost_orders import OrderRecord
from orders.handlers.shop_pay import documents
from orders.handlers.shop_pay.client import Client
from orders.handlers.shop_pay.errors import parsing
from orders.handlers.shop_pay.records import money

ADDRESS_FIELDS = {
    "company": "companyName",
    "line1": "address1",
    "line2": "address2",
    "city": "city",
    "state": "provinceCode",
    "postal_code": "postalCode",
    "country": "countryCode",
    "phone": "phone",
}


def read_record(client: Client, token: str) -> OrderRecord:
    """Raises `ShopifyError`."""
    receipt = client.admin(documents.PURCHASE, token=token)
    if receipt is None:
        return OrderRecord()
    with parsing():
        request = receipt["paymentRequest"]
        contact, delivery = request["shippingAddress"] or {}, request["totalShippingPrice"]
        address = {key: contact.get(name) for key, name in ADDRESS_FIELDS.items()}
        name = " ".join(filter(None, (contact.get("firstName"), contact.get("lastName"))))
        return OrderRecord(
            has_payer_email=bool((receipt["order"] or {}).get("email")),
            shipping=address | {"name": name},
            line_items=[_line(item) for item in request["lineItems"]],
            shipping_amount=money(delivery["finalTotal"])[0] if delivery else 0,
            tax_amount=money(request["totalTax"])[0] if request["totalTax"] else 0,
            discount_amount=sum(money(each["amount"])[0] for each in request["discounts"] or ()),
        )


def _line(item: Any) -> dict[str, Any]:
    price, subtotal = money(item["finalItemPrice"])[0], money(item["finalLinePrice"])[0]
    line = {"name": item["label"], "quantity": item["quantity"], "unit_amount": price}
    if subtotal != item["quantity"] * price:  # the line is rounded, or has a discount of its own
        line["amount_subtotal"] = subtotal
    return line | {"sku": item["sku"]} if item["sku"] else line
