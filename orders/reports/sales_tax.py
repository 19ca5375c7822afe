"""Split an order's sales tax over its payment, refunds and disputes."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from orders.accounting.order_account import Account, SplitRefund
from orders.accounting.refund_records import read_accounts
from orders.base.inline import Inline
from orders.base.shares import prorate
from orders.models import BalanceTransaction, Order

Kind = BalanceTransaction.Kind
TAXED = (Kind.CHARGE, Kind.REFUND, Kind.DISPUTE)


def tax_shares(amounts: Sequence[int], *, total: int, tax: int, kept: int = 0) -> list[int]:
    """Return the tax in each signed amount of a sale, of which the merchant had `kept` before.

    The running balance is rounded, half up, and not each share. So the shares always sum to the
    tax on what the merchant keeps: zero after a full refund, however it was split.
    """

    def tax_on(amount: int) -> int:
        return (2 * tax * min(max(amount, 0), total) + total) // (2 * total) if total else 0

    shares = []
    for amount in amounts:
        shares.append(tax_on(kept + amount) - tax_on(kept))
        kept += amount
    return shares


@dataclass(slots=True)
class TaxBalance:
    """A sale's `total` and `tax` after refunds, and how much of them the merchant holds.

    Amounts are positive where the merchant gains.
    """

    total: int
    tax: int
    kept: int = 0
    kept_tax: int = 0

    @classmethod
    def paid(cls, total: int, tax: int) -> TaxBalance:
        return cls(total, tax, total, tax)

    def refund(self, amount: int, tax: int) -> None:
        self.total, self.tax = max(self.total + amount, 0), max(self.tax + tax, 0)
        self.kept, self.kept_tax = self.kept + amount, self.kept_tax + tax

    def move(self, amount: int) -> int:
        """Apply a payment or dispute, and return its share of the tax that is left."""
        share = tax_shares([self.kept + amount], total=self.total, tax=self.tax)[0] - self.kept_tax
        self.kept, self.kept_tax = self.kept + amount, self.kept_tax + share
        return share


def tax_by_transaction(
    orders: Mapping[tuple[str, str], Order], *, in_sale_currency: bool = False
) -> dict[int, int]:
    """Return the tax in each balance transaction of the orders, keyed by merchant and payment.

    It is in the transaction's currency, converted at the transaction's own rate, unless
    `in_sale_currency`. A converted sale whose charge was not reported has no rate, and is left out.
    """
    rows = BalanceTransaction.objects.filter(
        merchant__in={merchant for merchant, _ in orders},
        payment__in={payment for _, payment in orders},
        kind__in=TAXED,
    ).exclude(payment=Inline(""))
    histories: dict[tuple[str, str], list[BalanceTransaction]] = defaultdict(list)
    for row in rows.order_by("made_at", "id"):
        if (row.merchant_id, row.payment) in orders:
            histories[row.merchant_id, row.payment].append(row)
    accounts = read_accounts(
        [orders[key].id for key in histories if _needs_split(orders[key], histories[key])]
    )
    taxes: dict[int, int] = {}
    for key, history in histories.items():
        order = orders[key]
        # The provider's times are whole seconds, so a refund can tie with its payment.
        history.sort(key=lambda row: not _is_payment(row))
        for row, amount, tax in _in_sale_currency(order, history, accounts.get(order.id)):
            converted = prorate(abs(tax), abs(row.gross), abs(amount)) * (-1 if tax < 0 else 1)
            taxes[row.id] = tax if in_sale_currency or row.currency == order.currency else converted
    return taxes


def _needs_split(order: Order, history: list[BalanceTransaction]) -> bool:
    is_refunded = any(row.kind == Kind.REFUND for row in history)
    is_partial = is_refunded or order.amount_captured < order.amount_total
    return is_partial and order.checkout.tax_amount > 0


def _in_sale_currency(
    order: Order, history: list[BalanceTransaction], account: Account | None
) -> Iterator[tuple[BalanceTransaction, int, int]]:
    """Yield each row with its signed amount and tax.

    A recorded refund has its own tax. Other rows get a proportional share of the remaining tax.
    """
    total = order.amount_captured or order.amount_total
    tax = account.tax_captured if account else order.checkout.tax_amount
    refunds = account.history if account else []
    balance = TaxBalance(total, tax) if _is_payment(history[0]) else TaxBalance.paid(total, tax)
    charges = [row.gross for row in history if row.kind == Kind.CHARGE]
    captured, settled = total, sum(charges) or max(charges, default=0)
    # A refund has one row, and a second of the opposite sign if it bounces.
    unmatched = {-1: list(refunds), 1: list(refunds)}
    named = {row.source for row in history}
    for row in history:
        sign, amount = (-1 if row.gross < 0 else 1), row.gross
        if row.currency != order.currency:
            amount = sign * prorate(captured, abs(row.gross), settled) if settled > 0 else 0
        if row.kind == Kind.REFUND and (refund := _match(row, amount, unmatched[sign], named)):
            unmatched[sign].remove(refund)
            amount, share = sign * refund.amount, sign * refund.tax
            balance.refund(amount, share)
        elif amount or not row.gross:
            share = balance.move(amount)
        else:
            continue
        yield row, amount, share


def _match(
    row: BalanceTransaction, amount: int, refunds: list[SplitRefund], named: set[str]
) -> SplitRefund | None:
    """Find a row's refund by its id, or else by amount among those that no row names."""
    by_id = (each for each in refunds if row.source and each.provider_id == row.source)
    unnamed = (each for each in refunds if not each.provider_id or each.provider_id not in named)
    return next(by_id, None) or next((each for each in unnamed if each.amount == abs(amount)), None)


def _is_payment(row: BalanceTransaction) -> bool:
    return row.kind == Kind.CHARGE and row.gross > 0
