"""Shorten a result to what a model needs. Prices appear once, as the buyer pays them."""

from __future__ import annotations

from typing import Any

from orders.accounting.line_items import line_name

# Fields to leave out, by the `object` or the name of their parent; "" is for any parent.
HIDDEN = {
    "": """object merchant_id checkout_session_id updated_at amount_subtotal shipping_amount
        tax_amount discount_amount shipping_option_amount fees""",
    "checkout_session": "id created_at version locale discounts",
    "order": "idempotency_key generation amount_refundable shipping",
    "data": "shipping",
    "operation": """id amount currency handler_key reference order_id idempotency_key retry_count
        created_at submitted_at settled_at next_action""",
    "payment": "reference",
    "shipping_option": "id",
    "shipping_options": "amount",
    "line_items": "unit_amount amount_tax options",
    "listed_product": "taxable tax_class group group_title",
}
# A field with this value is left out. So is a zero among an order's sums and counts.
USUAL = {"capture": "automatic", "livemode": True, "requires_shipping": True}
USUAL |= dict.fromkeys(["near", "pickup"], False)
COUNTERS = ("amount_ref", "amount_disputed", "quantity_")
# Their keys are not Sarvex's, or their empty values have a meaning.
VERBATIM = {"metadata", "options", "texts", "error", "mandate", "prices"}
KEPT_EMPTY = {"data", "next_cursor", "store_line_items"}


def compact(result: dict[str, Any]) -> dict[str, Any]:
    products = result.get("data", []) if "near" in result else []
    return _compact(result, "") | ({"data": _grouped(products)} if products else {})


def _compact(value: Any, name: str) -> Any:
    if isinstance(value, list):
        return [_compact(item, name) for item in value]
    if not isinstance(value, dict) or name in VERBATIM or value.get("object") in VERBATIM:
        return value
    kind = value.get("object", name)
    hidden = f"{HIDDEN['']} {HIDDEN.get(kind, '')}".split()
    if kind == "checkout_session" and "prices" in value:
        hidden.append("line_items")
    if kind == "checkout_session" and "order_url" in value:
        hidden += ["operation", "buyer_url", "expires_at", "shipping_option", "shipping_options"]
    if kind == "line_items" and "options" in value:
        value = value | {"name": line_name(value)}
    if kind == "shipping_options":
        value = value | {
            "price_before_tax": value["amount"] if value.get("price") is None else None
        }
    return {
        key: _compact(field, key)
        for key, field in value.items()
        if key in KEPT_EMPTY or not (key in hidden or _is_usual(key, field))
    }


def _is_usual(name: str, value: Any) -> bool:
    return value in (None, "", [], {}, USUAL.get(name, 0 if name.startswith(COUNTERS) else None))


def _grouped(products: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """List a product's variants under it, each with only the fields in which they differ."""
    groups: dict[object, list[dict[str, Any]]] = {}
    for position, product in enumerate(products):
        groups.setdefault(product["group"] or position, []).append(product)
    return [_product(variants) for variants in groups.values()]


def _product(listed: list[dict[str, Any]]) -> dict[str, Any]:
    first, *others = variants = _compact(listed, "")
    if not others:
        return dict(first)
    shared = {key: first[key] for key in first if all(v.get(key) == first[key] for v in others)}
    shared.pop("stock", None)
    shared |= {"image_url": first["image_url"]} if "image_url" in first else {}
    has_own_options = len({str(sorted(v["options"].items())) for v in listed}) == len(listed)
    hidden = {*shared, "image_url", "name" if has_own_options else ""}
    own = [{key: v[key] for key in v if key not in hidden} for v in variants]
    return {"name": listed[0]["group_title"]} | shared | {"variants": own}
