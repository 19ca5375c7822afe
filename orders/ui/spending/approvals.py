"""List, show, approve and reject confirmation intents."""

from __future__ import annotations

import json
from typing import Any

from django.db.models import QuerySet
from django.http import HttpRequest, HttpResponse
from django.utils import timezone
from django.views.decorators.http import require_safe

from idempotency.responses import ActionResponse, Claim
from orders.core.spending.payment_approvals import why_not_payable
from orders.mandates.confirmations import approve_confirmation, reject_confirmation
from orders.models import ConfirmationIntent, Operation
from orders.purchases.history_texts import actor_name
from orders.ui.spending.actions import INCREASE_PERMISSION, SpendingAction, action_links
from orders.ui.spending.lists import find, list_page, render, render_list
from orders.ui.spending.requested import request_rows, title_of
from orders.ui.viewer import Viewer

Status = ConfirmationIntent.Status


def pending(intents: QuerySet[ConfirmationIntent]) -> QuerySet[ConfirmationIntent]:
    """Return the intents that can be approved now."""
    return intents.filter(status=Status.PENDING, expires_at__gt=timezone.now())


def find_intent(viewer: Viewer, intent_id: str) -> ConfirmationIntent:
    return find(viewer, ConfirmationIntent.objects.all(), intent_id)


class Decision(SpendingAction[ConfirmationIntent]):
    """A decision that is possible while the intent has one of the statuses in `sources`."""

    permission = INCREASE_PERMISSION
    sources: tuple[str, ...]

    @property
    def subject_label(self) -> str:
        return title_of(self.row)

    def summary_rows(self) -> list[tuple[str, Any]]:
        return [
            ("Request", self.subject_label),
            ("Requested by", actor_name(self.row.actor)),
            *request_rows(self.row, self.viewer),
        ]

    def get_violations(self) -> list[str]:
        status = self.row.status_at(timezone.now())
        return [] if status in self.sources else [f"This request is already {status}."]


class Approve(Decision):
    name, route, sources = "approve-request", "approve_confirmation", (Status.PENDING,)
    title, submit_label = "Approve", "Approve this request"
    needs_password = True
    success_message = "The request was approved."

    def get_violations(self) -> list[str]:
        reason = why_not_payable(self.row, now=timezone.now())
        return super().get_violations() or ([reason] if reason else [])

    def get_effects(self) -> list[str]:
        if self.row.is_payment:
            return [
                (
                    "Approving sends no money. It allows this payment once, when the agent tries"
                    " again. The approval lasts up to a day, and the mandate's limits still apply."
                )
            ]
        return ["The API key can then send exactly this request, once, within ten minutes."]

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        return approve_confirmation(claim=claim, now=timezone.now())


class Reject(Decision):
    name, route = "reject-request", "reject_confirmation"
    title, submit_label, is_destructive = "Reject", "Reject this request", True
    sources = (Status.PENDING, Status.APPROVED)
    success_message = "The request was rejected."

    def get_effects(self) -> list[str]:
        return (
            ["The agent cannot request this payment again for a week."]
            if self.row.is_payment
            else []
        )

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        return reject_confirmation(claim=claim, now=timezone.now())


DECISIONS: list[type[Decision]] = [Approve, Reject]


@require_safe
def approval_list(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    page, now = list_page(request, viewer, ConfirmationIntent.for_listing()), timezone.now()
    rows = [(intent, title_of(intent), intent.status_at(now)) for intent in page.rows]
    return render_list(request, viewer, "approvals", [], page=page, rows=rows)


@require_safe
def approval_page(request: HttpRequest, viewer: Viewer, intent_id: str) -> HttpResponse:
    """Show the exact request and its decision."""
    intent = find_intent(viewer, intent_id)
    return render(
        request,
        viewer,
        "approval",
        title=title_of(intent),
        intent=intent,
        status=intent.status_at(timezone.now()),
        obstacle=why_not_payable(intent, now=timezone.now()),
        result_id=_result_id(intent),
        facts=request_rows(intent, viewer),
        body=json.dumps(intent.body, indent=2, ensure_ascii=False),
        action_links=action_links(viewer, intent, DECISIONS),
    )


def _result_id(intent: ConfirmationIntent) -> str:
    if intent.is_payment and intent.used_for:
        return Operation.objects.get(id=intent.used_for).subject_id
    return intent.subject or intent.used_for
