"""The actions on a purchase page, and hints for actions that need another role."""

from __future__ import annotations

from dataclasses import dataclass

from django.utils.text import get_text_list

from orders.core.request_results import units_to_cancel
from orders.models import Order
from orders.ui.forms.assign_action import Assign
from orders.ui.forms.capture_items_action import CaptureItems
from orders.ui.forms.order_actions import Capture, Confirm, OrderAction, Void
from orders.ui.forms.receipt_action import SendReceipt
from orders.ui.forms.refund_action import CancelOrder, Refund, RefundEverything
from orders.ui.forms.restock_action import Restock
from orders.ui.forms.ship_action import Ship
from orders.ui.forms.shipping_action import EditShipping
from orders.ui.viewer import Viewer

# The likeliest first.
OFFERED: list[type[OrderAction]] = [
    Capture,
    Confirm,
    Ship,
    Assign,
    Refund,
    CancelOrder,
    Void,
    Restock,
    SendReceipt,
]
# The others are reached from the form of a similar action.
ORDER_ACTIONS: list[type[OrderAction]] = [*OFFERED, CaptureItems, RefundEverything, EditShipping]

# The actions that advance fulfilment.
FULFILMENT_ACTIONS = {"capture", "confirm", "ship"}


@dataclass(frozen=True, slots=True, kw_only=True)
class ActionLink:
    """An action that is currently possible on an order.

    If the viewer lacks permission, `address` is empty and `words` names the roles that have it.
    `is_main` marks a next step, and `is_destructive` marks one that returns money.
    """

    label: str
    url: str = ""
    is_main: bool = False
    is_destructive: bool = False


def actions_for(viewer: Viewer, order: Order) -> list[ActionLink]:
    """Return the order's available actions for this viewer, the likeliest first."""
    possible = [action for cls in OFFERED if not (action := cls(viewer, order)).get_violations()]
    if possible and isinstance(possible[0], Capture) and units_to_cancel(order):
        possible[0] = CaptureItems(viewer, order)
    allowed = [action for action in possible if action.has_permission()]
    fulfilling = [action for action in allowed if action.slug in FULFILMENT_ACTIONS]
    main = next((action for action in fulfilling if not action.warning()), None)
    links = [
        ActionLink(
            label=action.title,
            url=viewer.url(action.slug, order_id=order.id),
            is_main=action is main,
            is_destructive=action.is_destructive,
        )
        for action in allowed
    ]
    if url := edit_shipping_url(viewer, order):
        links.append(ActionLink(label=EditShipping.title, url=url))
    others: dict[str, list[str]] = {}
    for action in possible:
        if not action.has_permission():
            others.setdefault(action.allowed_roles, []).append(action.phrase or action.slug)
    return links + [
        ActionLink(label=f"{role} can {get_text_list([*dict.fromkeys(verbs)], 'or')} this.")
        for role, verbs in others.items()
    ]


def edit_shipping_url(viewer: Viewer, order: Order | None) -> str:
    """Return the URL of the Edit shipping form, or "" if the viewer cannot use it."""
    if order is None or not EditShipping(viewer, order).is_offered():
        return ""
    return viewer.url(EditShipping.slug, order_id=order.id)
