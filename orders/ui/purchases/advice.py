"""Adapt a purchase's advice to the viewer, naming the role to ask for restricted actions."""

from __future__ import annotations

import re
from typing import NamedTuple

from orders.core.purchase_status.flags import StatusFlag
from orders.core.purchase_status.states import PurchaseState
from orders.ui.viewer import Viewer


class Action(NamedTuple):
    """`staff` is the group to ask in the back office."""

    permission: str
    staff: str = "finance"
    is_for_members: bool = True


REFUND, VOID = Action("orders.refund_order", "support"), Action("orders.void_order")
SHIP = Action("orders.ship_order", "support")
UNDO_DUPLICATE = "refund or void one order"
# The phrases that name an action in advice. Case matters: "Do not ship" is not an action.
ACTIONS = {
    "Capture the payment": Action("orders.capture_order"),
    "void the order": VOID,
    "Confirm the order": Action("orders.confirm_order", "support"),
    "Ship the": SHIP,
    "Choose “Mark collected”": SHIP,
    "Add it with “Edit shipping”": SHIP,
    "Add them with “Edit shipping”": SHIP,
    "Assign it to items": Action("orders.refund_order_without_limit"),
    "Decide on the request": REFUND,
    "Refund the buyer": REFUND,
    "refund it": REFUND,
    "Refund it again": REFUND,
    UNDO_DUPLICATE: REFUND,
    "pay the buyer directly": Action("orders.refund_order_without_limit"),
    "choose “Not a duplicate”": Action("orders.add_intendedrepeat"),
    "Create the order": Action("orders.resolve_operation", is_for_members=False),
}
_PHRASE = re.compile("|".join(map(re.escape, ACTIONS)))


def advice_for(state: PurchaseState, viewer: Viewer) -> str:
    actions = ACTIONS | {UNDO_DUPLICATE: VOID} if state.code == StatusFlag.AUTHORISED else ACTIONS
    return adapt_advice(state.advice, viewer, actions)


def adapt_advice(advice: str, viewer: Viewer, actions: dict[str, Action] = ACTIONS) -> str:
    """Return the advice, with words such as "ask finance to" where they are needed."""
    return ". ".join(_delegated(sentence, actions, viewer) for sentence in advice.split(". "))


def _delegated(sentence: str, actions: dict[str, Action], viewer: Viewer) -> str:
    named_roles = set[str]()

    def reword(match: re.Match[str]) -> str:
        phrase = match[0]
        if not (role := _role_to_ask(actions[phrase], viewer)):
            return phrase
        if role in named_roles:
            return f"to {phrase}"
        named_roles.add(role)
        ask = "Ask" if phrase[0].isupper() else "ask"
        return f"{ask} {role} to {phrase[0].lower()}{phrase[1:]}"

    return _PHRASE.sub(reword, sentence)


def _role_to_ask(action: Action, viewer: Viewer) -> str:
    if not (viewer.is_staff or action.is_for_members):
        return "Sarvex staff"
    if viewer.has_permission(action.permission):
        return ""
    return action.staff if viewer.is_staff else "a manager"
