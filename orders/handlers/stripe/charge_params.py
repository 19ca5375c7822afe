"""The parameters that create a PaymentIntent.

Stripe rejects a retry whose parameters differ, so they depend on the request alone.
"""

from __future__ import annotations

import json
import re
from typing import Any

from django.conf import settings

from orders.base.bank_methods import BANK_METHODS, eligible_bank_methods
from orders.base.geography.countries import COUNTRIES
from orders.base.text import single_line
from orders.handlers.base import ChargeRequest
from orders.handlers.payment_forms import Browser
from orders.handlers.stripe import challenges, sealed_carts

CARD_TOKEN, SHARED_TOKEN, CONFIRMATION_TOKEN = "tok_", "spt_", "ctoken_"
WALLETS = ("google_pay", "apple_pay")
MAX_DESCRIPTION, MAX_NAME, MAX_PHONE = 1000, 200, 20
# Stripe reduces it to 25 letters and digits for the card networks, so it must have one.
ORDER_REFERENCE = re.compile(r"(?=.*[A-Za-z0-9])[ -~]{1,255}")
ADDRESS_LIMITS = {
    "line1": 200,
    "line2": 200,
    "city": 100,
    "state": 100,
    "postal_code": 20,
}


def token_id(token: str) -> str:
    """Return the id in Google Pay's JSON token (empty if it has none), or any other token as is."""
    if not token.lstrip().startswith("{"):
        return token
    try:
        value = json.loads(token).get("id")
    except ValueError, RecursionError:
        return ""
    return value if isinstance(value, str) and re.fullmatch(r"tok_\w+", value, re.ASCII) else ""


def intent_params(request: ChargeRequest, payment_method: str) -> dict[str, Any]:
    """Return the parameters and options that charge a payment method or a token."""
    is_shared = payment_method.startswith(SHARED_TOKEN)
    params: dict[str, Any] = {
        "idempotency_key": request.handler_key,
        "amount": request.amount,
        "currency": request.currency,
        # Link presents itself as either type.
        "allowed_payment_method_types": ["card", "link"] if request.method == "link" else ["card"],
        "confirm": True,
        "capture_method": "automatic" if request.capture else "manual",
        "metadata": request.metadata | sealed_carts.to_metadata(request.sealed_cart),
        "expand": ["latest_charge"],
    }
    if request.needs_challenge:
        next_action = challenges.CAPTURE if request.capture else challenges.KEEP
        params["metadata"][challenges.MARKER] = next_action
    if is_shared:
        params["payment_method_data"] = {"shared_payment_granted_token": payment_method}
        params["stripe_version"] = settings.STRIPE_PREVIEW_VERSION
    elif request.browser and payment_method.startswith(CONFIRMATION_TOKEN):
        params["confirmation_token"] = payment_method
        params["use_stripe_sdk"] = False  # the token's default leaves a challenge without a URL
        params["allowed_payment_method_types"] += _offered_bank_methods(request, request.browser)
    else:
        params["payment_method"] = payment_method
    if request.return_url:
        params["return_url"] = request.return_url
    else:
        params["error_on_requires_action"] = True
    if request.customer:
        params["customer"] = request.customer
        is_single_use = is_shared or payment_method != request.token or request.method in WALLETS
        if request.saves_method:
            params["setup_future_usage"] = "off_session"
        elif not is_single_use and not request.return_url:
            params["off_session"] = True
    if description := single_line(request.description)[:MAX_DESCRIPTION]:
        params["description"] = description
    if request.shipping and (shipping := _shipping(request.shipping)):
        params["shipping"] = shipping
    # Link and shared payment tokens may represent something other than a card.
    return params if is_shared or request.method == "link" else params | _card_params(request)


def _offered_bank_methods(request: ChargeRequest, browser: Browser) -> list[str]:
    """Return those that the page showed: Stripe rejects an intent that allows fewer."""
    eligible = eligible_bank_methods(
        request.currency, capture=request.capture, saves_method=request.saves_method
    )
    return [kind for kind in eligible if kind == request.method or browser.risk.get(kind)]


def _card_params(request: ChargeRequest) -> dict[str, Any]:
    """A bank payment gets the card options too, as its client secret could pay with a card."""
    params: dict[str, Any] = {}
    is_card = request.method not in BANK_METHODS
    if is_card and request.order and ORDER_REFERENCE.fullmatch(request.order.reference):
        params["payment_details"] = {"order_reference": request.order.reference}
    if request.needs_challenge or (request.browser and request.browser.wants_challenge):
        params["payment_method_options"] = {"card": {"request_three_d_secure": "challenge"}}
    if request.needs_challenge:  # the intent's own capture method must equal the page's
        params["payment_method_options"]["card"]["capture_method"] = "manual"
    return params


def _shipping(fields: dict[str, str]) -> dict[str, Any] | None:
    """Return Stripe's `shipping`, or None without the name and street that it requires."""
    name, phone = single_line(fields.get("name"))[:MAX_NAME], single_line(fields.get("phone"))
    address = {
        field: value
        for field, limit in ADDRESS_LIMITS.items()
        if (value := single_line(fields.get(field))[:limit])
    }
    if not name or "line1" not in address:
        return None
    if fields.get("country") in COUNTRIES:
        address["country"] = fields["country"]
    shipping = {"name": name, "address": address}
    # A truncated number would be a wrong number.
    return {**shipping, "phone": phone} if 0 < len(phone) <= MAX_PHONE else shipping
