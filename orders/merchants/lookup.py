"""Find the merchant that a command names."""

from __future__ import annotations

from orders.core import locks
from orders.models import Merchant


class NoSuchMerchant(Exception):
    """No merchant has this id."""


def find_merchant(merchant_id: str, *, lock: bool = False) -> Merchant:
    """Return a merchant, or raise `NoSuchMerchant`."""
    merchant = (
        locks.merchant(merchant_id) if lock else Merchant.objects.filter(id=merchant_id).first()
    )
    if merchant is None:
        raise NoSuchMerchant(f"merchant {merchant_id} does not exist")
    return merchant
