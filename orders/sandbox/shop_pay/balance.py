"""The shop's Shopify Payments balance: its entries, their fees, and payouts."""

from __future__ import annotations

from collections import Counter

from ..simulator import Account
from .execution import Record
from .formats import gid, iso, money, new_number, number_of

PERCENT_FEE, FIXED_FEE, DISPUTE_FEE = 2.9, 30, 1500
PAYOUT = "ShopifyPaymentsPayout"
KINDS = {
    "CHARGE": "charge",
    "REFUND": "refund",
    "REFUND_FAILURE": "refund",
    "DISPUTE_WITHDRAWAL": "dispute",
    "DISPUTE_REVERSAL": "dispute",
    "TRANSFER": "payout",
    "TRANSFER_FAILURE": "payout",
}


def book_transaction(account: Account, order: Record, transaction: Record, status: str) -> None:
    """Book an order's transaction that is about to change to a status."""
    had_succeeded, amount = transaction.get("status") == "SUCCESS", transaction["amount"]
    if had_succeeded == (status == "SUCCESS"):
        return
    fields = {
        "order": order["id"],
        "transaction": transaction["id"],
        "test": order.get("test", True),
    }
    if transaction["kind"] in ("SALE", "CAPTURE") and not had_succeeded:
        fee = round(amount * PERCENT_FEE / 100) + FIXED_FEE
        _book(account, "CHARGE", amount, order["currency"], fee=fee, **fields)
    elif transaction["kind"] == "REFUND" and had_succeeded:
        _book(account, "REFUND_FAILURE", amount, order["currency"], **fields)
    elif transaction["kind"] == "REFUND":
        _book(account, "REFUND", -amount, order["currency"], **fields)


def book_dispute(account: Account, dispute: Record) -> None:
    """Withdraw a chargeback's amount and fee once, and return both if it is won."""
    is_withdrawn = dispute["type"] == "CHARGEBACK" and dispute["status"] != "WON"
    if is_withdrawn == dispute.get("withdrawn", False):
        return
    dispute["withdrawn"] = is_withdrawn
    kind, sign = ("DISPUTE_WITHDRAWAL", -1) if is_withdrawn else ("DISPUTE_REVERSAL", 1)
    fields = {"order": dispute["order"], "source": number_of(dispute["id"])}
    amount, fee = sign * dispute["amount"], -sign * DISPUTE_FEE
    _book(account, kind, amount, dispute["currency"], fee=fee, **fields)


def pay_out(account: Account) -> list[str]:
    """Pay out each currency's positive balance, and return the payouts' ids."""
    unpaid = [entry for entry in account["balance"].values() if entry["payout"] is None]
    balances: Counter[str] = Counter()
    for entry in unpaid:
        balances[entry["currency"]] += entry["amount"] - entry["fee"]
    payouts = {currency: gid(PAYOUT, new_number()) for currency in +balances}
    for entry in unpaid:
        entry["payout"] = payouts.get(entry["currency"])
    for currency, payout in payouts.items():
        fields = {"source": number_of(payout), "payout": payout}
        _book(account, "TRANSFER", -balances[currency], currency, **fields)
    return list(payouts.values())


def fail_payout(account: Account, payout: str) -> None:
    """Return a payout to the balance."""
    for entry in account["balance"].records.values():
        if entry["type"] == "TRANSFER" and entry["payout"] == payout:
            amount, currency = -entry["amount"], entry["currency"]
            return _book(account, "TRANSFER_FAILURE", amount, currency, source=entry["source"])
    raise ValueError(f"no such payout: {payout}")


def books(account: Account) -> list[Record]:
    payments = {item["order"]: item["id"] for item in account["receipts"].records.values()}
    return [
        {
            "kind": KINDS[entry["type"]],
            "currency": entry["currency"].lower(),
            "gross": entry["amount"],
            "fee": entry["fee"],
            "payment": payments.get(entry["order"], "") if entry["order"] else "",
        }
        for entry in account["balance"].records.values()
    ]


def entry_node(account: Account, entry: Record) -> Record:
    order, currency = account["orders"].records.get(entry["order"]), entry["currency"]
    return {
        **{name: entry[name] for name in ("id", "type", "test")},
        "transactionDate": iso(entry["created"]),
        "amount": money(entry["amount"], currency),
        "fee": money(entry["fee"], currency),
        "net": money(entry["amount"] - entry["fee"], currency),
        "sourceId": str(entry["source"]),
        "sourceOrderTransactionId": entry["transaction"] and str(number_of(entry["transaction"])),
        "associatedOrder": order and {"id": order["id"], "name": order["name"]},
        "associatedPayout": {"id": entry["payout"]},
    }


def _book(account: Account, kind: str, amount: int, currency: str, **fields: object) -> None:
    entry_id = gid("ShopifyPaymentsBalanceTransaction", new_number())
    account["balance"][entry_id] = {
        "id": entry_id,
        "type": kind,
        "amount": amount,
        "currency": currency,
        "fee": 0,
        "created": account.clock.now(),
        "test": account.options.get("test_mode", True),
        "source": new_number(),
        **dict.fromkeys(("order", "transaction", "payout")),
        **fields,
    }
