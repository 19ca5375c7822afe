"""How often a coupon can still be used. A guest's cart does not check the limit per customer."""

from __future__ import annotations

from dataclasses import dataclass

from orders.stores.quotes import Cart
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.values import plain_name

FIELDS = "id,code,usage_limit,usage_count,usage_limit_per_user,used_by"


@dataclass(frozen=True, slots=True, kw_only=True)
class Limits:
    """The fields of `AppliedDiscount`. The default is for a code that only a plugin knows."""

    id: str = ""
    uses_left: int | None = None
    buyer_uses_left: int | None = None


def code_key(code: object) -> str:
    """The store ignores a code's case."""
    return plain_name(code).casefold()


def read_limits(client: Client, cart: Cart) -> dict[str, Limits]:
    """Return the limits of the cart's coupons by `code_key`."""
    limits = {}
    for code in cart.discount_codes:
        # The store's filter also ignores accents, and so does its cart.
        for coupon in client.get_list("coupons", {"code": code, "_fields": FIELDS}):
            users = [str(user).casefold() for user in coupon["used_by"]]
            limits[code_key(coupon["code"])] = Limits(
                id=str(int(coupon["id"])),
                uses_left=_left(coupon["usage_limit"], int(coupon["usage_count"])),
                buyer_uses_left=_left(
                    coupon["usage_limit_per_user"], users.count(cart.email.casefold())
                ),
            )
    return limits


def why_unusable(limits: Limits, email: str) -> str:
    """Return why this buyer cannot use the coupon, or an empty string."""
    if limits.buyer_uses_left is None:
        return ""
    if not email:
        return "It needs the buyer's email."
    return "" if limits.buyer_uses_left else "The buyer has used it up."


def _left(limit: int | None, uses: int) -> int | None:
    return max(int(limit) - uses, 0) if limit else None
