"""Audit a parcel that left despite shipping holds, from Sarvex or from a store."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from idempotency.rows import Rows
from orders.accounting.shipping_holds import Hold
from orders.core import audit_entries
from orders.core.audit_entries import Origin
from orders.models import Order


def override_entries(
    order: Order, holds: Sequence[Hold], *, despite: Collection[str], origin: Origin
) -> Rows:
    """Return the audit entry that names the overridden holds, if there are any."""
    overridden = {hold.code.value: hold.message for hold in holds if hold.code in despite}
    if not overridden:
        return []
    entry = audit_entries.of_order(
        order,
        "override_holds",
        origin=origin,
        handler_response={"shipping_holds": list(overridden)},
        error_message=" ".join(overridden.values()),
    )
    return [entry]
