"""The action buttons on a purchase page, and hints for actions that need another role."""

from __future__ import annotations

from dataclasses import dataclass

from django.utils.text import get_text_list

from orders.models import Order
from orders.ui.forms.assign_step import Assign
from orders.ui.forms.capture_items_step import CaptureItems
from orders.ui.forms.item_refund_steps import CancelOrder, RefundItems
from orders.ui.forms.order_steps import Capture, Confirm, OrderStep, Void
from orders.ui.forms.receipt_step import SendReceipt
from orders.ui.forms.refund_step import Refund
from orders.ui.forms.ship_step import Ship
from orders.ui.forms.shipping_step import EditShipping
from orders.ui.viewer import Viewer

# The likeliest first.
OFFERED: list[type[OrderStep]] = [
    Capture,
    Confirm,
    Ship,
    Assign,
    Refund,
    CancelOrder,
    Void,
    SendReceipt,
]
# Editing shipping is a plain link after the buttons, and a form by item is a tab of its form.
ORDER_STEPS: list[type[OrderStep]] = [*OFFERED, CaptureItems, RefundItems, EditShipping]

# The actions that advance fulfilment.
LEADS_ON = {"capture", "confirm", "ship"}


@dataclass(frozen=True, slots=True, kw_only=True)
class Offer:
    """An action that is currently possible on an order.

    If the viewer lacks permission, `address` is empty and `words` names the roles that have it.
    `is_main` marks the primary action, and `is_grave` marks one that returns money.
    """

    words: str
    address: str = ""
    is_main: bool = False
    is_grave: bool = False


def steps_for(viewer: Viewer, order: Order) -> list[Offer]:
    """Return the order's available actions for this viewer, the likeliest first."""
    classes = [*OFFERED, RefundItems] if order.is_free else OFFERED  # it has no Refund form
    possible = [action for cls in classes if not (action := cls(viewer, order)).obstacles()]
    allowed = [action for action in possible if action.may()]
    fulfilling = [action for action in allowed if action.verb in LEADS_ON]
    main = next((action for action in fulfilling if not action.warning()), None)
    offers = [
        Offer(
            words=action.title,
            address=viewer.address(action.verb, order_id=order.id),
            is_main=action is main,
            is_grave=action.is_grave,
        )
        for action in allowed
    ]
    others: dict[str, list[str]] = {}
    for action in possible:
        if not action.may():
            others.setdefault(action.who, []).append(action.phrase or action.verb)
    return offers + [
        Offer(words=f"{role} can {get_text_list([*dict.fromkeys(verbs)], 'or')} this.")
        for role, verbs in others.items()
    ]


def edit_shipping_url(viewer: Viewer, order: Order | None) -> str:
    """Return the URL of the Edit shipping form, or "" if the viewer cannot use it."""
    if order is None or not EditShipping(viewer, order).is_offered():
        return ""
    return viewer.address(EditShipping.verb, order_id=order.id)
