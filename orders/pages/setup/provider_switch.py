"""Disable or enable a payment provider."""

from __future__ import annotations

from typing import Any, ClassVar

from django.http import Http404
from django.utils import timezone

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from orders.core.responses import success_response
from orders.handlers.modes import offered_handlers
from orders.handlers.registry import label_of
from orders.merchants.set_provider import set_provider_disabled
from orders.models import ProviderCredential
from orders.pages.setup.checklist import SECTION
from orders.payments.retries.keys import Change, respond_once
from orders.ui.forms.actions import Action
from orders.ui.spending.actions import own_merchant
from orders.ui.viewer import Viewer


def connected_provider(viewer: Viewer, handler: str) -> ProviderCredential:
    row = ProviderCredential.of(own_merchant(viewer), handler)
    if not row.sealed:
        raise Http404
    return row


class SwitchProvider(Action[ProviderCredential]):
    """An idempotent action, so a resubmitted form cannot undo a later change."""

    permission, section, subject_label = "orders.set_provider", SECTION, "Setup"
    disables: ClassVar[bool]
    back_name = "setup"

    @property
    def label(self) -> str:
        return label_of(self.row.handler)

    @property
    def title(self) -> str:
        return f"{'Disable' if self.disables else 'Enable'} {self.label}"

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        now = timezone.now()

        def change(key: ClaimedKey | None) -> Change:
            set_provider_disabled(
                merchant_id=self.merchant_id,
                handler=self.row.handler,
                disabled=self.disables,
                actor=claim.actor,
                now=now,
            )
            return Change(response=success_response({}))

        return respond_once(claim, change, now=now)

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        return f"{self.label} was {'disabled' if self.disables else 'enabled'}."


class DisableProvider(SwitchProvider):
    route, disables = "disable_provider", True

    def get_effects(self) -> list[str]:
        return [
            f"Sarvex will reject new payments, payouts and cards at {self.label}.",
            (
                "Payments in progress will finish, and issued cards keep working. You can still"
                " capture, void and refund earlier payments, and Sarvex keeps reconciling them."
            ),
        ]

    def notice(self) -> str:
        is_last = offered_handlers(self.row.merchant) == [self.row.handler]
        return "Agents will have no way to pay until you enable a provider." if is_last else ""


class EnableProvider(SwitchProvider):
    route, disables = "enable_provider", False
    needs_password = True

    def get_effects(self) -> list[str]:
        return [f"Sarvex will accept new payments at {self.label} with the stored credentials."]
