"""The Store card of the purchase page."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from django.utils import timezone

from orders.accounting.store_changes import amount_unpaid
from orders.accounting.store_lines import goods_notice
from orders.anomalies.anomaly_kinds import STORE_ORDER_DUPLICATED
from orders.models import Finding, Order
from orders.stores.adjustments import restocks
from orders.stores.base import Adjustments
from orders.stores.notes import item_notes
from orders.stores.records import Note
from orders.stores.registry import connector_class
from orders.stores.retry import recreates_copy
from orders.stores.snapshots import snapshot_of
from orders.stores.surcharges import amount_to_collect
from orders.ui.stores.retry_action import PERMISSION
from orders.ui.stores.surcharge_action import SurchargePaid
from orders.ui.stores.sync_status import store_orders, sync_status
from orders.ui.viewer import Viewer

UNPAID = "A change in the store has returned no money. Settle it here, or undo it in the store."


def sync_context(viewer: Viewer, order: Order | None) -> dict[str, Any]:
    """Return the card's context. For an order without a store it is empty, after one query."""
    if order is None or (row := store_orders().filter(order=order).first()) is None:
        return {}
    status = sync_status(row, now=timezone.now())
    if row.state == row.State.DIFFERS and amount_unpaid(order):
        status = replace(status, summary=UNPAID)
    findings = Finding.still_open().filter(merchant=order.merchant_id, subject=order.id)
    doubled = findings.filter(kind=STORE_ORDER_DUPLICATED).values_list("detail", flat=True).first()
    return {
        "sync": status,
        "goods_notice": goods_notice(order),
        "may_collect": amount_to_collect(order) and SurchargePaid(viewer, order).has_permission(),
        "doubled": doubled,
        "item_notes": _item_notes(order, row.store.kind) if row.lacks_items else [],
        "has_store_problem": status.has_problem or bool(doubled),
        "may_retry": viewer.has_permission(PERMISSION),
        "retry_writes_again": recreates_copy(row, order),
    }


def _item_notes(order: Order, kind: str) -> list[Note]:
    """A store that Sarvex restocks gets a note of its own about any units that are left."""
    snapshot = snapshot_of(order)
    is_restocked = issubclass(connector_class(kind), Adjustments)
    return list(item_notes(snapshot, [] if is_restocked else restocks(snapshot)))
