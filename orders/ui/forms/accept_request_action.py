"""The form that accepts a cancellation or a return, with its refund or void."""

from __future__ import annotations

from collections import Counter
from contextlib import suppress
from dataclasses import replace
from typing import Any

from django import forms
from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.accounting.order_account import account_of
from orders.accounting.replacements import exchanged_units, resent_items
from orders.core.request_results import latest_operations
from orders.core.rules.item_rules import plan_item_refund, quantities_of
from orders.core.rules.request_rules import is_open, replaced_units, requested_units
from orders.core.rules.withdrawal_rules import units_to_send_back
from orders.currencies import format_amount
from orders.errors import ServiceError
from orders.fulfilment.restock_items import IN_STORE, is_in_store, replaced_rows
from orders.models import Operation, OrderRequest
from orders.order_requests.accept_request import Decision, accept_request
from orders.order_requests.acceptance import (
    Acceptance,
    Options,
    acceptance_obstacle,
    plan_acceptance,
)
from orders.refunds.refund_command import REPEATED, REPLACED, replacement_warning
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.actions import Button
from orders.ui.forms.fields import AmountSnapshotField
from orders.ui.forms.item_fields import chosen_items, initial_items, restock_summary
from orders.ui.forms.refund_action import WITHOUT_LIMIT
from orders.ui.forms.refund_form import (
    CALCULATE,
    RefundForm,
    asking,
    command_of,
    explain,
    initial_totals,
)
from orders.ui.forms.request_actions import AcceptAddress, MessageForm, RequestAction
from orders.ui.viewer import Viewer

REFUND, VOID = Operation.Type.REFUND, Operation.Type.VOID
CHOOSE = "Choose whether to deduct the amount."
ONLY_SOME = "This was filled in for all of the items. Clear it, or confirm that you refund it."


class AcceptForm(MessageForm, RefundForm):
    """The refund form, with a reply. A void, or a refund that is sent again, has no lines."""

    reason = None  # type: ignore[assignment]
    deduct = forms.ChoiceField(
        label="Was that amount for these items?",
        choices=[("", "Choose"), ("yes", "Yes, deduct it"), ("no", "No")],
        required=False,
    )
    refund_shipping = forms.BooleanField(
        label="Refund the shipping even if I accept fewer items", required=False
    )
    seen_type = forms.CharField(widget=forms.HiddenInput, required=False, max_length=10)
    seen_amount = AmountSnapshotField()
    seen_lines = forms.BooleanField(widget=forms.HiddenInput, required=False)

    field_order = (
        "shipping",
        "refund_shipping",
        "extra",
        "amount",
        "restock",
        "restock_returned",
        REPLACED,
        "deduct",
    )

    def __init__(self, data: Any = None, *, action: AcceptRequest, **kwargs: Any) -> None:
        super().__init__(data, action=action, **kwargs)
        self.fields.pop("despite_unassigned", None)  # `deduct` asks instead
        self.fields.pop(REPEATED, None)  # a request has one refund
        self.has_lines = action.has_lines and (not self.is_bound or bool(self["seen_lines"].data))
        if not self.has_lines:
            kept = (name for name in self.fields if name.startswith(("intent", "seen_", "message")))
            self.fields, self.lines = {name: self.fields[name] for name in kept}, []
        else:
            self.show_only_if("deduct", condition=self.account.amount_unassigned > 0)
            self.show_only_if("refund_shipping", condition=action.shipping > 0)
        if action.request.status != OrderRequest.Status.PENDING:
            self.fields.pop("message", None)

    def check_choice(self, values: dict[str, Any]) -> None:
        if not self.has_lines:
            # Its lines are gone if it is sent again, but its button still has the confirmed total.
            if self.data.get("says") == self.action.refund_label(self.action.plan):
                values.update(seen_type=REFUND, seen_amount=self.action.plan.amount)
            return
        order, request = self.action.row, self.action.request
        items, requested = chosen_items(order, values), requested_units(request)
        if requested and not requested.keys() & items.quantities.keys():
            replaced = {*quantities_of(resent_items(order)), *exchanged_units(order)}
            is_replaced = requested.keys() & replaced
            if request.type == OrderRequest.Type.CANCEL or (
                items.is_everything and not is_replaced
            ):
                raise forms.ValidationError("To accept none of the items, decline the request.")
        if not items.is_everything or values["amount"] is not None:
            super().check_choice(values)
        is_partial = bool(Counter(requested) - Counter(items.quantities))
        if (
            is_partial
            and 0 < items.shipping == self.action.shipping
            and not values["refund_shipping"]
        ):
            self.add_error("shipping", ONLY_SOME)
        with suppress(ServiceError):  # sending the form shows why
            if self.action.plan_for(values).needs_choice and not values["deduct"]:
                self.add_error("deduct", CHOOSE)


class AcceptRequest(RequestAction):
    slug, route, form_class = "accept-order-request", "accept_request", AcceptForm
    template = "people/refund.html"
    latest: Operation | None
    plan: Acceptance

    @classmethod
    def of(cls, viewer: Viewer, request: OrderRequest) -> RequestAction:
        is_address = request.type == OrderRequest.Type.ADDRESS
        return (AcceptAddress if is_address else cls)(viewer, request)

    def read(self, request: OrderRequest) -> None:
        super().read(request)
        self.latest = latest_operations([self.request]).get(self.request.id)
        self.plan = plan_acceptance(self.request, Options(), earlier=self.latest)

    @property
    def has_lines(self) -> bool:
        return self.plan.items is not None and is_open(self.request)

    @property
    def shipping(self) -> int:
        """The shipping and fees that are refunded if every item is accepted."""
        items = self.plan.items
        return plan_item_refund(self.row, items, is_made=True)["shipping_amount"] if items else 0

    def options(self, form_data: dict[str, Any]) -> Options:
        if "amount" not in form_data:  # the form has no lines
            return Options()
        items = replace(chosen_items(self.row, form_data), skips_bounced=True)
        requested = Counter(requested_units(self.request))
        received = requested & Counter(items.quantities)
        return Options(
            chosen=items,
            restock=form_data.get("restock_returned"),
            amount=form_data["amount"],
            deduct={"yes": True, "no": False}.get(form_data.get("deduct", "")),
            received=None if received == requested else received,
        )

    def plan_for(self, form_data: dict[str, Any]) -> Acceptance:
        return plan_acceptance(self.request, self.options(form_data), earlier=self.latest)

    @property
    def title(self) -> str:
        return f"Accept {self.result.noun}"

    @property
    def is_destructive(self) -> bool:
        return bool(self.plan.action)

    def money(self, amount: int) -> str:
        return format_amount(amount, self.row.currency)

    def refund_label(self, plan: Acceptance) -> str:
        return f"Accept and refund {self.money(plan.amount)}"

    def has_permission(self) -> bool:
        return (
            self.viewer.has_permission("orders.void_order")
            if self.plan.action == VOID
            else super().has_permission()
        )

    def get_violations(self) -> list[str]:
        return list(filter(None, [acceptance_obstacle(self.request, self.latest)]))

    def initial(self) -> dict[str, Any]:
        items = initial_items(self.row, self.plan.items) if self.plan.items else {}
        shown = {"seen_type": self.plan.action, "seen_amount": self.plan.amount}
        return initial_totals(self.row) | items | shown | {"seen_lines": self.has_lines}

    def notice(self) -> str:
        """Warn about refunds that may have been for the same items."""
        order = self.row
        if self.plan.doubtful:
            kind = (
                "refunded"
                if order.amount_captured >= order.amount_total
                else "refunded or taken off the payment"
            )
            amount = self.money(account_of(order).amount_unassigned - self.plan.uncharged)
            return f"{amount} was {kind} without choosing items."
        refunded = (
            order.amount_refunded + order.amount_refund_pending + order.amount_refunded_offline
        )
        if self.plan.action != REFUND or not refunded:
            return ""
        return f"Earlier refunds come to {self.money(refunded)}. This refund is in addition."

    def get_effects(self) -> list[str]:
        money = self.money(self.plan.amount)
        if self.plan.action == VOID:
            return [f"The {money} on hold is released, and the order is cancelled."]
        sentences = []
        if self.plan.uncharged:
            sentences.append(
                f"{self.money(self.plan.uncharged)} was never captured, and is not refunded. If it"
                " was a discount, first assign it as goodwill on the order's page."
            )
        if not self.plan.action:
            return [*sentences, "Nothing is owed for these items, so no money moves for them."]
        sentences.append("The refund goes to the original payment method. It cannot be undone.")
        if replaced_units(self.request):
            sentences.append("The quantities leave out the units replaced since the request.")
        elif self.has_lines and self.plan.items and replacement_warning(self.row, self.plan.items):
            sentences.append("If the replacement settles an item, clear its quantity.")
        has_goods = self.request.type == OrderRequest.Type.RETURN
        if self.request.withdrawal:
            has_goods = bool(units_to_send_back(self.request))
        if has_goods and self.result.waiting_for == "merchant":
            sentences.append("The refund is sent now. To see the items first, approve the return.")
        return sentences

    def button(self, form: ActionForm) -> Button:
        assert isinstance(form, AcceptForm)
        if form.is_bound and not form.has_lines:  # `seen_amount` is checked instead
            return Button(label=form.data.get("says") or "Accept")
        if (values := form.current_values()) is None:
            return Button(label=CALCULATE)
        try:
            plan = self.plan_for(values)
        except ServiceError as error:
            return Button(label=CALCULATE, explanation=error.detail)
        if plan.needs_choice and not values.get("deduct"):
            amounts = self.money(plan.if_deducted), self.money(plan.in_full)
            text = "The refund is {} if you deduct that amount, and otherwise {}.".format(*amounts)
            return Button(label="Continue", explanation=text)
        if plan.action == VOID:
            return Button(label=f"Accept and release {self.money(plan.amount)}")
        if not (plan.action and plan.items):
            units = requested_units(self.request) if values.get("restock_returned") else {}
            rows = replaced_rows(self.row, units)
            note = IN_STORE if rows and is_in_store(self.row) else restock_summary(rows)
            note = "" if plan.items else note
            return Button(label="Accept without a refund", explanation=note)
        warning = "" if values.get(REPLACED) else replacement_warning(self.row, plan.items)
        return Button(
            label=self.refund_label(plan),
            explanation=f"{explain(self.row, plan.amount, plan.items)} {warning}".strip(),
        )

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        options, command = self.options(form_data), command_of(self.row, form_data)
        action, amount = form_data["seen_type"], form_data["seen_amount"]
        if options.chosen:  # the user has confirmed this total on the button
            plan = self.plan_for(form_data)
            action, amount = plan.action, plan.amount
        decision = Decision(
            options=options,
            message=form_data.get("message", ""),
            expected_action=action,
            expected_amount=amount,
            seen=command.snapshot,
            is_limited=not self.viewer.has_permission(WITHOUT_LIMIT),
            despite_replacement=command.despite_replacement or self.latest is not None,
        )
        try:
            with asking():
                return accept_request(
                    claim=claim, request_id=self.request.id, decision=decision, now=timezone.now()
                )
        finally:
            self.reload()

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        """Report the operation itself, which another user's form may have started."""
        accepted = f"The {self.result.noun} is accepted."
        if self.latest is None:
            return accepted
        if self.latest.reversed_at:
            return f"{accepted} Its refund failed later."
        verb = "released" if self.latest.type == VOID else "refunded"
        return f"{accepted} {self.money(self.latest.amount)} {verb}."

    def pending_message(self, form_data: dict[str, Any]) -> str:
        return f"The {self.result.noun} is accepted. The payment provider is processing it."

    def get_unknown_message(self, form_data: dict[str, Any]) -> str:
        return (
            f"The {self.result.noun} is accepted. The money may have gone back; it is being"
            " checked. Do not refund it again."
        )
