"""The read-only routes of `wc/v3` that describe a shop: settings, taxes and coupons."""

from __future__ import annotations

from decimal import Decimal

from . import coupons
from .addresses import STATES, state_name
from .lifecycle import STATUSES
from .order_rendering import SYMBOLS
from .shop import Record, Shop
from .taxes import classes_of
from .wire import ApiError, Params, Reply, list_posts, paginate

# The option behind each setting, by group.
GROUPS = {
    "account": {"woocommerce_enable_guest_checkout": "guest_checkout"},
    "general": {
        "woocommerce_default_country": "base_location",
        "woocommerce_store_city": "base_city",
        "woocommerce_store_postcode": "base_postcode",
        "woocommerce_allowed_countries": "allowed_countries",
        "woocommerce_all_except_countries": "all_except_countries",
        "woocommerce_specific_allowed_countries": "specific_allowed_countries",
        "woocommerce_ship_to_countries": "ship_to_countries",
        "woocommerce_specific_ship_to_countries": "specific_ship_to_countries",
        "woocommerce_calc_taxes": "calc_taxes",
        "woocommerce_currency": "currency",
        "woocommerce_price_num_decimals": "decimals",
    },
    "email_customer_completed_order": {"enabled": "completed_email"},
    "tax": {
        "woocommerce_prices_include_tax": "prices_include_tax",
        "woocommerce_tax_based_on": "tax_based_on",
        "woocommerce_tax_round_at_subtotal": "round_at_subtotal",
    },
}
# The countries whose checkout does without a field.
OPTIONAL_IN = {
    "city": "SG",
    "postcode": "AE AO BD BH BO BS BW BZ CL CO CW GH GT HK JM KN MZ NG NP SR ST UG VN WS ZW",
    "state": "AE AF AT AX BA BE BG BH BI BW BZ CH CW CY CZ DE DK EE ET FI FR GB GF GG GP GR HU IL "
    "IM IS KR KW LB LI LK LU LV MF MQ MT NL NO NZ PL PR PT RE RS RW SE SG SI SK VN YT",
}


def list_settings(shop: Shop, params: Params, group: str) -> Reply:
    """A value is a string or a list. The group `tax` exists only while taxes are on."""
    if group not in GROUPS or (group == "tax" and not shop.options["calc_taxes"]):
        raise ApiError(404, "rest_setting_setting_group_invalid", "Invalid setting group.")
    settings = []
    for name, option in GROUPS[group].items():
        value = shop.options[option]
        text = ("yes" if value else "no") if isinstance(value, bool) else str(value)
        settings.append({"id": name, "value": value if isinstance(value, list) else text})
    return Reply(settings)


def show_setting(shop: Shop, params: Params, group: str, name: str) -> Reply:
    for setting in list_settings(shop, params, group).body:
        if setting["id"] == name:
            return Reply(setting | {"group_id": group})
    raise ApiError(404, "rest_setting_setting_invalid", "Invalid setting.")


def show_options(shop: Shop, params: Params) -> Reply:
    """`wc-admin/options`. The settings routes do not have the site's visibility."""
    known = {"woocommerce_coming_soon": "yes" if shop.options["coming_soon"] else "no"}
    return Reply({name: known.get(name, False) for name in params.strings("options")})


def show_country(shop: Shop, params: Params, code: str) -> Reply:
    code = code.upper()
    states = [
        {"code": state, "name": state_name(code, state)} for state in STATES.get(code, "").split()
    ]
    return Reply({"code": code, "name": code, "states": states})


def list_locales(shop: Shop, params: Params) -> Reply:
    """The checkout's address fields, and each country's exceptions. A hidden field is left out."""
    always = ("first_name", "last_name", "country", "address_1", *OPTIONAL_IN)
    locales = {"default": {name: {"required": True} for name in always}}
    for name in ("address_2", "phone"):
        if (visibility := shop.options[f"checkout_{name}_field"]) != "hidden":
            locales["default"][name] = {"required": visibility == "required"}
    for name, countries in OPTIONAL_IN.items():
        for country in countries.split():
            locales.setdefault(country, {})[name] = {"required": False}
    return Reply(locales)


def list_terms(shop: Shop, params: Params, attribute_id: int) -> Reply:
    attribute = shop.get("attributes", attribute_id)
    if attribute is None:
        raise ApiError(404, "woocommerce_rest_taxonomy_invalid", "Taxonomy does not exist.")
    terms = [
        {"id": number, "name": name, "slug": slug}
        for number, (name, slug) in enumerate(attribute["terms"].items(), 1)
    ]
    return paginate(params, terms, dict)


def show_currency(shop: Shop, params: Params) -> Reply:
    code = shop.options["currency"]
    return Reply({"code": code, "name": code, "symbol": SYMBOLS.get(code, code)})


def list_statuses(shop: Shop, params: Params) -> Reply:
    slugs = [status for status in STATUSES if status != "auto-draft"]
    slugs += shop.options["custom_statuses"]
    return Reply([{"slug": slug, "name": slug.replace("-", " ").capitalize()} for slug in slugs])


def list_coupons(shop: Shop, params: Params) -> Reply:
    def render(coupon: Record) -> Record:
        copied = ("id", "code", "amount", "discount_type", "individual_use", "free_shipping")
        return {
            **{name: coupon[name] for name in (*copied, "minimum_amount", "product_ids")},
            **{name: coupon[name] or None for name in ("usage_limit", "usage_limit_per_user")},
            "usage_count": len(coupon["used_by"]),
            "used_by": coupons.users(coupon),
        }

    code = params.text("code").lower()
    found = [coupon for coupon in shop.all("coupons") if code in ("", coupon["code"])]
    return list_posts(shop, params, found, render)


def list_tax_classes(shop: Shop, params: Params) -> Reply:
    return Reply([{"slug": name or "standard"} for name in classes_of(shop)])


def list_tax_rates(shop: Shop, params: Params) -> Reply:
    def render(rate: Record) -> Record:
        return rate | {"rate": f"{Decimal(rate['rate']):.4f}", "class": rate["class"] or "standard"}

    return paginate(params, shop.all("tax_rates"), render)
