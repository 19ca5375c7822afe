"""Payouts to suppliers, from Sarvex's own records. Bank payouts come from provider reports."""

from __future__ import annotations

from collections.abc import Collection
from datetime import datetime

from django.db.models import Exists, OuterRef, QuerySet

from orders.models import BalanceTransaction, Merchant, Payout

BANK_PAYOUT, SUPPLIER_PAYOUT = "Bank payout", "Supplier payout"
Status = Payout.Status


def supplier_payouts(merchant: Merchant, *, begin: datetime, end: datetime) -> QuerySet[Payout]:
    """Return the payouts requested in a period that are paid or may be, oldest first."""
    payouts = Payout.objects.filter(merchant=merchant, created_at__gte=begin, created_at__lt=end)
    payouts = payouts.exclude(status__in=(Status.FAILED, Status.CANCELLED))
    if merchant.is_live:
        payouts = payouts.exclude(Exists(Payout.leftover_test_payouts().filter(id=OuterRef("id"))))
    return payouts.select_related("beneficiary").order_by("created_at", "id")


def payouts_by_transaction(rows: Collection[BalanceTransaction]) -> dict[int, Payout]:
    """Return the supplier payout that each balance transaction belongs to, if any."""
    others = [row for row in rows if row.kind == BalanceTransaction.Kind.OTHER and row.source]
    payouts = Payout.objects.filter(
        merchant__in={row.merchant_id for row in others},
        provider_reference__in={row.source for row in others},
    )
    known = {
        (payout.merchant_id, payout.provider_reference): payout
        for payout in payouts.select_related("beneficiary")
    }
    return {
        row.id: payout for row in others if (payout := known.get((row.merchant_id, row.source)))
    }
