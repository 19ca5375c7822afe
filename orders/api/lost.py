"""Distinguish a resource that never existed from one that a database restore has lost."""

from __future__ import annotations

from collections.abc import Iterable

from orders.core.rules.checkout_rules import CheckoutAlreadyCompleted, lost_payment_error
from orders.core.rules.restore_rules import ClosedAfterRestore, reject_after_restore
from orders.errors import ServiceError
from orders.models import Merchant, OrphanCharge
from orders.models.orphan_charges import RECOVERY_KEY_PREFIX as PREFIX


def lost_in_restore(merchant_id: str, ids: Iterable[object]) -> ServiceError | None:
    """Return the error that replaces "not found" for these ids, if they may have been lost."""
    try:
        reject_after_restore(Merchant.objects.get(id=merchant_id))
    except ClosedAfterRestore as error:
        return error
    # A URL can contain NUL, and a row cannot.
    names = {str(value) for value in ids if "\0" not in str(value)} - {merchant_id}
    for orphan in OrphanCharge.named(merchant_id, names).select_related("operation"):
        operation = orphan.operation
        if orphan.is_held or (operation is not None and not operation.is_final):
            return lost_payment_error(orphan.reference)
        if operation and operation.order_id and operation.idempotency_key.startswith(PREFIX):
            return CheckoutAlreadyCompleted(
                "This purchase was lost from the database, and the merchant has recovered it"
                f" as order {operation.order_id}. Do not pay again. Contact the merchant for"
                " details.",
                order_id=operation.order_id,
            )
    return None
