"""Block payments until they are reconciled after a database restore.

At first a merchant is closed as a whole. Once it has reopened, a provider stays paused until its
lost period has been read, and so does every older checkout, which that provider may have been paid.
"""

from __future__ import annotations

from orders.errors import ServiceUnavailable
from orders.models import CheckoutSession, Merchant

RETRY_AFTER = 60  # seconds


class ClosedAfterRestore(ServiceUnavailable):
    """The database was restored, and may have lost payments that the provider has made."""


def reject_after_restore(merchant: Merchant, handler: str | None = None) -> None:
    """Raise `ClosedAfterRestore` until the lost period is read from `handler`, or from all."""
    if merchant.is_restoring(handler):
        raise ClosedAfterRestore(
            "The database was restored, and payments are still being reconciled with the"
            " provider. This request was not processed, but an earlier attempt may have been paid."
            " Do not pay again in another checkout. Retry the request with the same"
            " Idempotency-Key.",
            retry_after=RETRY_AFTER,
        )


def reject_if_may_be_paid(checkout: CheckoutSession) -> None:
    """Raise `ClosedAfterRestore` if a provider that is still unread may have its payment."""
    merchant = checkout.merchant
    is_older = merchant.lost_until and checkout.created_at <= merchant.lost_until
    if merchant.restored_since or is_older:
        reject_after_restore(merchant)
