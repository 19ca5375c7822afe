"""The Payments API: capture, void and refund."""

from __future__ import annotations

from ..simulator import Account
from . import ledger
from .formats import Record, find, parse_money, reject
from .rendering import AUTHORIZATION_TTL

CAPTURE_ISSUES = {
    "CAPTURED": "AUTHORIZATION_ALREADY_CAPTURED",
    "VOIDED": "AUTHORIZATION_VOIDED",
    "DENIED": "AUTHORIZATION_DENIED",
    "PENDING": "TRANSACTION_REFUSED",
}
VOID_ISSUES = {
    "CAPTURED": "PREVIOUSLY_CAPTURED",
    "VOIDED": "PREVIOUSLY_VOIDED",
    "DENIED": "CANNOT_BE_VOIDED",
}


def capture(
    account: Account, authorization_id: str, body: Record, *, wrong_amount: bool = False
) -> Record:
    authorization = find(account, "authorizations", authorization_id)
    is_old = account.clock.now() > authorization["created"] + AUTHORIZATION_TTL
    if is_old or authorization.get("expired"):
        raise reject(422, "AUTHORIZATION_EXPIRED")
    if issue := CAPTURE_ISSUES.get(authorization["status"]):
        raise reject(422, issue)
    captures = ledger.live(account, account["orders"][authorization["order"]], "captures")
    remaining = authorization["amount"] - sum(item["amount"] for item in captures)
    amount = _amount(body, authorization, remaining, "AUTH_CAPTURE_CURRENCY_MISMATCH")
    if amount > remaining:
        raise reject(422, "MAX_CAPTURE_AMOUNT_EXCEEDED")
    status, is_final = account.options["capture_status"], body.get("final_capture") is True
    if status not in ledger.FAILED:
        authorization["status"] = (
            "CAPTURED" if is_final or amount == remaining else "PARTIALLY_CAPTURED"
        )
    fields = {**ledger.inherited(authorization["fields"]), "final_capture": is_final}
    return ledger.add(
        account,
        "captures",
        authorization,
        status=status,
        amount=amount - wrong_amount,
        fields=fields,
    )


def void(account: Account, authorization_id: str) -> Record:
    authorization = find(account, "authorizations", authorization_id)
    if issue := VOID_ISSUES.get(authorization["status"]):
        raise reject(422, issue)
    ledger.set_status(account, authorization, "VOIDED")
    ledger.add_row(account, "T1302", authorization)
    return authorization


def refund(
    account: Account, capture_id: str, body: Record, *, wrong_amount: bool = False
) -> Record:
    parent = find(account, "captures", capture_id)
    remaining = ledger.refundable(account, parent)
    if parent["status"] == "PENDING":
        raise reject(422, "PENDING_CAPTURE")
    if parent["status"] in ledger.FAILED:
        raise reject(422, "REFUND_NOT_ALLOWED")
    if any(_blocks_refunds(dispute, capture_id) for dispute in account["disputes"].values()):
        raise reject(422, "REFUND_NOT_PERMITTED_DUE_TO_CHARGEBACK")
    if parent["status"] == "REFUNDED":
        raise reject(422, "CAPTURE_FULLY_REFUNDED")
    amount = _amount(body, parent, remaining, "REFUND_CAPTURE_CURRENCY_MISMATCH")
    if amount > remaining:
        raise reject(422, "REFUND_AMOUNT_EXCEEDED")
    is_slow = account["orders"][parent["order"]]["behaviour"] == "slow_refund"
    return ledger.add(
        account,
        "refunds",
        parent,
        status="PENDING" if is_slow else "COMPLETED",
        amount=amount - wrong_amount,
        fields=ledger.inherited(parent["fields"] | body),
    )


def _blocks_refunds(dispute: Record, capture_id: str) -> bool:
    is_chargeback = dispute["capture"] == capture_id and dispute["stage"] == "CHARGEBACK"
    return bool(is_chargeback and dispute["outcome"] != "RESOLVED_SELLER_FAVOUR")


def _amount(body: Record, parent: Record, default: int, mismatch: str) -> int:
    if "amount" not in body:
        return default
    amount, currency = parse_money(body["amount"])
    if currency != parent["currency"]:
        raise reject(422, mismatch)
    return amount
