"""Balance movements. Each ledger entry is a row of the transaction report."""

from __future__ import annotations

from .. import books
from ..simulator import Account
from .formats import Record, new_id

DISPUTE_FEE, PAYOUT_FEE = 1500, 200


def book_status_change(account: Account, record: Record, *, is_complete: bool) -> None:
    """Book a capture or refund once it completes, and reverse it if it fails afterwards."""
    if is_complete == record.get("is_booked", False):
        return
    record["is_booked"] = is_complete
    is_sale = record["collection"] == "captures"
    kind, amount = ("charge", record["amount"]) if is_sale else ("refund", -record["amount"])
    fee = _whole(books.sale_fee(amount), record["currency"]) if is_sale else 0
    if is_complete:
        # A row that completes later keeps the time at which it began.
        code, details = "T0006" if is_sale else "T1107", {"at": record["created"]}
        post(account, code, kind, amount, record, fee=fee, id=record["id"], **details)
    elif is_sale:
        post(account, "T1106", "dispute", -amount, record, fee=-fee)
    else:
        post(account, "T1107", kind, -amount, record, id=record["id"])


def post(
    account: Account, code: str, kind: str, gross: int, record: Record, **details: str | int
) -> None:
    """Book a movement of a capture or refund, and convert it into the settlement currency."""
    is_refund, currency = record["collection"] == "refunds", record["currency"]
    row: Record = {
        "id": new_id(),
        "payment": record["order"],
        "parent": record["parent"][1] if is_refund else record["id"],
        "custom_id": record["fields"].get("custom_id"),
    }
    entry = books.post(account, kind, gross, currency, **{**row, "code": code, **details})
    net = gross - entry["fee"]
    converted, target = books.convert(account, net, currency, lambda code: 2 * (code != "JPY"))
    if target != currency:
        for amount, unit in ((-net, currency), (_whole(converted, target), target)):
            books.post(account, "other", amount, unit, **{**row, "code": "T0200", "id": new_id()})


def post_to_account(account: Account, code: str, kind: str, gross: int, currency: str) -> None:
    books.post(account, kind, gross, currency, code=code, id=new_id())


def book_payout(account: Account, record: Record, *, is_debited: bool) -> None:
    """Book a payout to a supplier, or its return. The fee is not returned."""
    if is_debited != record.get("is_booked", False):
        record["is_booked"] = is_debited
        books.post(
            account,
            "other",
            -record["amount"] if is_debited else record["amount"],
            record["currency"],
            fee=PAYOUT_FEE if is_debited else 0,
            code="T0001" if is_debited else "T1114",
            id=record["transaction_id"],
            custom_id=record["item"].get("sender_item_id"),
        )


def withdraw(account: Account) -> None:
    """Send every positive balance to the merchant's bank."""
    for currency, amount in books.balances(list(account["books"].records.values())).items():
        if amount > 0:
            post_to_account(account, "T0400", "payout", -amount, currency)


def return_withdrawal(account: Account) -> None:
    withdrawals = [item for item in account["books"].records.values() if item["kind"] == "payout"]
    if not withdrawals or withdrawals[-1]["gross"] > 0:
        raise ValueError("there is no withdrawal to return")
    newest = withdrawals[-1]
    post_to_account(account, "T1101", "payout", -newest["gross"], newest["currency"])


def _whole(amount: int, currency: str) -> int:
    return amount // 100 * 100 if currency in ("HUF", "TWD") else amount
