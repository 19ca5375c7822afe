"""The read-only routes of `wc/v3` that describe a shop: settings, taxes and coupons."""

from __future__ import annotations

from decimal import Decimal

from .lifecycle import STATUSES
from .order_rendering import SYMBOLS
from .shop import Record, Shop
from .wire import ApiError, Params, Reply, list_posts, paginate

# The option behind each setting, by group.
GROUPS = {
    "general": {
        "woocommerce_default_country": "base_location",
        "woocommerce_calc_taxes": "calc_taxes",
        "woocommerce_currency": "currency",
        "woocommerce_price_num_decimals": "decimals",
    },
    "tax": {
        "woocommerce_prices_include_tax": "prices_include_tax",
        "woocommerce_tax_based_on": "tax_based_on",
        "woocommerce_tax_round_at_subtotal": "round_at_subtotal",
    },
}


def list_settings(shop: Shop, params: Params, group: str) -> Reply:
    """Every value is a string. The group `tax` exists only while taxes are on."""
    if group not in GROUPS or (group == "tax" and not shop.options["calc_taxes"]):
        raise ApiError(404, "rest_setting_setting_group_invalid", "Invalid setting group.")
    settings = []
    for name, option in GROUPS[group].items():
        value = shop.options[option]
        text = ("yes" if value else "no") if isinstance(value, bool) else str(value)
        settings.append({"id": name, "value": text})
    return Reply(settings)


def show_setting(shop: Shop, params: Params, group: str, name: str) -> Reply:
    for setting in list_settings(shop, params, group).body:
        if setting["id"] == name:
            return Reply(setting | {"group_id": group})
    raise ApiError(404, "rest_setting_setting_invalid", "Invalid setting.")


def show_currency(shop: Shop, params: Params) -> Reply:
    code = shop.options["currency"]
    return Reply({"code": code, "name": code, "symbol": SYMBOLS.get(code, code)})


def list_statuses(shop: Shop, params: Params) -> Reply:
    slugs = [status for status in STATUSES if status != "auto-draft"]
    return Reply([{"slug": slug, "name": slug.replace("-", " ").capitalize()} for slug in slugs])


def list_coupons(shop: Shop, params: Params) -> Reply:
    def render(coupon: Record) -> Record:
        copied = ("id", "code", "amount", "discount_type", "individual_use", "free_shipping")
        return {
            **{name: coupon[name] for name in (*copied, "minimum_amount", "product_ids")},
            **{name: coupon[name] or None for name in ("usage_limit", "usage_limit_per_user")},
            "usage_count": len(coupon["used_by"]),
            "used_by": [email for email in coupon["used_by"] if email],
        }

    code = params.text("code").lower()
    found = [coupon for coupon in shop.all("coupons") if code in ("", coupon["code"])]
    return list_posts(shop, params, found, render)


def list_tax_rates(shop: Shop, params: Params) -> Reply:
    def render(rate: Record) -> Record:
        return rate | {"rate": f"{Decimal(rate['rate']):.4f}", "class": rate["class"] or "standard"}

    return paginate(params, shop.all("tax_rates"), render)
