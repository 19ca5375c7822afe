"""`wc/v3/orders`."""

from __future__ import annotations

import copy
import re
import secrets

from . import addresses, lifecycle, order_lines, order_totals
from .coupons import InvalidCoupon
from .order_rendering import render_order
from .refund_lines import adjust_stock
from .shop import Record, Shop
from .wire import ApiError, Params, Reply, invalid_param, list_posts

TEXTS = ("currency", "payment_method", "payment_method_title", "transaction_id", "customer_note")
LINES = ("line_items", "shipping_lines", "fee_lines", "coupon_lines")
HIDDEN = ("trash", "checkout-draft", "auto-draft")  # `status=any` omits these
FLAGS = {
    "_order_stock_reduced": "stock_reduced",
    "_download_permissions_granted": "downloads_granted",
}
INVALID_ID = "woocommerce_rest_shop_order_invalid_id"


def _render(shop: Shop, params: Params, order: Record) -> Record:
    return render_order(shop, order, abs(params.integer("dp", shop.decimals)))


def _order(shop: Shop, order_id: int) -> Record:
    order = shop.get("orders", order_id)
    if order is None:
        raise ApiError(404, INVALID_ID, "Invalid ID.")
    return order


def list_orders(shop: Shop, params: Params) -> Reply:
    known = (*lifecycle.STATUSES, *shop.options["custom_statuses"])
    statuses = params.strings("status", ("any", "trash", *known)) or ["any"]
    if "any" in statuses:
        statuses = [status for status in known if status not in HIDDEN]
    sources, search = params.strings("created_via"), params.text("search").lower()
    orders = [
        order
        for order in shop.all("orders")
        if order["status"] in statuses
        and (not sources or order["created_via"] in sources)
        and (not search or _matches(order, search))
    ]
    return list_posts(shop, params, orders, lambda order: _render(shop, params, order))


def _matches(order: Record, search: str) -> bool:
    """A search never looks at meta data."""
    texts = [" ".join(order[name].values()) for name in ("billing", "shipping")]
    texts += [order["transaction_id"], *(str(item["name"]) for item in order["line_items"])]
    return search == str(order["id"]) or any(search in text.lower() for text in texts)


def show_order(shop: Shop, params: Params, order_id: int) -> Reply:
    return Reply(_render(shop, params, _order(shop, order_id)))


def create_order(shop: Shop, params: Params) -> Reply:
    _validate(params)
    draft: Record = {
        **dict.fromkeys(TEXTS, ""),
        **{name: [] for name in (*LINES, "tax_lines", "meta_data", "refund_ids")},
        "status": "pending",
        "currency": shop.options["currency"],
        "prices_include_tax": shop.prices_include_tax,
        "created_via": params.text("created_via") or "rest-api",
        "order_key": f"wc_order_{secrets.token_hex(7)[:13]}",
        "billing": addresses.blank("billing"),
        "shipping": addresses.blank("shipping"),
        "created": shop.now,
        "modified": shop.now,
        "paid": None,
        "completed": None,
    }
    _write_fields(shop, draft, params)
    order = shop.add("orders", draft)
    order_totals.calculate(shop, order)
    try:
        _write_coupons(shop, order, params)
    except ApiError as error:
        order["status"] = "checkout-draft"
        error.data["new_draft_order_id"] = order["id"]
        raise
    lifecycle.set_status(shop, order, params.text("status", "pending"))
    if params.boolean("set_paid"):
        lifecycle.mark_paid(shop, order)
    return Reply(
        _render(shop, params, order), 201, {"Location": shop.link(f"orders/{order['id']}")}
    )


def update_order(shop: Shop, params: Params, order_id: int) -> Reply:
    _validate(params)
    order = shop.get("orders", order_id)
    if order is None:
        raise ApiError(400, INVALID_ID, "ID is invalid.")
    edited = copy.deepcopy(order)
    _write_fields(shop, edited, params)
    if any(name in params for name in ("billing", "shipping", *LINES)):
        order_totals.calculate(shop, edited)
    if edited != order:
        order.update(edited, modified=shop.now)
    _write_coupons(shop, order, params)
    if params.text("status", order["status"]) != order["status"]:
        lifecycle.set_status(shop, order, params.text("status"))
    if params.boolean("set_paid") and lifecycle.needs_payment(order):
        lifecycle.mark_paid(shop, order)
    return Reply(_render(shop, params, order))


def delete_order(shop: Shop, params: Params, order_id: int) -> Reply:
    order = _order(shop, order_id)
    body = _render(shop, params, order)
    if params.boolean("force"):
        for refund_id in order["refund_ids"]:
            del shop.account["refunds"][str(refund_id)]
        del shop.account["orders"][str(order_id)]
    elif order["status"] == "trash":
        message = "The shop_order has already been deleted."
        raise ApiError(410, "woocommerce_rest_already_trashed", message)
    else:
        lifecycle.set_status(shop, order, "trash")
    return Reply(body)


def _validate(params: Params) -> None:
    params.choice("status", lifecycle.STATUSES)
    params.boolean("set_paid")
    for name in TEXTS:
        params.text(name)
    if not re.fullmatch("[A-Z]{3}", params.text("currency", "USD")):
        raise invalid_param("currency", "currency is not a known currency.", "rest_not_in_enum")
    for kind in ("billing", "shipping"):
        addresses.posted(params, kind, kind)
    email = params.record("billing").get("email")
    if email is not None and not addresses.EMAIL.fullmatch(email):
        raise invalid_param("billing", "Invalid email address.", "rest_invalid_email")
    order_lines.check_types(params)


def _write_fields(shop: Shop, order: Record, params: Params) -> None:
    if "customer_id" in params:
        customer_id = order["customer_id"] = params.integer("customer_id", 0)
        if customer_id and not shop.get("customers", customer_id):
            raise ApiError(400, "woocommerce_rest_invalid_customer_id", "Customer ID is invalid.")
    order.update({name: params.text(name) for name in TEXTS if name in params})
    for kind in ("billing", "shipping"):
        order[kind].update(addresses.posted(params, kind, kind))
    order_lines.write_meta(shop, order, params)
    # These keys are not meta data: they set a field, and nothing is recalculated.
    for entry in list(order["meta_data"]):
        key, value = entry["key"], entry["value"]
        if key in (f"_shipping_{name}" for name in order["shipping"]):
            order["shipping"][key.removeprefix("_shipping_")] = value
        elif key in FLAGS:
            order[FLAGS[key]] = value == "yes"
        elif key == "_date_paid" and str(value).isdecimal():
            order["paid"] = int(value)
        else:
            continue
        order["meta_data"].remove(entry)
    items = list(order["line_items"])
    order_lines.write_lines(shop, order, params)
    adjust_stock(shop, order, items, params.records("line_items"))


def _write_coupons(shop: Shop, order: Record, params: Params) -> None:
    if "coupon_lines" not in params:
        return
    codes = [Params(line).text("code") for line in params.records("coupon_lines")]
    try:
        order_totals.replace_coupons(shop, order, codes)
    except InvalidCoupon as error:
        raise ApiError(400, "woocommerce_rest_invalid_coupon", str(error)) from None
