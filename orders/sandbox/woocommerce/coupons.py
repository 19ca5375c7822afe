"""Coupons: when one is valid, and how its discount is spread over the lines."""

from __future__ import annotations

from dataclasses import dataclass, field
from decimal import ROUND_HALF_DOWN, Decimal
from fnmatch import fnmatch
from html import escape

from .shop import ZERO, Record, Shop, rounded, total_of

TYPES = ("fixed_product", "percent", "fixed_cart")  # in the order in which a cart applies them


@dataclass(slots=True)
class Discountable:
    """A line's price before discounts, with tax if the shop's prices include it."""

    product: Record
    quantity: int
    price: Decimal
    discounts: dict[str, Decimal] = field(default_factory=dict)  # by coupon code
    choices: tuple[tuple[str, str], ...] = ()  # the values of attributes that are set to "Any"

    @property
    def discount(self) -> Decimal:
        return total_of(self.discounts.values())


class InvalidCoupon(Exception):
    """The message is HTML, as WooCommerce's is."""


def find(shop: Shop, code: str) -> Record | None:
    code = code.strip().lower()
    return next((coupon for coupon in shop.all("coupons") if coupon["code"] == code), None)


def validate(
    shop: Shop,
    code: str,
    lines: list[Discountable],
    email: str = "",
    *,
    in_cart: bool = False,
    customer_id: int = 0,
) -> Record:
    """Return the coupon with this code. Raises InvalidCoupon.

    A guest's cart does not check the limit per user.
    """
    coupon, name = find(shop, code), escape(f'"{code.strip().lower()}"')
    if coupon is None:
        raise InvalidCoupon(f"Coupon {name} cannot be applied because it does not exist.")
    own_uses = users(coupon).count(str(customer_id or email.lower()))
    if 0 < coupon["usage_limit"] <= len(coupon["used_by"]) or (
        email and not in_cart and 0 < coupon["usage_limit_per_user"] <= own_uses
    ):
        raise InvalidCoupon(f"Usage limit for coupon {name} has been reached.")
    if coupon["expired"]:
        raise InvalidCoupon(f"Coupon {name} has expired.")
    if total_of(line.price for line in lines) < Decimal(coupon["minimum_amount"]):
        minimum = f'<span class="woocommerce-Price-amount amount">{coupon["minimum_amount"]}</span>'
        raise InvalidCoupon(f"The minimum spend for coupon {name} is {minimum}.")
    allowed = coupon.get("email_restrictions")
    if allowed and not any(fnmatch(email.lower(), pattern.lower()) for pattern in allowed):
        raise InvalidCoupon(f"Please enter a valid email to use coupon code {name}.")
    is_limited = coupon["product_ids"] or coupon.get("exclude_sale_items")
    if is_limited and not any(_covers(coupon, line) for line in lines):
        raise InvalidCoupon(f"Sorry, coupon {name} is not applicable to selected products.")
    return coupon


def count_use(shop: Shop, code: str, order: Record, change: int) -> None:
    if coupon := find(shop, code):
        uses = shop.account["coupons"][str(coupon["id"])]["used_by"]
        user = str(order.get("customer_id") or order["billing"]["email"].lower())
        if change > 0:
            uses.append(user)
        elif change < 0 and user in uses:
            uses.remove(user)


def remove_use(shop: Shop, code: str, order: Record) -> None:
    """A coupon that is taken off a guest's order still counts against the guest's own limit."""
    count_use(shop, code, order, -1)
    if not order.get("customer_id") and (coupon := find(shop, code)):
        stored = shop.account["coupons"][str(coupon["id"])]
        stored.setdefault("removed_by", []).append(order["billing"]["email"].lower())


def users(coupon: Record) -> list[str]:
    return [email for email in (*coupon["used_by"], *coupon.get("removed_by", ())) if email]


def _covers(coupon: Record, line: Discountable) -> bool:
    if coupon.get("exclude_sale_items") and line.product.get("sale_price"):
        return False
    ids = {line.product["id"], line.product["parent_id"]}
    return not coupon["product_ids"] or not ids.isdisjoint(coupon["product_ids"])


def apply(shop: Shop, coupon: Record, lines: list[Discountable]) -> None:
    """Add the coupon's discount to the lines, in whole minor units."""
    kind, amount = coupon["discount_type"], Decimal(coupon["amount"])
    lines = [line for line in lines if kind == "fixed_cart" or _covers(coupon, line)]
    lines.sort(key=lambda line: line.price / max(line.quantity, 1), reverse=True)
    cent = Decimal(1).scaleb(-shop.decimals)

    def remaining(line: Discountable) -> Decimal:
        return shop.round(line.price - line.discount)

    def deduct(line: Discountable, requested: Decimal) -> Decimal:
        deducted = min(requested, remaining(line))
        line.discounts[coupon["code"]] = line.discounts.get(coupon["code"], ZERO) + deducted
        return deducted

    remainder = ZERO
    if kind == "fixed_product":
        for line in lines:
            deduct(line, amount * line.quantity)
    elif kind == "percent":
        shares = [
            (line, shop.round(line.price) * amount / 100) for line in lines if remaining(line)
        ]
        remainder = rounded(total_of(share for _, share in shares), shop.decimals, ROUND_HALF_DOWN)
        remainder -= total_of(deduct(line, share // cent * cent) for line, share in shares)
    else:
        remainder = amount
        while units := sum(line.quantity for line in lines if remaining(line)):
            per_unit = remainder / units // cent * cent
            if not per_unit:
                break
            remainder -= total_of(deduct(line, per_unit * line.quantity) for line in lines)
    for line in lines:
        remainder -= deduct(line, min(remainder, cent * line.quantity))
