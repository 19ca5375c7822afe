"""Shared payment tokens, which exist only under a preview API version."""

from __future__ import annotations

from ..identifiers import new_id
from . import payment_methods
from .calls import Call
from .currencies import check_currency
from .errors import state_error
from .forms import integer, metadata, missing, non_empty, only, qualified, required
from .records import PaymentIntent, PaymentMethod, SharedToken
from .rendering import Document, render

FIELD = "shared_payment_granted_token"
PARAM = f"payment_method_data[{FIELD}]"


def create(call: Call) -> Document:
    """Grant a token to the caller's own account, as Stripe's test helper does."""
    only(call.form, ("payment_method", "usage_limits", "customer", "shared_metadata"))
    limits = qualified(call.form, "usage_limits", ("currency", "max_amount", "expires_at"))
    max_amount = integer(limits, "usage_limits[max_amount]", minimum=1)
    if max_amount is None:
        raise missing("usage_limits[max_amount]")
    method = payment_methods.find(call.account, required(call.form, "payment_method"))
    payment_methods.check_usable(method, non_empty(call.form, "customer"))
    token = SharedToken(
        id=new_id("spt"),
        created=call.now,
        usage_limits={
            "currency": check_currency(required(limits, "usage_limits[currency]")),
            "expires_at": integer(limits, "usage_limits[expires_at]"),
            "max_amount": max_amount,
        },
        shared_metadata=metadata({"metadata": call.form.get("shared_metadata")}),
        card=method.card,
        method_type=method.type,
        wallet=method.wallet,
    )
    call.save(token)
    return _with_usage(call, token)


def retrieve(call: Call) -> Document:
    only(call.form, ())
    return _with_usage(call, _find(call, call.id))


def revoke(call: Call) -> Document:
    only(call.form, ())
    token = _find(call, call.id)
    _check_active(token)
    _deactivate(call, token, "revoked")
    return _with_usage(call, token)


def requested(call: Call, intent: PaymentIntent) -> SharedToken | None:
    """Return the token in `payment_method_data`, if any, after checking its limits."""
    if "payment_method_data" not in call.form:
        return None
    fields = qualified(call.form, "payment_method_data", (FIELD,) if call.is_preview else ())
    token = _find(call, required(fields, PARAM), param=PARAM, status=400)
    _check_active(token)
    currency, max_amount = token.usage_limits["currency"], token.usage_limits["max_amount"]
    if intent.currency != currency or intent.amount > max_amount:
        raise state_error(
            f"The shared payment token is limited to {max_amount} in the minor unit of {currency}.",
            param=PARAM,
        )
    return token


def clone_method(call: Call, token: SharedToken) -> PaymentMethod:
    return PaymentMethod(new_id("pm"), call.now, token.card, token.method_type, wallet=token.wallet)


def consume(call: Call, token: SharedToken, intent: PaymentIntent) -> None:
    token.payment_intent = intent.id
    _deactivate(call, token, "consumed")


def _find(call: Call, token_id: str, *, param: str = "id", status: int = 404) -> SharedToken:
    token = call.account.shared_tokens.require(FIELD, token_id, param=param, status=status)
    expires_at = token.usage_limits["expires_at"]
    if token.deactivated_reason is None and expires_at is not None and call.now >= expires_at:
        token.deactivated_at, token.deactivated_reason = expires_at, "expired"
        call.save(token)
    return token


def _check_active(token: SharedToken) -> None:
    if reason := token.deactivated_reason:
        raise state_error(
            f"The shared payment granted token is already in a deactivated state ({reason})."
        )


def _deactivate(call: Call, token: SharedToken, reason: str) -> None:
    token.deactivated_at, token.deactivated_reason = call.now, reason
    call.save(token)


def _with_usage(call: Call, token: SharedToken) -> Document:
    intent = call.account.intents.get(token.payment_intent or "")
    captured = {
        "currency": token.usage_limits["currency"],
        "value": intent.amount_received if intent else 0,
    }
    return {**render(token), "usage_details": {"amount_captured": captured}}
