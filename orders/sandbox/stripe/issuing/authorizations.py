"""Authorizations, driven by Stripe's test helpers."""

from __future__ import annotations

import secrets

from ...identifiers import new_id
from ...world import World
from .. import lists
from ..accounts import Account
from ..calls import Call
from ..currencies import check_currency
from ..errors import state_error
from ..forms import boolean, integer, missing, names, one_of, only, positive, string
from ..rendering import Document
from . import real_time, transactions
from .cards import named_card
from .real_time import Decision
from .records import Authorization

CREATE = names(
    "amount authorization_method card currency is_amount_controllable merchant_amount",
    "merchant_currency merchant_data wallet",
)
METHODS = ("chip", "contactless", "keyed_in", "online", "swipe")


async def create(world: World, call: Call) -> None:
    """Create and decide an authorization. The sandbox converts currencies one to one."""
    form = call.form
    only(form, CREATE)
    card = named_card(call)
    amount = integer(form, "merchant_amount" if "merchant_amount" in form else "amount", minimum=0)
    if amount is None:
        raise missing("amount")
    currency = string(form, "merchant_currency") or string(form, "currency") or card.currency
    method = one_of(form, "authorization_method", METHODS) or "online"
    authorization = Authorization(
        id=new_id("iauth"),
        created=call.now,
        card=card.id,
        cardholder=card.cardholder,
        currency=card.currency,
        merchant_currency=check_currency(currency),
        merchant_data=transactions.merchant_data(form),
        authorization_method=method,
        card_presence="not_present" if method in ("keyed_in", "online") else "present",
        wallet=one_of(form, "wallet", ("apple_pay", "google_pay", "samsung_pay")),
    )
    call.id = authorization.id
    await _request(world, call, authorization, amount)


async def increment(world: World, call: Call) -> None:
    """Request an incremental authorization. A decline leaves the earlier amount authorized."""
    only(call.form, ("increment_amount", "is_amount_controllable"))
    amount = positive(call.form, "increment_amount")
    await _request(world, call, _find(call, "pending"), amount)


async def _request(world: World, call: Call, authorization: Authorization, amount: int) -> None:
    authorization.pending_request = {
        "amount": amount,
        "amount_details": None,
        "currency": authorization.currency,
        "is_amount_controllable": boolean(call.form, "is_amount_controllable"),
        "merchant_amount": amount,
        "merchant_currency": authorization.merchant_currency,
        "network_risk_score": None,
    }
    if decision := await real_time.decide(world, call.account, authorization):
        record_decision(call.account, authorization, decision)


def record_decision(account: Account, authorization: Authorization, decision: Decision) -> None:
    request, now = dict(authorization.pending_request or {}), account.clock.now()
    is_first, amount = not authorization.request_history, request["amount"]
    if request.pop("is_amount_controllable") and decision.approved and decision.amount:
        amount = min(amount, decision.amount)
    request.update(
        approved=decision.approved,
        authorization_code=f"S{secrets.randbelow(10**6):06}" if decision.approved else None,
        created=now,
        reason=decision.reason,
        reason_message=decision.message,
        requested_at=authorization.created if is_first else now,
    )
    authorization.pending_request = None
    authorization.request_history = [*authorization.request_history, request]
    if is_first or decision.approved:
        authorization.amount = authorization.merchant_amount = authorization.amount + amount
    if is_first:
        authorization.approved = decision.approved
        authorization.status = "pending" if decision.approved else "closed"
    account.save(authorization)
    if is_first:
        account.emit("issuing_authorization.created", authorization)
        _cancel_used_card(account, authorization)
    else:
        account.emit("issuing_authorization.updated", authorization)


def _cancel_used_card(account: Account, authorization: Authorization) -> None:
    card = account.cards[authorization.card]
    if card.lifecycle_controls is None or card.status == "canceled":
        return
    payments = sum(
        isinstance(record, Authorization) and record.approved
        for record in account.activity_of(card.id)
    )
    if payments >= card.lifecycle_controls["cancel_after"]["payment_count"]:
        card.status = "canceled"
        account.save(card)
        account.emit("issuing_card.updated", card)


def time_out_undecided(account: Account) -> None:
    """End the requests that were waiting for the endpoint when the sandbox stopped."""
    for authorization in account.authorizations:
        if authorization.pending_request is not None:
            record_decision(account, authorization, real_time.timed_out(account.issuing))


def show(call: Call) -> Document:
    """Return the authorization that `create` or `increment` has just requested."""
    return call.account.render(call.account.authorizations[call.id])


def list_all(call: Call) -> Document:
    return lists.filtered(
        call.account.authorizations,
        call.form,
        *("card", "cardholder", "status"),
        url="/v1/issuing/authorizations",
        show=call.account.render,
    )


def capture(call: Call) -> Document:
    """Capture any amount, also after expiry or on a card that is no longer active."""
    only(call.form, ("capture_amount", "close_authorization"))
    authorization = _find(call, "pending", "expired")
    remaining = authorization.amount - authorization.captured
    amount = positive(call.form, "capture_amount", default=remaining)
    closes = boolean({"close_authorization": "true", **call.form}, "close_authorization")
    if amount <= 0:
        raise state_error("Nothing is left to capture: give capture_amount.")
    transactions.capture(call, authorization, amount)
    return _updated(call, authorization, "closed" if closes else authorization.status)


def reverse(call: Call) -> Document:
    """Release `reverse_amount`, by default the whole hold. It is deducted from `amount`."""
    only(call.form, ("reverse_amount",))
    authorization = _find(call, "pending")
    amount = positive(call.form, "reverse_amount", default=authorization.held)
    if amount > authorization.held:
        raise state_error(f"Only {authorization.held} can be reversed.", param="reverse_amount")
    authorization.amount = authorization.merchant_amount = authorization.amount - amount
    final_status = "closed" if authorization.captured else "reversed"
    return _updated(call, authorization, "pending" if authorization.held else final_status)


def expire(call: Call) -> Document:
    only(call.form, ())
    return _updated(call, _find(call, "pending"), "expired")


def _find(call: Call, *statuses: str) -> Authorization:
    authorization = call.account.authorizations.require("issuing authorization", call.id)
    if authorization.pending_request is not None:
        raise state_error(f"Authorization {authorization.id} is waiting for a decision.")
    if authorization.status not in statuses:
        raise state_error(f"Authorization {authorization.id} is {authorization.status}.")
    return authorization


def _updated(call: Call, authorization: Authorization, status: str) -> Document:
    authorization.status = status
    call.save(authorization)
    call.emit("issuing_authorization.updated", authorization)
    return call.account.render(authorization)
