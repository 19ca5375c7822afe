"""Disputes and inquiries."""

from __future__ import annotations

from ..identifiers import new_id
from . import balance, lists, radar
from .accounts import Account
from .calls import Call
from .records import Charge, Dispute
from .rendering import Document

CONTESTED = ("needs_response", "under_review", "appeal_needs_response", "appeal_under_review")
# Statuses in which the disputed funds are withdrawn.
WITHDRAWN = (*CONTESTED, "lost")
CLOSED = ("won", "lost", "warning_closed", "prevented")
STATUSES = (*CONTESTED, "warning_needs_response", "warning_under_review", *CLOSED)
# The evidence deadline in seconds. Card networks allow 7 to 21 days.
EVIDENCE_PERIOD = 14 * 86400


def open_dispute(
    account: Account,
    charge: Charge,
    *,
    reason: str,
    amount: int | None = None,
    is_charge_refundable: bool | None = None,
) -> Dispute:
    """Open a dispute or an inquiry. An inquiry withdraws no funds."""
    inquiry = reason == "inquiry"
    dispute = Dispute(
        id=new_id("dp"),
        created=account.clock.now(),
        amount=charge.amount_captured if amount is None else amount,
        currency=charge.currency,
        charge=charge.id,
        payment_intent=charge.payment_intent,
        reason="general" if inquiry else reason,
        status="warning_needs_response" if inquiry else "needs_response",
        due_by=account.clock.now() + EVIDENCE_PERIOD,
        is_partial=amount is not None and amount < charge.amount_captured,
        refundable_override=is_charge_refundable,
    )
    charge.dispute = dispute.id
    _move_money(account, dispute)
    account.save(dispute)
    account.save(charge)
    account.emit("charge.dispute.created", dispute)
    if not inquiry:
        account.emit("charge.dispute.funds_withdrawn", dispute)
    radar.resolve(account, charge, "disputed")
    return dispute


def move(account: Account, dispute: Dispute, status: str) -> None:
    """Set a dispute's status, and emit its events."""
    dispute.status = status
    _move_money(account, dispute)
    account.save(dispute)
    account.emit("charge.dispute.closed" if status in CLOSED else "charge.dispute.updated", dispute)
    if status == "won":
        account.emit("charge.dispute.funds_reinstated", dispute)


def _move_money(account: Account, dispute: Dispute) -> None:
    """Withdraw or reinstate the disputed funds to match the status."""
    is_withdrawn = dispute.status in WITHDRAWN
    if is_withdrawn != dispute.is_withdrawn:
        dispute.is_withdrawn = is_withdrawn
        move_money = balance.disputed if is_withdrawn else balance.dispute_won
        move_money(account, dispute)


def list_all(call: Call) -> Document:
    """List disputes, newest first, optionally filtered by payment intent or charge."""
    return lists.page_of_payment(call.account.disputes, call.form, url="/v1/disputes")
