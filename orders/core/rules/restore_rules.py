"""Block a merchant's payments until they are reconciled after a database restore."""

from __future__ import annotations

from orders.errors import ServiceUnavailable
from orders.models import Merchant

RETRY_AFTER = 60  # seconds


class ClosedAfterRestore(ServiceUnavailable):
    """The database was restored, and may have lost payments that the provider has made."""


def reject_after_restore(merchant: Merchant) -> None:
    """Raise `ClosedAfterRestore` until the lost period has been reconciled with the provider."""
    if merchant.restored_since is not None:
        raise ClosedAfterRestore(
            "The database was restored, and payments are still being reconciled with the"
            " provider. This request was not processed. Retry the request with the same"
            " Idempotency-Key.",
            retry_after=RETRY_AFTER,
        )
