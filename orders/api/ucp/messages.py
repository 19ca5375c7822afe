"""UCP's business outcomes: the messages in a checkout, or in place of one."""

from __future__ import annotations

import re
from typing import Any

from orders.api.protocols.buyer_advice import decline_message
from orders.api.protocols.pay import MANDATE_REQUIRED, REPEAT_ADVICE
from orders.api.protocols.sessions import LATE_PAYMENT, Session, Status
from orders.api.protocols.shops import Shop
from orders.api.ucp.addresses import NATIVE_NAMES
from orders.api.ucp.fulfillment import METHOD, OPTION, Shipping, shipping_of
from orders.checkouts.delivery import named_field, rename_fields
from orders.errors import ServiceError
from orders.stores.quotes import Message

INSTRUMENTS = "$.payment.instruments"
REVIEW = "requires_buyer_review"
ADDRESS_FIRST = (
    "The store needs the buyer's address. Send it in a shipping method, then change the type to"
    " pickup."
)
CODES = {
    "address_required": "missing",
    "email_required": "missing",
    "name_required": "missing",
    "phone_required": "missing",
    "shipping_option_unavailable": "invalid",
    "invalid_request": "invalid",
    "checkout_not_ready": "invalid",
    "payment_method_unknown": "payment_failed",
    "payment_method_unusable": "payment_failed",
    "provider_rejected": "payment_failed",
}
# In place of messages that name fields or routes of the REST API.
CONTENTS = {
    "mandate_required": MANDATE_REQUIRED,
    "amount_changed": "The prices have changed. Nothing was charged. Update the checkout to get"
    " the new prices, then complete it with a new idempotency key.",
}
CART_WARNINGS: dict[str, tuple[str, str]] = {
    Status.COMPLETING: (
        "checkout_in_progress",
        "A payment for this cart has begun, and may have succeeded. Do not pay again.",
    ),
    Status.COMPLETED: (
        "checkout_already_completed",
        "This cart has been ordered. Do not pay again.",
    ),
}
ADDRESS_NAMES = {native: ucp for ucp, native in NATIVE_NAMES.items()}
PATHS = {
    "buyer.name": "$.buyer",
    "buyer.phone": "$.buyer.phone_number",
    "shipping_option": OPTION,
    "discount_codes": "$.discounts.codes",
    "amount_total": "$.totals",
}


def error(code: str, content: str, path: str = "", severity: str = "recoverable") -> dict[str, Any]:
    message = {"type": "error", "code": code, "content": content, "severity": severity}
    return message | {"path": path} if path else message


def json_path(native_field: str, shipping: Shipping) -> str:
    """Return where UCP has a native field, such as `line_items.0.sku`; empty if nowhere."""
    field = re.sub(r"\.(\d+)", r"[\1]", native_field)
    if field in PATHS:
        return PATHS[field]
    if field.startswith("shipping_address"):
        return shipping.path
    if field.startswith("payment"):
        return INSTRUMENTS
    if field.startswith(("line_items", "buyer")):
        return f"$.{field.replace('.sku', '.item.id')}"
    return ""


def session_messages(
    session: Session, shipping: Shipping, shop: Shop | None = None
) -> list[dict[str, Any]]:
    """Return the messages that describe the checkout's current state."""
    needs_address = any(message.code == "address_required" for message in session.messages)
    if shipping.pickup_id and session.status == Status.OPEN and not session.quote.is_pickup:
        others = [message for message in session.messages if not _is_about_delivery(message)]
        messages = [_pickup_error(session, needs_address=needs_address)]
    else:
        others, messages = session.messages, []
    messages += [_store_message(message, session, shipping) for message in others]
    is_unsaved = shipping.destinations and not session.checkout.shipping_address
    if is_unsaved and not needs_address and session.status == Status.OPEN:
        path, reason = shipping.problem or (
            f"{shipping.path}.street_address",
            "Add the street address.",
        )
        content = f"The checkout has no shipping address, and the store needs none. {reason}"
        messages.append(
            {"type": "warning", "code": "address_not_saved", "content": content, "path": path}
        )
    if session.payment_error:
        messages.append(error("payment_failed", decline_message(session, shop), INSTRUMENTS))
    if session.price_changed:
        content = (
            "The checkout or its prices have changed, and nothing was charged. If the buyer accepts"
            " the new total, complete the checkout again with a new idempotency key."
        )
        messages.append(error("price_changed", content, "$.totals"))
    if session.has_late_payment:
        messages.append(error("payment_under_review", LATE_PAYMENT, severity=REVIEW))
    if session.awaits_buyer:
        content = "The buyer must authenticate the payment at continue_url. Do not pay again."
        messages.append(error("requires_3ds", content, INSTRUMENTS, "requires_buyer_input"))
    return messages


def cart_messages(session: Session) -> list[dict[str, Any]]:
    """Return the messages of a cart, which needs no contact details or delivery yet."""
    messages = []
    for message in session.messages:
        if message.code == "address_undeliverable":
            content = _in_ucp_terms(message.message)
            messages.append({"type": "warning", "code": message.code, "content": content})
        elif CODES.get(message.code) != "missing" and not message.field.startswith("shipping_"):
            messages.append(_store_message(message, session, Shipping()))
    if session.status in CART_WARNINGS:
        code, content = CART_WARNINGS[session.status]
        messages.append({"type": "warning", "code": code, "content": content})
    if session.has_late_payment:
        messages.append(error("payment_under_review", LATE_PAYMENT, severity=REVIEW))
    return messages


def error_messages(failure: ServiceError, session: Session | None = None) -> list[dict[str, Any]]:
    """Return an error for each field that was rejected, unless the session already has it."""
    code, by_field = CODES.get(failure.code, failure.code), failure.extra_fields.get("errors", {})
    if code == "payment_failed" or any(field.startswith("payment") for field in by_field):
        return [error(code, failure.detail, INSTRUMENTS)]
    if code == "repeated_purchase":
        advice = REPEAT_ADVICE.format_map(failure.extra_fields)
        return [error(code, f"{failure.detail} {advice}", severity=REVIEW)]
    if not by_field:
        return [error(code, CONTENTS.get(code, failure.detail))]
    shipping = shipping_of(session.checkout) if session else Shipping()
    known = {message.message for message in session.messages} if session else set()
    return [
        error(
            "item_unavailable" if field.endswith(".sku") else code,
            _in_ucp_terms(text),
            json_path(field, shipping),
        )
        for field, texts in by_field.items()
        for text in texts
        if text not in known
    ]


def _is_about_delivery(message: Message) -> bool:
    """Whether choosing a pickup location could resolve it, unlike a wrong value in the address."""
    is_wrong = message.code == "address_undeliverable" and named_field(message.message)
    return message.field.startswith("shipping_") and not is_wrong


def _pickup_error(session: Session, *, needs_address: bool) -> dict[str, Any]:
    if any(rate.is_pickup for rate in session.quote.shipping_options):
        content = "Select one of the pickup locations in destinations."
        return error("missing", content, f"{METHOD}.selected_destination_id")
    if needs_address:
        return error("missing", ADDRESS_FIRST, f"{METHOD}.type")
    return error("invalid", "The store offers no pickup for this checkout.", f"{METHOD}.type")


def _store_message(message: Message, session: Session, shipping: Shipping) -> dict[str, Any]:
    code, content = CODES.get(message.code, message.code), _in_ucp_terms(message.message)
    path = json_path(message.field, shipping)
    if message.field == "shipping_address" and (name := named_field(message.message)):
        path = f"{path}.{ADDRESS_NAMES[name]}"
    if message.code == "address_required":
        path, content = shipping.problem or (path, content)
        if shipping.pickup_id:
            path, content = f"{METHOD}.type", ADDRESS_FIRST
    if message.code == "discount_code_invalid":
        for index, sent in enumerate(session.discount_codes):
            if repr(sent) in content:
                path = f"$.discounts.codes[{index}]"
    if message.type == "error":
        return error(code, content, path)
    warning = {"type": "warning", "code": code, "content": content}
    return warning | {"path": path} if path else warning


def _in_ucp_terms(text: str) -> str:
    return (
        rename_fields(text, ADDRESS_NAMES)
        .replace("one of shipping_options", "one of the group's options")
        .replace("choose a pickup from shipping_options", "change the method's type to pickup")
        .replace("address's state", "address_region")
    )
