"""Follow a change that a store's staff made to an order's shipping address."""

from __future__ import annotations

from idempotency.rows import write
from orders.accounting.shipments import is_pickup
from orders.base.erased import may_be_erased
from orders.base.geography.places import is_reformatted
from orders.core.audit_lines import Origin
from orders.models import Order
from orders.payments.effects.shipping_corrections import record_correction
from orders.stores.records import StoredOrder, StoredStatus


def apply_address(order: Order, stored: StoredOrder, *, origin: Origin) -> None:
    """Correct the locked order, unless its address has changed since the store's was compared."""
    edit, address = stored.address_edit, order.shipping_address
    if edit is None or edit.previous != address or may_be_erased(order.buyer, address):
        return
    # Plugins put a pickup's location in the address.
    if is_pickup(order) or _lacks_correction(order, stored, origin):
        return
    order.shipping_address = edit.address
    previous, changed = {"shipping_address": address}, {"shipping_address": edit.address}
    write(record_correction(order, previous, changed, origin=origin))


def _lacks_correction(order: Order, stored: StoredOrder, origin: Origin) -> bool:
    """A copy keeps a replaced address if it has shipped or ended, or if Sarvex has removed it."""
    if stored.status == StoredStatus.OPEN and order.shipping_address:
        return False
    rows = order.shipping_corrections.filter(corrected__has_key="shipping_address")
    replaced = (row.previous["shipping_address"] for row in rows.exclude(actor=origin.actor))
    return any(old and is_reformatted(old, stored.address) for old in replaced)
