"""The permissions of each role on a merchant's team."""

from __future__ import annotations

from orders.models import Member
from orders.ui.spending.actions import INCREASE_PERMISSION

BASE_PERMISSIONS = frozenset({"orders.view_order", "orders.export_lists"})
SHIPPERS = BASE_PERMISSIONS | {
    "orders.capture_order",  # an authorised order cannot ship until it is captured
    "orders.confirm_order",
    "orders.ship_order",
    "orders.add_comment",
    "orders.retry_store_order",
}
MANAGERS = SHIPPERS | {
    "orders.refund_order",
    "orders.refund_order_without_limit",
    "orders.void_order",
    "orders.look_up_operation",
    "orders.cancel_operation",
    "orders.resolve_operation",
    "orders.send_receipt",
    "orders.change_apikey",
    "orders.change_member",
    "orders.delete_webhookendpoint",
    "orders.redeliver_events",
    "orders.add_intendedrepeat",
    "orders.stop_mandate",
    "orders.freeze_card",
    "orders.change_product",
    "orders.change_store",
    "orders.set_provider",
    "orders.delete_buyer",
    INCREASE_PERMISSION,
}
PERMISSIONS: dict[str, frozenset[str]] = {
    Member.Role.VIEWER: BASE_PERMISSIONS,
    Member.Role.SHIPPER: SHIPPERS,
    Member.Role.MANAGER: MANAGERS,
}
