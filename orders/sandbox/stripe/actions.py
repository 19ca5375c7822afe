"""Stripe's implementation of the shared token and control actions."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from ..identifiers import new_id
from ..simulator import TokenRequest
from . import disputes, refunds, settling
from .accounts import Account
from .bank_methods import BANK_METHODS
from .calls import Call
from .records import PaymentMethod, Token

CARDS = {
    "succeed": "pm_card_visa",
    "decline": "pm_card_chargeDeclined",
    "drop_after": "pm_sandbox_drop_after",
    "slow_refund": "pm_card_pendingRefund",
}
OPTIONS = ("charges_enabled", "insufficient_balance", "legacy_partial_capture")


def create_token(account: Account, request: TokenRequest) -> str:
    """Return a single-use token, which pays any amount."""
    card, now = CARDS[request.behaviour], account.clock.now()
    token: PaymentMethod | Token
    if request.method in ("card", "link"):
        token = PaymentMethod(new_id("pm"), now, card, request.method)
    else:
        token = Token(new_id("tok"), now, card, request.method)
    account.save(token)
    return token.id


def expire(account: Account, payment: str) -> None:
    intent = account.intent(payment)
    if intent.status != "requires_capture":
        raise ValueError(f"{payment} is not authorised: it is {intent.status}")
    settling.release(Call(account), intent, reason="automatic")


def dispute(account: Account, payment: str, inquiry: bool = False) -> dict[str, str]:
    charge = account.charge_of(account.intent(payment))
    if charge is None or not charge.captured:
        raise ValueError(f"{payment} is not captured")
    reason = "inquiry" if inquiry else "fraudulent"
    return {"dispute": disputes.open_dispute(account, charge, reason=reason).id}


def end_dispute(account: Account, dispute: str, won: bool) -> None:
    record = account.disputes.require("dispute", dispute)
    favourable = "warning_closed" if record.status.startswith("warning_") else "won"
    disputes.move(account, record, favourable if won else "lost")


def refund_outside(account: Account, payment: str, amount: int | None = None) -> dict[str, str]:
    return {"refund": refunds.refund_payment(Call(account), payment, amount).id}


def end_refund(account: Account, refund: str, succeeded: bool) -> None:
    record = account.refunds.require("refund", refund)
    refunds.end(account, record, "succeeded" if succeeded else "failed")


def settle(account: Account, payment: str | None = None) -> None:
    """End pending refunds without waiting for `refund_settles_after_ms`."""
    intent_id = payment and account.intent(payment).id
    for refund in account.refunds:
        if refund.status != refund.ends and intent_id in (None, refund.payment_intent):
            refunds.end(account, refund, refund.ends)


def configure(account: Account, **options: Any) -> dict[str, Any]:
    for name, value in options.items():
        if name == "payment_methods":
            if not isinstance(value, list) or any(str(each) not in BANK_METHODS for each in value):
                raise ValueError(f"payment_methods is a list of {', '.join(BANK_METHODS)}")
        elif name not in OPTIONS or not isinstance(value, bool):
            raise ValueError(f"the options are {', '.join(OPTIONS)}, each true or false")
    account.save(replace(account.options, **options))
    if not account.options.insufficient_balance:
        refunds.top_up(account)
    return {name: getattr(account.options, name) for name in (*OPTIONS, "payment_methods")}


ACTIONS: tuple[Callable[..., Any], ...] = (
    expire, dispute, end_dispute, refund_outside, end_refund, settle, configure
)  # fmt: skip
