"""Action forms that create, change, replace, suspend, resume and revoke a mandate."""

from __future__ import annotations

from typing import Any, ClassVar

from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.base.mandate_terms import TERMS, Terms
from orders.clock import database_now
from orders.core.spending.budget_pauses import LIFTED_BY_MERCHANT, pauses_of
from orders.core.spending.mandate_usage import read_usage
from orders.errors import Invalid
from orders.mandates.change_limits import (
    CHANGE_MANDATE,
    OWNER_ONLY,
    change_limits,
    is_wider,
    why_ended,
)
from orders.mandates.change_mandate import (
    RESUME,
    REVOKE,
    SUSPEND,
    change_mandate,
    why_only_buyer_resumes,
)
from orders.mandates.create_mandate import create_mandate
from orders.merchants.mandate_requirement import agent_names
from orders.models import Mandate
from orders.purchases.actors import agent_name
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.actions import Button
from orders.ui.forms.claims import earlier_request
from orders.ui.forms.fields import amount_on_button
from orders.ui.spending.actions import INCREASE_PERMISSION, CreateAction, SpendingAction
from orders.ui.spending.bars import main_bar
from orders.ui.spending.labels import mandate_name
from orders.ui.spending.mandate_form import (
    AMOUNT_LIMITS,
    AMOUNTS,
    LimitsForm,
    MandateForm,
    form_values,
    limit_values,
)
from orders.ui.spending.mandate_history import stops_of
from orders.ui.spending.mandate_terms import limit_rows

Status = Mandate.Status
REVOKED = "The mandate is revoked."
NOT_REPLACEABLE = "This mandate is a buyer's budget, so it cannot be replaced."
CAN_COMPLETE = (
    "Queued payments are cancelled. Payments that were already submitted can still complete;"
    " the next page lists them."
)


def _button(label: str, form: ActionForm) -> Button:
    """Ask for confirmation if there is no amount limit, or one is ambiguous, such as 1.000."""
    if not form.is_valid():
        return Button(label=label)
    assert isinstance(form, LimitsForm)
    currency = form.currency_code
    typed = {name: form.data[name].strip() for name in AMOUNTS if form.cleaned_data.get(name)}
    if typed.keys().isdisjoint(AMOUNT_LIMITS):
        return Button(
            label=f"{label} without an amount limit",
            explanation="With these terms, the agent can spend any amount.",
        )
    unclear = [
        f"approval above {amount}"
        if name == "approval_above"
        else f"{amount} {TERMS[name].label.lower()}"
        for name, text in typed.items()
        if (amount := amount_on_button(text, currency)) != f"{text} {currency.upper()}"
    ]
    if unclear:
        return Button(
            label=f"{label} with {' and '.join(unclear)}", explanation="Check the amounts."
        )
    return Button(label=label)


def _create(
    form_data: dict[str, Any], claim: Claim, *, replaces_id: str | None = None
) -> ActionResponse:
    fields = {name: value for name, value in form_data.items() if name not in ("intent", "seen")}
    terms = Terms(**fields, replaces_id=replaces_id)
    return create_mandate(
        claim=claim, terms=terms, expected_limits=form_data.get("seen"), now=timezone.now()
    )


class CreateMandate(CreateAction):
    name, route, list_name = "create-mandate", "create_mandate", "mandates"
    title, submit_label = "New mandate", "Create the mandate"
    form_class, template = MandateForm, "people/spending/mandate_form.html"

    def get_violations(self) -> list[str]:
        if agent_names(self.row.id):
            return []
        return ["A mandate belongs to an agent. Create an agent key on the API keys page first."]

    def initial(self) -> dict[str, Any]:
        return {"currency": self.row.currency, "time_zone": self.row.time_zone}

    def button(self, form: ActionForm) -> Button:
        return _button(self.submit_label, form)

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        return _create(form_data, claim)

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        return "The mandate is created. Give its ID to the agent."


class MandateAction(SpendingAction[Mandate]):
    """An action on an existing mandate."""

    @property
    def subject_label(self) -> str:
        return mandate_name(self.row)

    def summary_rows(self) -> list[tuple[str, Any]]:
        bar = main_bar(self.row, read_usage(self.row.id, now=database_now()))
        return [
            *self.merchant_rows(),
            ("Agent", agent_name(self.row.agent)),
            (bar.title, ", ".join(part.text for part in bar.parts)),
        ]

    def get_violations(self) -> list[str]:
        return [REVOKED] if self.row.status == Status.REVOKED else []


class ChangeLimits(MandateAction):
    """Change the limits that the user edited, and leave the others as they now are."""

    name, route, permission = "change-mandate", CHANGE_MANDATE, INCREASE_PERMISSION
    submit_label = "Save the mandate"
    form_class, template = LimitsForm, "people/spending/limits_form.html"
    needs_password, exemption_help = True, "You do not need it to lower or add a limit."

    @property
    def title(self) -> str:
        return "Lower limits" if self.row.owner_id else "Change limits"

    def only_restricts(self, form_data: dict[str, Any]) -> bool:
        """Compare with the limits shown, which `change_limits` verifies under its lock."""
        snapshot = form_data["seen"]
        return not any(is_wider(form_data[name], than=snapshot[name]) for name in snapshot)

    def get_violations(self) -> list[str]:
        reason = why_ended(self.row, now=timezone.now())
        return [reason] if reason else []

    def summary_rows(self) -> list[tuple[str, Any]]:
        return [*super().summary_rows(), *limit_rows(self.row)]

    def get_effects(self) -> list[str]:
        return [
            (
                "The new limits apply at once, and money that is already spent or held counts"
                " towards them. The mandate keeps its ID and its cards."
            ),
            *([OWNER_ONLY] if self.row.owner_id else []),
        ]

    def initial(self) -> dict[str, Any]:
        return limit_values(self.row)

    def button(self, form: ActionForm) -> Button:
        return _button(self.submit_label, form)

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        snapshot = form_data["seen"]
        edited = {name: form_data[name] for name in snapshot if form_data[name] != snapshot[name]}
        return change_limits(
            claim=claim, limits=edited, expected_limits=snapshot, now=timezone.now()
        )

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        return "The limits are saved."


class ReportedAction(MandateAction):
    """An action that stops the mandate and then reports the payments that it could not stop."""

    def next_url(self, response: ActionResponse | str, claim: Claim) -> str:
        """Return this request's report, or the latest one if the mandate was already stopped."""
        stops = stops_of(self.row)
        entry = stops.filter(idempotency_key=claim.key).first() or stops.first()
        if entry is None:
            return self.back
        return self.viewer.url(
            "mandate-report", mandate_id=self.row.id, mutation_id=entry.mutation_id
        )


class ReplaceMandate(ReportedAction):
    """Create a mandate with changed terms and revoke this one, in one transaction."""

    name, route, permission = "replace-mandate", "replace_mandate", INCREASE_PERMISSION
    title, submit_label = "Replace", "Replace the mandate"
    form_class, template = MandateForm, CreateMandate.template
    needs_password = True

    def get_violations(self) -> list[str]:
        return [NOT_REPLACEABLE] if self.row.owner_id else super().get_violations()

    def get_effects(self) -> list[str]:
        return [
            (
                "This is a fresh start. It creates a new mandate with a new ID, and nothing spent"
                " or held so far counts towards its limits. The old mandate is revoked, which"
                " closes its cards. To keep the usage and the cards, choose Change limits."
            )
        ]

    def initial(self) -> dict[str, Any]:
        return form_values(self.row, self.viewer)

    def button(self, form: ActionForm) -> Button:
        return _button(self.submit_label, form)

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        if self.row.owner_id:
            raise Invalid(NOT_REPLACEABLE)
        is_replay = earlier_request(self.viewer, self.merchant_id, form_data["intent"])
        if self.get_violations() and not is_replay:  # a stale form would grant a second mandate
            raise Invalid("The mandate was revoked or replaced while this form was open.")
        return _create(form_data, claim, replaces_id=self.row.id)

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        return "The mandate is replaced. Give the new ID to the agent."


class StopMandate(ReportedAction):
    """Suspend or revoke a mandate."""

    action: ClassVar[str]
    permission = "orders.stop_mandate"

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        response = change_mandate(claim=claim, action=self.action, now=timezone.now())
        self.row = Mandate.objects.get(id=self.row.id)
        return response

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        """Report the stored status: a suspension does not change a revoked mandate."""
        return f"The mandate is {self.row.status}."


class SuspendMandate(StopMandate):
    name, route, action = "suspend-mandate", "suspend_mandate", SUSPEND
    title, submit_label = "Suspend", "Suspend the mandate"

    def get_violations(self) -> list[str]:
        is_suspended = self.row.status == Status.SUSPENDED and not why_only_buyer_resumes(self.row)
        return ["The mandate is already suspended."] if is_suspended else super().get_violations()

    def get_effects(self) -> list[str]:
        if self.row.owner_id:
            return [
                "Nothing new can be spent under it until a manager resumes it.",
                "The buyer cannot resume it, and their new budgets start suspended.",
                CAN_COMPLETE,
            ]
        return [
            "Nothing new can be spent under it until a manager resumes it. Its cards are frozen.",
            CAN_COMPLETE,
        ]


class RevokeMandate(StopMandate):
    name, route, action = "revoke-mandate", "revoke_mandate", REVOKE
    title, submit_label, is_destructive = "Revoke", "Revoke the mandate", True

    def get_effects(self) -> list[str]:
        if self.row.owner_id:
            removal = "The buyer's saved payment method is removed at the provider."
            return [f"Nothing new can be spent. {removal} You cannot undo this.", CAN_COMPLETE]
        return [
            "Nothing new can be spent under it, and its cards are closed. You cannot undo this.",
            CAN_COMPLETE,
        ]


class ResumeMandate(MandateAction):
    name, route, permission = "resume-mandate", "resume_mandate", INCREASE_PERMISSION
    title, submit_label = "Resume", "Resume the mandate"
    needs_password = True

    def get_violations(self) -> list[str]:
        if reason := why_only_buyer_resumes(self.row):
            return [reason]
        if self.row.has_expired(timezone.now()):
            return ["The mandate has expired. Create a new one."]
        is_active = self.row.status == Status.ACTIVE
        return ["The mandate is not suspended."] if is_active else super().get_violations()

    def summary_rows(self) -> list[tuple[str, Any]]:
        return [*super().summary_rows(), *limit_rows(self.row)]

    def get_effects(self) -> list[str]:
        if pauses_of(self.row) - LIFTED_BY_MERCHANT:
            return ["This lifts your pause. The budget stays suspended until the buyer acts too."]
        return ["The agent can spend within these limits again. Cancelled payments stay cancelled."]

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        return change_mandate(claim=claim, action=RESUME, now=timezone.now())

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        remaining = why_only_buyer_resumes(Mandate.objects.get(id=self.row.id))
        return f"Your pause is lifted. {remaining}" if remaining else "The mandate was resumed."


MANDATE_ACTIONS: list[type[MandateAction]] = [
    ChangeLimits,
    SuspendMandate,
    ResumeMandate,
    ReplaceMandate,
    RevokeMandate,
]
