"""Split an order's sales tax over its payment, refunds and disputes."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence

from orders.base.inline import Inline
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


def tax_by_transaction(orders: Mapping[tuple[str, str], Order]) -> dict[int, int]:
    """Return the tax in each balance transaction of the orders, keyed by merchant and payment.

    Transactions in another currency than their order's are left out.
    """
    rows = BalanceTransaction.objects.filter(
        merchant__in={merchant for merchant, _ in orders},
        payment__in={payment for _, payment in orders},
        kind__in=TAXED,
    ).exclude(payment=Inline(""))
    histories: dict[tuple[str, str], list[BalanceTransaction]] = defaultdict(list)
    for row in rows.order_by("made_at", "id"):
        order = orders.get((row.merchant_id, row.payment))
        if order is not None and order.currency == row.currency:
            histories[row.merchant_id, row.payment].append(row)
    taxes: dict[int, int] = {}
    for key, history in histories.items():
        # The provider's times are whole seconds, so a refund can tie with its payment.
        history.sort(key=lambda row: not _is_payment(row))
        shares = tax_shares(
            [row.gross for row in history],
            total=orders[key].amount_total,
            tax=orders[key].checkout.tax_amount,
            kept=0 if _is_payment(history[0]) else orders[key].amount_captured,
        )
        taxes.update(zip((row.id for row in history), shares, strict=True))
    return taxes


def _is_payment(row: BalanceTransaction) -> bool:
    return row.kind == Kind.CHARGE and row.gross > 0
