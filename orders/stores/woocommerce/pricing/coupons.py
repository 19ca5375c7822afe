"""How often a coupon can still be used. A guest's cart does not check the limit per customer."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from orders.base.cart_texts import cart_text
from orders.base.discount_codes import fold_code, store_spelling
from orders.stores.quotes import CODE_NEEDS_EMAIL, Cart
from orders.stores.woocommerce.client import Client, as_list
from orders.stores.woocommerce.values import plain_name

FIELDS = "id,code,usage_limit,usage_count,usage_limit_per_user,used_by"
CUSTOMERS = {"role": "all", "per_page": 100, "_fields": "id,email,billing"}


@dataclass(frozen=True, slots=True, kw_only=True)
class Limits:
    """The fields of `AppliedDiscount`. The default is for a code that only a plugin knows."""

    id: str = ""
    uses_left: int | None = None
    buyer_uses_left: int | None = None


def code_key(code: object) -> str:
    """The store ignores a code's case."""
    return fold_code(plain_name(code))


def read_ahead(client: Client, cart: Cart) -> None:
    for code in cart.discount_codes:
        client.prefetch(_find, code)
    if cart.email and any(client.cache.get(_limit_hint(code)) for code in cart.discount_codes):
        client.prefetch(_aliases, cart.email)


def read_limits(client: Client, cart: Cart) -> dict[str, Limits]:
    """Return the limits of the cart's coupons by `code_key`."""
    limits = {}
    for code in cart.discount_codes:
        for coupon in _find(client, code):
            limit, users = coupon["usage_limit_per_user"], coupon["used_by"]
            client.cache.put({_limit_hint(coupon["code"]): bool(limit)})
            aliases = _aliases(client, cart.email) if limit and users and cart.email else set()
            limits[code_key(coupon["code"])] = Limits(
                id=str(int(coupon["id"])),
                uses_left=_left(coupon["usage_limit"], int(coupon["usage_count"])),
                buyer_uses_left=_left(
                    limit, sum(str(user).casefold() in aliases for user in users)
                ),
            )
    return limits


def unusable_codes(cart: Cart, limits: Mapping[str, Limits]) -> dict[str, str]:
    """Return the reason for each code that this buyer cannot use."""
    reasons: dict[str, str] = {}
    for code in cart.discount_codes:
        left = limits.get(code_key(code), Limits()).buyer_uses_left
        if left is not None and not cart.email:
            reasons[code] = CODE_NEEDS_EMAIL
        elif left == 0:
            reasons[code] = cart_text("code_used_by_buyer")
    return reasons


def _find(client: Client, code: str) -> list[dict[str, Any]]:
    """The store's filter also ignores accents, and so does its cart."""
    return client.get_list("coupons", {"code": store_spelling(code), "_fields": FIELDS})


def _aliases(client: Client, email: str) -> set[str]:
    """Return the values of `used_by` that the store's checkout counts against an email.

    They are the ids and emails of the accounts that have it as their own or their billing email.
    """
    client.prefetch(_billed_account_ids, email)
    # WordPress rejects some emails, and no account can have those.
    reply = client.get("customers", CUSTOMERS | {"email": email}, allow="rest_invalid_param")
    accounts = [] if reply.error else as_list(reply)
    if others := _billed_account_ids(client, email) - {str(entry["id"]) for entry in accounts}:
        query = CUSTOMERS | {"include": ",".join(sorted(others))}
        accounts = accounts + client.get_list("customers", query)
    aliases = {email.casefold()}
    for account in accounts:
        values = account["id"], account["email"], account["billing"]["email"]
        if email.casefold() in (names := {str(value).casefold() for value in values if value}):
            aliases |= names
    return aliases


def _billed_account_ids(client: Client, email: str) -> set[str]:
    """The API cannot filter accounts by their billing email, but it finds their orders."""
    orders = client.get_list("orders", {"search": email, "per_page": 20, "_fields": "customer_id"})
    return {str(order["customer_id"]) for order in orders if order["customer_id"]}


def _limit_hint(code: object) -> str:
    """Return the cache's name for whether a coupon had a limit per customer."""
    return f"coupon {code_key(code)}"


def _left(limit: int | None, uses: int) -> int | None:
    return max(int(limit) - uses, 0) if limit else None
