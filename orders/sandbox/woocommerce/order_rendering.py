"""Orders and refunds as `wc/v3` returns them. `places` is the request's `dp`."""

from __future__ import annotations

from decimal import Decimal

from . import lifecycle, products
from .order_totals import product_of
from .shop import Record, Shop, rounded, total_of

VERSION = "11.0.1"
SYMBOLS = {"USD": "$", "CAD": "$", "AUD": "$", "EUR": "€", "GBP": "£", "JPY": "¥"}
COPIED = (
    "id",
    "status",
    "currency",
    "prices_include_tax",
    "order_key",
    "billing",
    "shipping",
    "payment_method",
    "payment_method_title",
    "transaction_id",
    "created_via",
    "customer_note",
    "meta_data",
)


def _text(amount: Decimal | str, places: int) -> str:
    return f"{rounded(Decimal(amount), places):f}"


def render_order(shop: Shop, order: Record, places: int) -> Record:
    link = shop.link(f"orders/{order['id']}")
    pay_query = f"pay_for_order=true&key={order['order_key']}"
    return {
        **{name: order[name] for name in COPIED},
        "parent_id": 0,
        "number": f"{shop.options['order_number_prefix']}{order['id']}",
        "version": VERSION,
        **shop.dates(
            **{name: order[name] for name in ("created", "modified", "completed", "paid")}
        ),
        **{name: _text(amount, places) for name, amount in order["totals"].items()},
        "customer_id": order.get("customer_id", 0),
        "customer_ip_address": "",
        "customer_user_agent": "",
        "cart_hash": "",
        **_lines(shop, order, places),
        "coupon_lines": order["coupon_lines"],
        "refunds": [
            {
                "id": item["id"],
                "reason": item["reason"],
                "total": f"-{_text(item['amount'], places)}",
                "total_tax": _text(_refunded_tax(item), places),
            }
            for item in lifecycle.refunds_of(shop, order)
        ],
        "payment_url": f"{shop.url}/checkout/order-pay/{order['id']}/?{pay_query}",
        "is_editable": order["status"] in ("pending", "on-hold", "auto-draft"),
        "needs_payment": lifecycle.needs_payment(order),
        "needs_processing": lifecycle.needs_processing(shop, order),
        "currency_symbol": SYMBOLS.get(order["currency"], order["currency"]),
        "_links": {
            "self": [_self_link(link, "GET", "POST", "PUT", "PATCH", "DELETE")],
            "collection": [{"href": shop.link("orders")}],
            "email_templates": [{"embeddable": True, "href": f"{link}/actions/email_templates"}],
        },
    }


def _lines(shop: Shop, owner: Record, places: int) -> Record:
    """A refund in the journal of an earlier release has no lines."""
    return {
        "line_items": [_item(shop, item, places) for item in owner.get("line_items", ())],
        "tax_lines": [_tax_line(shop, line, places) for line in owner.get("tax_lines", ())],
        # WooCommerce shows this status even for a method that it does not tax.
        "shipping_lines": [
            _line(shop, line, places) | {"tax_status": "taxable"}
            for line in owner.get("shipping_lines", ())
        ],
        "fee_lines": [_line(shop, line, places) for line in owner.get("fee_lines", ())],
    }


def _refunded_tax(refund: Record) -> Decimal:
    lines = refund.get("tax_lines", ())
    return total_of(line[key] for line in lines for key in ("tax_total", "shipping_tax_total"))


def _self_link(href: str, *methods: str) -> Record:
    return {"href": href, "targetHints": {"allow": methods}}


def _line(shop: Shop, line: Record, places: int) -> Record:
    before = line.get("subtotal_taxes")
    return {
        **{name: value for name, value in line.items() if name != "subtotal_taxes"},
        "total": _text(line["total"], places),
        "total_tax": _text(shop.line_tax(line["taxes"].values()), places),
        "taxes": [
            {
                "id": int(rate_id),
                "total": _text(tax, places),
                "subtotal": _text(before[rate_id], places) if before else "",
            }
            for rate_id, tax in line["taxes"].items()
        ],
        "meta_data": [
            entry | {"display_key": entry["key"], "display_value": entry["value"]}
            for entry in line["meta_data"]
        ],
    }


def _item(shop: Shop, item: Record, places: int) -> Record:
    product = product_of(shop, item)
    unit_price = Decimal(item["total"]) / item["quantity"] if item["quantity"] else Decimal(0)
    return {
        **_line(shop, item, places),
        "subtotal": _text(item["subtotal"], places),
        "subtotal_tax": _text(shop.line_tax(item["subtotal_taxes"].values()), places),
        "sku": product and product["sku"],
        "global_unique_id": product and "",
        "price": int(unit_price) if unit_price == int(unit_price) else float(unit_price),
        "image": {"id": "" if product else 0, "src": product["image"] if product else ""},
        "parent_name": (
            products.parent_of(shop, product)["name"] if product and product["parent_id"] else None
        ),
    }


def _tax_line(shop: Shop, line: Record, places: int) -> Record:
    rate = shop.account["tax_rates"][line["rate_id"]]
    code = (rate["country"], rate["state"], rate["name"].upper(), str(rate["priority"]))
    return {
        "id": line["id"],
        "rate_code": "-".join(filter(None, code)),
        "rate_id": rate["id"],
        "label": rate["name"],
        "compound": rate["compound"],
        "tax_total": _text(line["tax_total"], places),
        "shipping_tax_total": _text(line["shipping_tax_total"], places),
        "rate_percent": float(rate["rate"]),
        "meta_data": [],
    }


def render_refund(shop: Shop, refund: Record, places: int) -> Record:
    order_link = shop.link(f"orders/{refund['parent_id']}")
    return {
        "id": refund["id"],
        **shop.dates(created=refund["created"]),
        "amount": _text(refund["amount"], places),
        "reason": refund["reason"],
        "refunded_by": 1,
        "refunded_payment": refund["refunded_payment"],
        "meta_data": refund["meta_data"],
        **_lines(shop, refund, places),
        "_links": {
            "self": [_self_link(f"{order_link}/refunds/{refund['id']}", "GET", "DELETE")],
            "collection": [{"href": f"{order_link}/refunds"}],
            "up": [{"href": order_link}],
        },
    }
