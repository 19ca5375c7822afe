"""Balance transactions and fees for charges, refunds, disputes and payouts.

https://docs.stripe.com/reports/balance-transaction-types
"""

from __future__ import annotations

from collections import defaultdict

from ..identifiers import new_id
from . import lists
from .accounts import Account
from .bank_methods import BANK_METHODS
from .calls import Call
from .connect.records import Transfer
from .forms import only
from .records import BalanceTransaction, Charge, Dispute, Payout, Refund
from .rendering import Document, render

DISPUTE_FEE = 1500
AVAILABLE_AFTER = 2 * 86400  # seconds


def charged(account: Account, charge: Charge, *, released: int = 0) -> None:
    """Credit a captured amount, less a fee of 2.9% plus 30 minor units.

    Older API versions credit the `released` remainder of a partial capture too, then refund it.
    """
    amount = charge.amount_captured
    fee = min(amount, amount * 29 // 1000 + 30)
    kind = "payment" if charge.method_type in BANK_METHODS else "charge"
    transaction = _add(account, charge, amount + released, kind, "charge", fee=fee)
    charge.balance_transaction = transaction.id


def refunded(account: Account, refund: Refund) -> None:
    """Debit a refund. The charge's fee is not returned."""
    category = "partial_capture_reversal" if refund.is_release else "refund"
    kind = "payment_refund" if refund.method_type in BANK_METHODS else "refund"
    refund.balance_transaction = _add(account, refund, -refund.amount, kind, category).id


def refund_failed(account: Account, refund: Refund) -> None:
    transaction = _add(account, refund, refund.amount, "refund_failure", "refund_failure")
    refund.failure_balance_transaction = transaction.id


def disputed(account: Account, dispute: Dispute) -> None:
    """Debit the disputed amount and the dispute fee."""
    transaction = _add(account, dispute, -dispute.amount, "adjustment", "dispute", fee=DISPUTE_FEE)
    dispute.balance_transactions.append(render(transaction))


def dispute_won(account: Account, dispute: Dispute) -> None:
    transaction = _add(account, dispute, dispute.amount, "adjustment", "dispute_reversal")
    dispute.balance_transactions.append(render(transaction))


def transferred(account: Account, transfer: Transfer) -> str:
    return _add(account, transfer, -transfer.amount, "transfer", "transfer").id


def transfer_reversed(account: Account, transfer: Transfer, amount: int) -> str:
    return _add(account, transfer, amount, "transfer_refund", "transfer_reversal").id


def _add(
    account: Account,
    source: Charge | Refund | Dispute | Payout | Transfer,
    amount: int,
    kind: str,
    category: str,
    *,
    fee: int = 0,
) -> BalanceTransaction:
    now = account.clock.now()
    transaction = BalanceTransaction(
        id=new_id("txn"),
        created=now,
        available_on=now + AVAILABLE_AFTER,
        amount=amount,
        currency=source.currency,
        fee=fee,
        net=amount - fee,
        type=kind,
        reporting_category=category,
        source=source.id,
    )
    account.save(transaction)
    return transaction


def pay_out(account: Account, *, available_by: int | None = None) -> list[Payout]:
    """Pay out the balance, with one payout per currency."""
    unpaid: dict[str, list[BalanceTransaction]] = defaultdict(list)
    for transaction in account.balance_transactions:
        is_available = available_by is None or transaction.available_on <= available_by
        if transaction.payout is None and is_available:
            unpaid[transaction.currency].append(transaction)
    payouts = []
    for currency, transactions in unpaid.items():
        amount = sum(transaction.net for transaction in transactions)
        if amount <= 0:
            continue
        payout = Payout(new_id("po"), account.clock.now(), amount, currency)
        account.save(payout)
        payout.balance_transaction = _add(account, payout, -amount, "payout", "payout").id
        for transaction in (*transactions, account.balance_transactions.items[-1]):
            transaction.payout = payout.id
            account.save(transaction)
        payouts.append(payout)
    return payouts


def pay_out_manually(account: Account, amount: int, currency: str) -> Payout:
    """Create a payout with no linked transactions. The next automatic payout deducts it."""
    payout = Payout(new_id("po"), account.clock.now(), amount, currency, automatic=False)
    payout.reconciliation_status = "not_applicable"
    payout.balance_transaction = _add(account, payout, -amount, "payout", "payout").id
    account.save(payout)
    return payout


def payout_returned(account: Account, payout: Payout, status: str) -> None:
    """Put a `failed` or `canceled` payout back on the balance, for the next payout to include."""
    kind = "payout_failure" if status == "failed" else "payout_cancel"
    payout.status = status
    payout.failure_code = "account_closed" if status == "failed" else None
    reversal = _add(account, payout, payout.amount, kind, "payout_reversal")
    payout.failure_balance_transaction = reversal.id
    account.save(payout)


def retrieve_balance(call: Call) -> Document:
    """Return the balance, reporting all funds as available."""
    only(call.form, ())
    sums: dict[str, int] = defaultdict(int)
    for transaction in call.account.balance_transactions:
        sums[transaction.currency] += transaction.net
    available = [{"amount": amount, "currency": currency} for currency, amount in sums.items()]
    return {"object": "balance", "available": available, "livemode": False, "pending": []}


def retrieve_payout(call: Call) -> Document:
    only(call.form, ())
    return render(call.account.payouts.require("payout", call.id, param="payout"))


def list_payouts(call: Call) -> Document:
    return lists.filtered(call.account.payouts, call.form, "status", url="/v1/payouts")


def list_all(call: Call) -> Document:
    """Return balance transactions, newest first."""
    filters = ("currency", "payout", "source", "type")
    return lists.filtered(
        call.account.balance_transactions, call.form, *filters, url="/v1/balance_transactions"
    )
