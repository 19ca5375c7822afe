"""Validate the parameters that create, update and confirm a payment intent."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Any

from . import payment_methods
from .bank_methods import BANK_METHODS, BankMethod
from .calls import Call
from .currencies import check_amount, check_currency
from .errors import invalid
from .forms import (
    Form,
    boolean,
    exclusive,
    integer,
    many,
    merged_metadata,
    missing,
    names,
    nested,
    non_empty,
    one_of,
    only,
    qualified,
    required,
    string,
)
from .method_details import ADDRESS_FIELDS
from .records import ConfirmationToken, PaymentIntent

ALLOWED, EXCLUDED = "allowed_payment_method_types", "excluded_payment_method_types"
AUTOMATIC, LEGACY_TYPES = "automatic_payment_methods", "payment_method_types"
LEGACY_TYPES_REMOVED_IN = "2026-09-30"
CAPTURE_METHODS = ("automatic", "automatic_async", "manual")
MAX_DESCRIPTION_LENGTH = 1000
# Accepted with these fields, but without effect.
IGNORED_HASHES = {
    "amount_details": (
        "discount_amount",
        "enforce_arithmetic_validation",
        "line_items",
        "shipping",
        "tax",
    ),
    "hooks": ("inputs",),
    "payment_details": ("customer_reference", "order_reference"),
}
CONFIRM_ONLY = names(
    "confirmation_token error_on_requires_action off_session payment_method_data return_url",
    "use_stripe_sdk",
)
_COMMON = names(
    "capture_method payment_method payment_method_options",
    "receipt_email setup_future_usage shipping",
    ALLOWED,
    EXCLUDED,
    LEGACY_TYPES,
    *IGNORED_HASHES,
)
UPDATE = _COMMON | names(
    "amount currency customer customer_account description metadata payment_method_configuration"
)
CREATE = UPDATE | {"confirm", AUTOMATIC, *CONFIRM_ONLY}
CONFIRM = _COMMON | {"amount_to_confirm", *CONFIRM_ONLY}
_URL = re.compile(r"(?ai)(https?://(?![/?#]|$)|(?!https?:)[a-z][a-z0-9+.-]*://)[!-~]*")


@dataclass(frozen=True, slots=True)
class Confirmation:
    """The parameters that decide what happens when a card needs authentication."""

    return_url: str | None
    off_session: bool
    error_on_requires_action: bool
    use_stripe_sdk: bool


def check_names(call: Call, known: frozenset[str]) -> None:
    form = call.form
    only(form, known)
    if LEGACY_TYPES in form and call.version >= LEGACY_TYPES_REMOVED_IN:
        raise invalid(
            f"{LEGACY_TYPES} is no longer supported: use {ALLOWED}.",
            param=LEGACY_TYPES,
            code="payment_method_types_no_longer_supported",
        )
    exclusive(form, ALLOWED, LEGACY_TYPES, EXCLUDED, AUTOMATIC, "payment_method_configuration")
    exclusive(form, "payment_method", "payment_method_data")
    exclusive(form, "confirmation_token", "payment_method", "payment_method_data")
    for name, fields in IGNORED_HASHES.items():
        nested(form, name, fields)


def apply(call: Call, intent: PaymentIntent) -> None:
    """Set the fields that the request names. May raise halfway, so pass an unsaved intent."""
    form = call.form
    intent.amount = integer(form, "amount", minimum=1) or intent.amount
    intent.currency = check_currency(non_empty(form, "currency") or intent.currency)
    check_amount(intent.amount, intent.currency)
    intent.capture_method = one_of(form, "capture_method", CAPTURE_METHODS) or intent.capture_method
    intent.metadata = merged_metadata(form, intent.metadata)
    if "description" in form:
        intent.description = non_empty(form, "description", max_length=MAX_DESCRIPTION_LENGTH)
    if "receipt_email" in form:
        intent.receipt_email = string(form, "receipt_email")
    if usage := one_of(form, "setup_future_usage", ("off_session", "on_session")):
        intent.setup_future_usage = usage
    if "shipping" in form:
        intent.shipping = _shipping(form)
    _apply_card_options(form, intent)
    _apply_types(form, intent)
    intent.payment_method_types = _compatible_types(call, intent)
    intent.payment_method = non_empty(form, "payment_method") or intent.payment_method
    if customer := non_empty(form, "customer"):
        intent.customer = payment_methods.find_customer(call.account, customer).id


def _apply_card_options(form: Form, intent: PaymentIntent) -> None:
    options = qualified(form, "payment_method_options", ("card",))
    name = "payment_method_options[card]"
    card = qualified(options, name, ("capture_method", "request_three_d_secure"))
    if asks := one_of(card, f"{name}[request_three_d_secure]", ("any", "automatic", "challenge")):
        intent.requests_three_d_secure = asks != "automatic"
    if one_of(card, f"{name}[capture_method]", ("manual",)):
        intent.only_authorizes_cards = True


def _shipping(form: Form) -> dict[str, Any] | None:
    optional = ("carrier", "phone", "tracking_number")
    shipping = qualified(form, "shipping", ("address", "name", *optional))
    if not shipping:
        return None
    address = qualified(shipping, "shipping[address]", ADDRESS_FIELDS)
    if not address:
        raise missing("shipping[address]")
    country = string(address, "shipping[address][country]")
    if country is not None and not re.fullmatch("[A-Za-z]{2}", country):
        raise invalid(
            "The country must be a two-letter ISO 3166-1 code.", param="shipping[address][country]"
        )
    return {
        "address": {name: string(address, f"shipping[address][{name}]") for name in ADDRESS_FIELDS},
        "name": required(shipping, "shipping[name]"),
        **{name: string(shipping, f"shipping[{name}]") for name in optional},
    }


def _apply_types(form: Form, intent: PaymentIntent) -> None:
    if allowed := _types(form, ALLOWED) or _types(form, LEGACY_TYPES):
        intent.allowed_payment_method_types = allowed
        intent.automatic_payment_methods = intent.excluded_payment_method_types = None
    if EXCLUDED in form:
        intent.excluded_payment_method_types = _types(form, EXCLUDED) or None
    if automatic := qualified(form, AUTOMATIC, ("enabled", "allow_redirects")):
        required(automatic, f"{AUTOMATIC}[enabled]")
        redirects = one_of(automatic, f"{AUTOMATIC}[allow_redirects]", ("always", "never"))
        intent.automatic_payment_methods = {
            "allow_redirects": redirects or "always",
            "enabled": boolean(automatic, f"{AUTOMATIC}[enabled]"),
        }


def _compatible_types(call: Call, intent: PaymentIntent) -> list[str]:
    """Return the allowed types that can pay. Stripe drops the others without an error."""
    active = payment_methods.active_types(call.account)
    usable = set(active) - set(intent.excluded_payment_method_types or ())
    allowed = intent.allowed_payment_method_types or active
    return [name for name in allowed if name in usable and _fits(BANK_METHODS.get(name), intent)]


def _fits(bank: BankMethod | None, intent: PaymentIntent) -> bool:
    return bank is None or (
        intent.currency in bank.currencies
        and intent.amount <= bank.maximum
        and intent.capture_method != "manual"
        and (bank.takes_future_usage or not intent.setup_future_usage)
    )


def _types(form: Form, name: str) -> list[str]:
    return [
        payment_methods.check_type(method_type, param=f"{name}[{index}]")
        for index, method_type in enumerate(many(form, name))
    ]


def confirmation(
    form: Form, intent: PaymentIntent, token: ConfirmationToken | None
) -> Confirmation:
    """Return the request's parameters, which take precedence over the token's."""
    return_url = non_empty(form, "return_url") or (token.return_url if token else None)
    if return_url is not None and not _URL.fullmatch(return_url):
        raise invalid(
            "return_url must be an absolute URL in ASCII.", param="return_url", code="url_invalid"
        )
    off_session = form.get("off_session") in ("one_off", "recurring") or boolean(
        form, "off_session"
    )
    if off_session and intent.setup_future_usage:
        raise invalid(
            "An off-session payment cannot set setup_future_usage: the customer must be present.",
            param="off_session",
        )
    error_on_action = boolean(form, "error_on_requires_action")
    automatic = intent.automatic_payment_methods
    may_redirect = automatic and automatic["enabled"] and automatic["allow_redirects"] == "always"
    if may_redirect and not (return_url or off_session or error_on_action):
        raise invalid(
            "This PaymentIntent takes automatic payment methods, some of which redirect: give a "
            f"return_url, {ALLOWED} or error_on_requires_action."
        )
    use_sdk = boolean(form, "use_stripe_sdk") if "use_stripe_sdk" in form else token is not None
    return Confirmation(return_url, off_session, error_on_action, use_sdk)
