"""The `messages` of a session. ACP allows only the codes that it lists."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Any

from orders.api.acp.paths import json_path
from orders.api.protocols.buyer_advice import decline_message
from orders.api.protocols.sessions import LATE_PAYMENT, Session
from orders.api.protocols.shops import Shop
from orders.checkouts.chargeable_totals import NOT_CHARGEABLE
from orders.checkouts.contact_details import is_detail_warning
from orders.checkouts.delivery import named_field, rename_fields
from orders.stores import quotes

ERROR_CODES = {
    "address_required": "missing",
    "address_undeliverable": "region_restricted",
    "email_required": "missing",
    "name_required": "missing",
    "phone_required": "missing",
    "out_of_stock": "out_of_stock",
}
# A store gives its reason for rejecting a discount code only as text.
DISCOUNT_REASONS = {
    "discount_code_expired": re.compile("has expired"),
    "discount_code_minimum_not_met": re.compile("subtotal of at least|minimum spend"),
    "discount_code_usage_limit_reached": re.compile("usage limit"),
}
AWAITS_BUYER = (
    "The buyer must authenticate the payment. For a Stripe shared payment token, Stripe sends the"
    " challenge to the platform that issued the token. For other tokens, send the buyer to"
    " continue_url. Then retry the completion with the same Idempotency-Key and body."
)
PRICE_CHANGED = (
    "The checkout or its prices have changed, so nothing was charged. If the buyer accepts the new"
    " total, complete the session with a new Idempotency-Key."
)
UNUSED = "This field is not supported. It has no effect and does not reach the merchant."


def render_messages(
    session: Session,
    *,
    errors: Iterable[quotes.Message],
    unused: Iterable[str],
    shop: Shop | None = None,
) -> list[dict[str, Any]]:
    """`errors` are the store's, and `unused` the paths of request fields without an effect."""
    messages = [_store_error(error) for error in errors]
    if session.payment_error:
        fields = {"param": "$.payment_data", "resolution": "recoverable"}
        content = decline_message(session, shop)
        messages.append(_message("error", content, code="payment_declined", **fields))
    if session.awaits_buyer:
        fields = {"param": "$.continue_url", "resolution": "requires_buyer_input"}
        messages.append(_message("error", AWAITS_BUYER, code="intervention_required", **fields))
    if session.has_late_payment:
        fields = {"code": "intervention_required", "resolution": "requires_buyer_review"}
        messages.append(_message("error", LATE_PAYMENT, **fields))
    if session.price_changed:
        fields = {"param": "$.totals", "resolution": "requires_buyer_review"}
        messages.append(_message("warning", PRICE_CHANGED, code="price_change", **fields))
    for index, code in rejected_codes(session.discount_codes, session.messages):
        path = f"$.discounts.codes[{index}]"
        messages.append(_message("warning", code["message"], code=code["reason"], param=path))
    for message in session.messages:
        if message.code in ("item_backordered", "repeated_purchase"):
            messages.append(_message("info", message.message, param="$.line_items"))
        elif (message.type, message.code) == ("warning", NOT_CHARGEABLE):
            messages.append(_message("info", message.message, param="$.totals"))
        elif is_detail_warning(message):
            detail = _store_error(message)
            messages.append(_message("info", detail["content"], param=detail["param"]))
    return messages + [_message("info", UNUSED, param=path) for path in unused]


def _store_error(error: quotes.Message) -> dict[str, Any]:
    name = named_field(error.message) if error.field == "shipping_address" else ""
    code = ERROR_CODES.get(error.code, "invalid")
    text = error.message.replace("shipping_options", "fulfillment_options")
    return _message(
        "error",
        rename_fields(text, {"line1": "line_one", "line2": "line_two"}),
        code="invalid" if name and code != "missing" else code,
        param=json_path(f"{error.field}.{name}" if name else error.field, {}),
        resolution="recoverable",
    )


def rejected_codes(
    codes: list[str], messages: Iterable[quotes.Message]
) -> Iterator[tuple[int, dict[str, str]]]:
    """Yield the index and the `discounts.rejected` entry of each code that the store rejected."""
    for message in messages:
        for index, code in enumerate(codes):
            prefix = quotes.discount_code_invalid(code, "").message
            if message.message.startswith(prefix):
                text = message.message.removeprefix(prefix).lower()
                reasons = (name for name, regex in DISCOUNT_REASONS.items() if regex.search(text))
                reason = next(reasons, "discount_code_invalid")
                yield index, {"code": code, "reason": reason, "message": message.message}


def _message(kind: str, content: str, **fields: str) -> dict[str, Any]:
    present = {name: value for name, value in fields.items() if value}
    return {"type": kind, **present, "content_type": "plain", "content": content}
