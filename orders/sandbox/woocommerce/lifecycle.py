"""Order status changes, payments and refunds, with their stock changes and emails."""

from __future__ import annotations

from decimal import Decimal

from . import coupons, products
from .order_lines import set_meta
from .order_totals import product_of
from .refund_lines import REDUCED, lines_for, restock
from .shop import Record, Shop, total_of
from .wire import ApiError

STATUSES = (
    "auto-draft",
    "pending",
    "processing",
    "on-hold",
    "completed",
    "cancelled",
    "refunded",
    "failed",
    "checkout-draft",
)
REDUCES_STOCK = ("processing", "on-hold", "completed")
RETURNS_STOCK = ("pending", "cancelled", "failed")
RETURNS_COUPONS = ("cancelled", "failed", "trash")
UNPAID = ("pending", "failed", "on-hold", "cancelled")
OFFLINE_GATEWAYS = ("bacs", "cheque", "cod")


def needs_payment(order: Record) -> bool:
    return order["status"] in ("pending", "failed") and Decimal(order["totals"]["total"]) > 0


def needs_processing(shop: Shop, order: Record) -> bool:
    """Downloads and unknown products need no packing, so paying for them completes the order."""
    ordered = (product_of(shop, item) for item in order["line_items"])
    return any(item and not (item["virtual"] and item["downloadable"]) for item in ordered)


def mark_paid(shop: Shop, order: Record) -> None:
    if order["status"] in UNPAID:
        set_status(shop, order, "processing" if needs_processing(shop, order) else "completed")


def set_status(shop: Shop, order: Record, status: str) -> None:
    """Any status can follow any other."""
    previous, order["status"], order["modified"] = order["status"], status, shop.now
    if status == previous:
        return
    if status == "completed" or (status == "processing" and needs_processing(shop, order)):
        order["paid"] = order["paid"] or shop.now
    if status == "completed":
        order["completed"] = shop.now
    if status in ("processing", "completed") and shop.options["fulfillments"]:
        set_meta(shop, order, "_auto_fulfill_processed", "1")
    if status == "completed" or (status in REDUCES_STOCK and previous in UNPAID):
        _send_email(shop, order, status)
    if status in (
        RETURNS_STOCK if order.get("stock_reduced", previous in REDUCES_STOCK) else REDUCES_STOCK
    ):
        order["stock_reduced"] = status in REDUCES_STOCK
        _move_stock(shop, order, take=status in REDUCES_STOCK)
    was_counted = order.get("coupons_counted", previous not in RETURNS_COUPONS)
    is_counted = was_counted if status == "refunded" else status not in RETURNS_COUPONS
    order["coupons_counted"] = is_counted
    for line in order["coupon_lines"]:
        coupons.count_use(shop, line["code"], order, is_counted - was_counted)
    if status == "refunded" and (remaining := refundable(shop, order)):
        refund(shop, order, remaining, "Order fully refunded.")


def _move_stock(shop: Shop, order: Record, *, take: bool) -> None:
    for item in order["line_items"]:
        reduction = next((entry for entry in item["meta_data"] if entry["key"] == REDUCED), None)
        product = product_of(shop, item)
        if (
            take
            and not (reduction and int(reduction["value"]))
            and products.change_stock(shop, product, -item["quantity"])
        ):
            set_meta(shop, item, REDUCED, str(item["quantity"]), "item_meta")
        elif reduction and not take:
            products.change_stock(shop, product, int(reduction["value"]))
            item["meta_data"].remove(reduction)


def _send_email(shop: Shop, order: Record, subject: str) -> None:
    if subject == "completed" and not shop.options["completed_email"]:
        return
    if recipient := order["billing"]["email"]:
        shop.add("emails", {"order_id": order["id"], "to": recipient, "type": subject}, "email")


def refunds_of(shop: Shop, order: Record) -> list[Record]:
    """Return the order's refunds, newest first."""
    refunds = shop.account["refunds"].records
    return [refunds[str(refund_id)] for refund_id in reversed(order["refund_ids"])]


def refundable(shop: Shop, order: Record) -> Decimal:
    refunded = total_of(refund["amount"] for refund in refunds_of(shop, order))
    return shop.round(Decimal(order["totals"]["total"]) - refunded)


def refund(
    shop: Shop,
    order: Record,
    amount: Decimal,
    reason: str,
    *,
    through_gateway: bool = False,
    lines: list[Record] | None = None,
    restocks: bool = False,
) -> Record:
    """Record a refund, whether or not the order was paid."""
    remaining = refundable(shop, order) - amount
    if remaining < 0:
        raise _cannot_refund("Invalid refund amount.")
    if through_gateway and order["payment_method"] not in shop.options["gateways"]:
        shop.next_id("post")  # the refund is saved first, and then deleted
        offline = order["payment_method"] in OFFLINE_GATEWAYS
        problem = "does not support automatic refunds" if offline else "does not exist"
        raise _cannot_refund(f"The payment gateway for this order {problem}.")
    fields = {
        "parent_id": order["id"],
        "created": shop.now,
        "modified": shop.now,
        "amount": str(amount),
        "reason": reason,
        "refunded_payment": through_gateway,
        "meta_data": [],
        **lines_for(shop, order, lines or []),
    }
    record = shop.add("refunds", fields)
    if restocks:
        restock(shop, order, lines or [])
    order["refund_ids"].append(record["id"])
    order["modified"] = shop.now
    # An order with a free item keeps its status until every unit is refunded. PHP compares the
    # stored text, so "0.00" is not free.
    has_free_item = any(item["total"] == "0" for item in order["line_items"])
    is_full = not remaining and not (has_free_item and _units_left(shop, order) > 0)
    set_meta(shop, record, "_refund_type", "full" if is_full else "partial")
    _send_email(shop, order, "refunded" if is_full else "partially_refunded")
    if is_full:
        set_status(shop, order, "refunded")
    return record


def _units_left(shop: Shop, order: Record) -> int:
    owners = (order, *refunds_of(shop, order))
    return sum(item["quantity"] for owner in owners for item in owner.get("line_items", ()))


def _cannot_refund(message: str) -> ApiError:
    error = ApiError(500, "woocommerce_rest_cannot_create_order_refund", message)
    error.data = 500
    return error
