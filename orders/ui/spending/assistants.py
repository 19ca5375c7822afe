"""A buyer's assistants and their budgets, and the action that disconnects one."""

from __future__ import annotations

from typing import Any

from django.db.models import F
from django.utils import timezone

from idempotency.responses import Claim
from orders.base.emails import spellings
from orders.buyers.budgets import budgets_of
from orders.buyers.connections import disconnect
from orders.clock import database_now
from orders.core.spending.mandate_usage import read_usages, status_of
from orders.errors import first_or_404
from orders.models import Connection, Mandate
from orders.search.lookups import checkouts_of_buyer
from orders.ui.forms.actions import Action
from orders.ui.spending.bars import main_bar
from orders.ui.viewer import Viewer

MAX_ASSISTANTS = 50


def assistants_of(email: str, merchant_id: str, viewer: Viewer) -> list[dict[str, Any]]:
    """Return the assistants of the buyer with this email, the connected ones first."""
    emails = {spelling.lower() for spelling in spellings(email)} - {""}
    rows = Connection.objects.filter(buyer__merchant=merchant_id, buyer__email__in=emails)
    connections = list(
        rows.select_related("buyer").order_by(F("revoked_at").desc(nulls_first=True), "-id")[
            :MAX_ASSISTANTS
        ]
    )
    if not connections:
        return []
    agents = [connection.agent for connection in connections]
    mandates = Mandate.objects.filter(merchant=merchant_id, agent__in=agents, owner__isnull=False)
    budgets = list(mandates.order_by("-id"))
    usages = read_usages((budget.id for budget in budgets), now=database_now())
    return [
        {
            "connection": connection,
            "budgets": [
                (budget, status_of(budget, usages[budget.id]), main_bar(budget, usages[budget.id]))
                for budget in budgets
                if budget.agent == connection.agent
            ],
            "may_disconnect": DisconnectAssistant(viewer, connection).is_offered(),
        }
        for connection in connections
    ]


def find_connection(viewer: Viewer, connection_id: str) -> Connection:
    rows = Connection.objects.select_related("buyer").filter(id=connection_id)
    if viewer.merchant is not None:
        rows = rows.filter(buyer__merchant=viewer.merchant)
    return first_or_404(rows, "No such assistant.")


class DisconnectAssistant(Action[Connection]):
    """End a buyer's connection. A repeat changes nothing, so it needs no idempotency key."""

    route, permission, section = "disconnect_assistant", "orders.stop_mandate", "orders"
    title, submit_label, is_destructive = "Disconnect assistant", "Disconnect the assistant", True
    subject_label = "Customer"
    effects = [
        (
            "The assistant's budgets are revoked at once, and it loses its access within"
            " seconds. Its saved payment methods are queued for removal at the provider."
            " Payments that were already submitted can still complete."
        ),
        "You cannot undo this, but the buyer can connect the assistant again.",
    ]

    @property
    def merchant_id(self) -> str:
        return self.row.buyer.merchant_id

    @property
    def back(self) -> str:
        email = self.row.buyer.email
        checkouts = checkouts_of_buyer(email, merchants=[self.merchant_id]) if email else []
        if not checkouts:
            return self.viewer.url("purchases")
        return self.viewer.url("customer", purchase_id=checkouts[0].id)

    def get_violations(self) -> list[str]:
        return ["The assistant is already disconnected."] if self.row.revoked_at else []

    def summary_rows(self) -> list[tuple[str, Any]]:
        return [
            *([("Merchant", self.merchant_id)] if self.viewer.is_staff else []),
            ("Buyer", self.row.buyer.email or "Erased"),
            ("Assistant", self.row.label),
            ("Connected", self.viewer.clock.exact(self.row.created_at)),
            ("Budgets", budgets_of(self.row).count()),
        ]

    def perform(self, form_data: dict[str, Any], claim: Claim) -> str:
        disconnect(self.row.id, actor=claim.actor, now=timezone.now())
        return f"{self.row.label} is disconnected, and has no budget."
