"""Read a copy back as the quote that it was written from, after a restore has lost the order."""

from __future__ import annotations

from typing import Any

from orders.base.lost_orders import OrderRecord
from orders.stores.quotes import AppliedDiscount, Quote, QuotedLine, ShippingRate, TaxLine
from orders.stores.records import StoredOrder
from orders.stores.woocommerce.addresses import recipient_of
from orders.stores.woocommerce.catalogue.skus import id_sku
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.order_sync import copies
from orders.stores.woocommerce.order_sync.customer_notes import buyers_note
from orders.stores.woocommerce.order_sync.lines import FEES, ITEMS, SHIPPING, TAX_FEE, is_credit
from orders.stores.woocommerce.pricing.carts import is_pickup
from orders.stores.woocommerce.values import decimal, minor, plain_name

Record = dict[str, Any]
FIELDS = copies.DETAIL | {"_fields": f"{copies.DETAIL['_fields']},tax_lines"}


def read(client: Client, stored: StoredOrder) -> tuple[OrderRecord, Quote]:
    record = client.get(f"orders/{stored.id}", FIELDS).body
    billing = recipient_of(record["billing"]) | {"email": plain_name(record["billing"]["email"])}
    note = buyers_note(record["customer_note"])
    contact = OrderRecord(buyer=billing, shipping=recipient_of(record["shipping"]), note=note)
    is_anonymised = copies.meta_value(record, "_anonymized")
    return OrderRecord() if is_anonymised else contact, _quote(record, stored.currency)


def _quote(record: Record, currency: str) -> Quote:
    """See `quoting` for the `reference`. A fee that stands for a merchant's own tax is tax."""
    items = [line for line in record[ITEMS] if not is_credit(line)]
    others = [*record[FEES], *filter(is_credit, record[ITEMS])]
    fees = [_charge(fee, "name", currency) for fee in others if fee["name"] != TAX_FEE]
    packages = [_charge(rate, "method_title", currency) for rate in record[SHIPPING]]
    tax = minor(record["total_tax"], currency)
    tax += sum(minor(fee["total"], currency) for fee in others if fee["name"] == TAX_FEE)
    nets = [minor(line["total"], currency) for line in items]
    rounding = minor(record["total"], currency) - tax - sum(nets)
    rounding -= sum(charge["amount"] for charge in (*fees, *packages))
    largest = nets.index(max(nets)) if nets else None
    has_parcel = bool(packages or record["shipping"].get("address_1"))
    lines = tuple(
        _line(line, currency, rounding=rounding if index == largest else 0, has_parcel=has_parcel)
        for index, line in enumerate(items)
    )
    shipping = sum(package["amount"] for package in packages)
    rates = [_rate(rate, shipping) for rate in record[SHIPPING][:1]]
    return Quote(
        currency=currency,
        lines=lines,
        shipping_amount=shipping + sum(max(fee["amount"], 0) for fee in fees),
        tax_amount=tax,
        discount_amount=sum(line.discount for line in lines)
        - sum(min(fee["amount"], 0) for fee in fees),
        shipping_option=rates[0].id if rates else "",
        shipping_options=tuple(rates),
        discounts=tuple(
            AppliedDiscount(code=plain_name(line["code"]), amount=minor(line["discount"], currency))
            for line in record["coupon_lines"]
        ),
        tax_lines=tuple(_tax_line(line, record, currency) for line in record["tax_lines"]),
        reference={
            "products": [
                {key: line[key] for key in ("product_id", "variation_id")} for line in items
            ],
            "shipping": [
                package | {key: str(rate[key]) for key in ("method_id", "instance_id")}
                for package, rate in zip(packages, record[SHIPPING], strict=True)
            ],
            "fees": fees,
            "rounding": {} if largest is None else {lines[largest].sku: rounding},
            "state": plain_name(record["shipping"].get("state")),
        },
    )


def _charge(line: Record, name_field: str, currency: str) -> Record:
    amount, tax = minor(line["total"], currency), minor(line["total_tax"], currency)
    return {"name": plain_name(line[name_field]), "amount": amount, "tax": tax}


def _line(line: Record, currency: str, *, rounding: int, has_parcel: bool) -> QuotedLine:
    total, quantity = minor(line["total"], currency) + rounding, max(int(line["quantity"]), 1)
    subtotal = max(minor(line["subtotal"], currency) + rounding, total)
    sku = plain_name(line.get("sku") or copies.meta_value(line, "SKU"), max_length=100)
    return QuotedLine(
        sku=sku or id_sku(line["variation_id"] or line["product_id"]),
        name=plain_name(line["name"]),
        options=copies.shown_options(line),
        quantity=quantity,
        unit_amount=round(subtotal / quantity),
        subtotal=subtotal,
        discount=subtotal - total,
        tax=minor(line["total_tax"], currency),
        requires_shipping=has_parcel,
    )


def _rate(line: Record, amount: int) -> ShippingRate:
    rate_id, name = f"{line['method_id']}:{line['instance_id']}", plain_name(line["method_title"])
    return ShippingRate(id=rate_id, name=name, amount=amount, is_pickup=is_pickup(line))


def _tax_line(rate: Record, record: Record, currency: str) -> TaxLine:
    taxed = [
        line
        for kind in (ITEMS, SHIPPING, FEES)
        for line in record[kind]
        if any(tax["id"] == rate["rate_id"] and decimal(tax["total"] or 0) for tax in line["taxes"])
    ]
    amount = decimal(rate["tax_total"]) + decimal(rate["shipping_tax_total"])
    percent = rate.get("rate_percent")
    return TaxLine(
        name=plain_name(rate["label"], max_length=100) or "Tax",
        amount=minor(f"{amount:f}", currency),
        rate="" if percent is None else f"{decimal(percent).normalize():f}",
        base=sum(minor(line["total"], currency) for line in taxed),
    )
