"""Forms that decline a buyer's request, approve a return or accept an address change."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from django import forms
from django.http import HttpRequest, HttpResponse
from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.base.geography.addresses import place_of
from orders.core.messages.wording import address_lines
from orders.core.request_results import RequestResult
from orders.core.rules.request_rules import is_open
from orders.models import OrderRequest
from orders.order_requests.accept_request import Decision, accept_request
from orders.order_requests.acceptance import (
    Options,
    acceptance_obstacle,
)
from orders.order_requests.approve_return import approval_obstacle, approve_return
from orders.order_requests.decline_request import decline_request
from orders.order_requests.records import request_of
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.actions import serve
from orders.ui.forms.order_actions import OrderAction
from orders.ui.viewer import Viewer


class MessageForm(ActionForm):
    message = forms.CharField(
        label="Message to the buyer (optional)",
        required=False,
        max_length=500,
        widget=forms.Textarea({"rows": 3}),
        help_text="The buyer and their assistant can read it.",
    )


class RequestAction(OrderAction):
    """A decision on one of the order's requests."""

    permission = "orders.refund_order"

    def __init__(self, viewer: Viewer, request: OrderRequest) -> None:
        super().__init__(viewer, request.order)
        self.read(request)

    @classmethod
    def of(cls, viewer: Viewer, request: OrderRequest) -> RequestAction:
        """Return the action for the request's type."""
        return cls(viewer, request)

    def read(self, request: OrderRequest) -> None:
        self.request, self.result = request, RequestResult(request)

    def reload(self) -> None:
        """Read the state after an attempt, for the message or the next form."""
        self.row = self.viewer.order(self.row.id)
        self.read(request_of(self.row, self.request.id))

    @property
    def url(self) -> str:
        return self.viewer.url(self.slug, order_id=self.row.id, request_id=self.request.id)

    def has_permission(self) -> bool:
        """An address change needs the same permission as editing the address."""
        return (
            self.viewer.has_permission("orders.ship_order")
            if self.result.address
            else super().has_permission()
        )

    def summary_rows(self) -> list[tuple[str, Any]]:
        requested = [
            ("Withdrawal received", self.result.received_at if self.request.withdrawal else ""),
            (
                "Withdrawn" if self.request.withdrawal else f"To {self.request.type}",
                ", ".join(self.result.items),
            ),
            ("Requested address", ", ".join(self.result.address)),
            ("Reason", self.request.reasons),
        ]
        return [*super().summary_rows(), *(fact for fact in requested if fact[1])]

    def notice(self) -> str:
        return ""


class MessageAction(RequestAction):
    """A decision whose only option is a message to the buyer."""

    form_class = MessageForm
    decide: Callable[..., ActionResponse]

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        try:
            return self.decide(
                claim=claim,
                request_id=self.request.id,
                message=form_data["message"],
                now=timezone.now(),
            )
        finally:
            self.reload()


class DeclineRequest(MessageAction):
    slug, route = "decline-order-request", "decline_request"
    decide = staticmethod(decline_request)

    @property
    def title(self) -> str:
        return f"Decline {self.result.noun}"

    def get_violations(self) -> list[str]:
        return [] if is_open(self.request) else [f"The request is already {self.result.status}."]

    def get_effects(self) -> list[str]:
        if self.request.withdrawal:
            return [
                "A valid withdrawal needs no consent.",
                "Decline only if the right does not apply or has expired, and tell the buyer why.",
            ]
        if self.request.approved_at:
            return ["You approved this return. Tell the buyer why nothing is refunded."]
        return ["The order and its payment do not change."]

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        return f"The {self.result.noun} is declined."


class ApproveReturn(MessageAction):
    slug, route = "approve-return", "approve_return"
    decide = staticmethod(approve_return)
    title = "Approve return"
    effects = [
        "The buyer is asked to send the items back. Use the message to say where and how.",
        "No money moves until you record their arrival.",
    ]
    success_message = "The return is approved. Refund it when the items arrive."

    def get_violations(self) -> list[str]:
        return list(filter(None, [approval_obstacle(self.result)]))


class AcceptAddress(RequestAction):
    slug, route, form_class = "accept-order-request", "accept_request", MessageForm
    title = "Accept address change"
    effects = [
        "Unshipped items go to the requested address. The total, tax and shipping cost stay.",
        "Your provider's seller protection may cover only the address given with the payment.",
    ]
    success_message = "The order has the new address."

    def get_violations(self) -> list[str]:
        return list(filter(None, [acceptance_obstacle(self.request, None)]))

    def summary_rows(self) -> list[tuple[str, Any]]:
        current = ", ".join(address_lines(self.row.shipping_address))
        return [*super().summary_rows(), ("Current address", current or "None")]

    def notice(self) -> str:
        old, new = place_of(self.row.shipping_address), place_of(self.request.shipping_address)
        if old.get("state") in (None, new.get("state")):
            return ""
        return "The address is in another state or region, where tax and shipping rates may differ."

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        decision = Decision(options=Options(), message=form_data["message"])
        try:
            return accept_request(
                claim=claim, request_id=self.request.id, decision=decision, now=timezone.now()
            )
        finally:
            self.reload()


@dataclass(frozen=True)
class RequestView:
    """The page of a decision, in both UIs."""

    action: type[RequestAction]

    def __call__(
        self, request: HttpRequest, viewer: Viewer, order_id: str, request_id: str
    ) -> HttpResponse:
        return serve(
            request, self.action.of(viewer, request_of(viewer.order(order_id), request_id))
        )
