"""Routes of the spending pages, below `spending/` in both UIs."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from django.urls import register_converter
from django.urls.converters import StringConverter

from orders.ui.forms.actions import ActionView
from orders.ui.spending import approvals, card_pages, mandate_pages, payout_pages
from orders.ui.spending.actions import SpendingAction, own_merchant
from orders.ui.spending.assistants import DisconnectAssistant, find_connection
from orders.ui.spending.beneficiary_action import CreateBeneficiary
from orders.ui.spending.card_actions import CARD_ACTIONS, CreateCard
from orders.ui.spending.mandate_actions import MANDATE_ACTIONS, CreateMandate
from orders.ui.viewer import SharedView

Route = tuple[str, str, SharedView[...]]

for _prefix in ("mnd", "mut", "crd", "ben", "pyt", "ci", "con"):
    _regex = f"{_prefix}_[0-9a-f]{{32}}"
    register_converter(type("Id", (StringConverter,), {"regex": _regex}), f"{_prefix}-id")

MANDATE = "mandates/<mnd-id:mandate_id>"
CARD = "cards/<crd-id:card_id>"
APPROVAL = "approvals/<ci-id:intent_id>"


def _actions(
    base: str, actions: Iterable[type[SpendingAction[Any]]], find: Callable[..., Any]
) -> list[Route]:
    """Return a route for each action, named by the verb that its URL name begins with."""
    return [
        (f"{base}/{action.name.partition('-')[0]}", action.name, ActionView(action, find))
        for action in actions
    ]


SPENDING: list[Route] = [
    ("mandates", "mandates", mandate_pages.mandate_list),
    (MANDATE, "mandate", mandate_pages.mandate_page),
    (f"{MANDATE}/reports/<mut-id:mutation_id>", "mandate-report", mandate_pages.stop_report),
    *_actions("mandates", [CreateMandate], own_merchant),
    *_actions(MANDATE, MANDATE_ACTIONS, mandate_pages.find_mandate),
    ("cards", "cards", card_pages.card_list),
    (CARD, "card", card_pages.card_page),
    *_actions("cards", [CreateCard], own_merchant),
    *_actions(CARD, CARD_ACTIONS, card_pages.find_card),
    ("beneficiaries", "beneficiaries", payout_pages.beneficiary_list),
    ("beneficiaries/<ben-id:beneficiary_id>", "beneficiary", payout_pages.beneficiary_page),
    *_actions("beneficiaries", [CreateBeneficiary], own_merchant),
    ("payouts", "payouts", payout_pages.payout_list),
    ("payouts/<pyt-id:payout_id>", "payout", payout_pages.payout_page),
    ("approvals", "approvals", approvals.approval_list),
    (APPROVAL, "approval", approvals.approval_page),
    *_actions(APPROVAL, approvals.DECISIONS, approvals.find_intent),
    (
        "assistants/<con-id:connection_id>/disconnect",
        "disconnect-assistant",
        ActionView(DisconnectAssistant, find_connection),
    ),
]
