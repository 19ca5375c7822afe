"""Action forms that create, freeze, unfreeze and close a card, and release its holds."""

from __future__ import annotations

from typing import Any

from django import forms
from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.cards.change_card import close_card, freeze_card, unfreeze_card
from orders.cards.create_card import create_card
from orders.cards.release_hold import release_hold
from orders.core.rules.mandate_rules import why_unusable
from orders.currencies import format_amount
from orders.models import Card, Mandate
from orders.ui.forms.action_forms import ActionForm
from orders.ui.spending.actions import INCREASE_PERMISSION, CreateAction, SpendingAction
from orders.ui.spending.labels import card_name, mandate_name

Status, Reason = Card.Status, Card.FrozenReason
ISSUER = "stripe"
CAN_BE_CAPTURED = "Payments that were already authorised can still be captured."


def allows_cards(mandate: Mandate) -> bool:
    """Whether a card can be created under the mandate now. `create_card` decides under its lock."""
    is_in_scope = not mandate.skus and (not mandate.handlers or ISSUER in mandate.handlers)
    is_usable = why_unusable(mandate, now=timezone.now()) is None
    return is_in_scope and is_usable and not mandate.owner_id


def _mandates(merchant_id: str) -> list[Mandate]:
    mandates = Mandate.unended(merchant_id, timezone.now()).filter(owner=None)
    return list(filter(allows_cards, mandates.order_by("-id")))


class CardForm(ActionForm):
    mandate = forms.ChoiceField(help_text="The card can spend only within this mandate's limits.")
    cardholder = forms.RegexField(
        r"^[A-Za-z][0-9A-Za-z_-]*\Z",
        strip=True,
        max_length=255,
        help_text="The ID of a cardholder in Stripe Issuing (ich_…).",
        error_messages={"invalid": "Enter the cardholder's ID, not its name."},
    )

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        field: Any = self.fields["mandate"]
        field.choices = [("", "Choose")] + [
            (mandate.id, f"{mandate_name(mandate)} (…{mandate.id[-6:]})")
            for mandate in _mandates(self.action.merchant_id)
        ]


class CreateCard(CreateAction):
    name, route, list_name = "create-card", "create_card", "cards"
    title, submit_label = "New card", "Create the card"
    form_class = CardForm
    effects = ["Stripe issues a virtual card. Sarvex never sees its number."]
    success_message = "The card is created."

    def get_violations(self) -> list[str]:
        if _mandates(self.row.id):
            return []
        return ["A card needs an active mandate that allows Stripe and lists no SKUs."]

    def initial(self) -> dict[str, Any]:
        latest = self.row.cards.exclude(reference="").order_by("-id").first()
        return {"cardholder": latest.cardholder} if latest else {}

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        return create_card(
            claim=claim,
            mandate_id=form_data["mandate"],
            cardholder=form_data["cardholder"],
            handler=ISSUER,
            now=timezone.now(),
        )

    def get_unknown_message(self, form_data: dict[str, Any]) -> str:
        return "Stripe has not confirmed the card yet. Sarvex is checking; do not create it again."


class CardAction(SpendingAction[Card]):
    """An action on an existing card."""

    permission = "orders.freeze_card"

    @property
    def subject_label(self) -> str:
        return card_name(self.row)

    def summary_rows(self) -> list[tuple[str, Any]]:
        mandate = mandate_name(self.row.mandate)
        return [*self.merchant_rows(), ("Card", self.subject_label), ("Mandate", mandate)]

    def get_violations(self) -> list[str]:
        if self.row.status == Status.FAILED:
            return ["The card was never issued."]
        if self.row.status == Status.EXPIRED:
            return ["The card has expired."]
        return ["The card is already closed."] if self.row.target == Card.Target.CLOSED else []

    def get_unknown_message(self, form_data: dict[str, Any]) -> str:
        return "Sarvex now declines the card's payments. Stripe has not confirmed the change yet."


class FreezeCard(CardAction):
    name, route = "freeze-card", "freeze_card"
    title, submit_label = "Freeze", "Freeze the card"
    effects = ["New payments are declined until a manager unfreezes the card.", CAN_BE_CAPTURED]
    success_message = "The card was frozen."

    def get_violations(self) -> list[str]:
        """Allow it after a freeze that would end without a manager."""
        is_temporary = self.row.frozen_reason in (Reason.MANDATE, Reason.PROVIDER)
        is_frozen = self.row.target == Card.Target.FROZEN and not is_temporary
        return super().get_violations() or (["The card is already frozen."] if is_frozen else [])

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        return freeze_card(claim=claim, card_id=self.row.id, now=timezone.now())


class UnfreezeCard(CardAction):
    name, route, permission = "unfreeze-card", "unfreeze_card", INCREASE_PERMISSION
    title, submit_label = "Unfreeze", "Unfreeze the card"
    needs_password = True
    effects = ["The card can spend within its mandate's limits again."]
    success_message = "The card was unfrozen."

    def get_violations(self) -> list[str]:
        if error := why_unusable(self.row.mandate, now=timezone.now()):
            return [error.reason]
        is_frozen = self.row.status in (Status.FROZEN, Status.FREEZE_PENDING)
        return super().get_violations() or ([] if is_frozen else ["The card is not frozen."])

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        return unfreeze_card(claim=claim, card_id=self.row.id, now=timezone.now())

    def get_unknown_message(self, form_data: dict[str, Any]) -> str:
        return "Stripe has not confirmed the change yet. Until then, payments are declined."


class CloseCard(CardAction):
    name, route = "close-card", "close_card"
    title, submit_label, is_destructive = "Close", "Close the card", True
    effects = ["New payments are declined permanently. You cannot undo this.", CAN_BE_CAPTURED]
    success_message = "The card was closed."

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        return close_card(claim=claim, card_id=self.row.id, now=timezone.now())


class HoldForm(ActionForm):
    authorization = forms.ChoiceField(label="Hold")

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        card, zone = self.action.row, self.action.viewer.clock.zone
        kept = card.authorizations.exclude(hold_ends_at=None).order_by("id")
        field: Any = self.fields["authorization"]
        field.choices = [
            (
                hold.id,
                (
                    f"{hold.seller or 'Unknown seller'}, {format_amount(hold.held, card.currency)},"
                    f" {hold.created_at.astimezone(zone):%-d %b %Y}"
                ),
            )
            for hold in kept
            # A form that is sent again stays valid, so that it replays its result.
            if hold.held or hold.id == self.data.get("authorization")
        ]


class ReleaseHold(CardAction):
    name, route, permission = "release-hold", "release_card_hold", INCREASE_PERMISSION
    title, submit_label = "Release a hold", "Release the hold"
    form_class = HoldForm
    needs_password = True
    effects = [
        "The agent can spend the amount again.",
        "The seller can still capture it, which may exceed the mandate's limits.",
    ]
    success_message = "The hold was released."

    def get_violations(self) -> list[str]:
        kept = self.row.authorizations.filter(held__gt=0, hold_ends_at__isnull=False)
        return [] if kept.exists() else ["No amount is held for a late capture."]

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        return release_hold(
            claim=claim, authorization_id=form_data["authorization"], now=timezone.now()
        )


CARD_ACTIONS: list[type[CardAction]] = [FreezeCard, UnfreezeCard, ReleaseHold, CloseCard]
