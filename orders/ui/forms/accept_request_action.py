"""The form that accepts a cancellation or a return, with its refund or void."""

from __future__ import annotations

from typing import Any

from django import forms
from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.accounting.fees import shipping_label
from orders.accounting.line_items import line_name
from orders.accounting.order_account import account_of
from orders.core.request_results import latest_operations
from orders.core.rules.request_rules import is_open, units_to_return
from orders.core.rules.withdrawal_rules import delivery_owed, units_to_send_back
from orders.currencies import format_amount
from orders.models import Operation, Order, OrderRequest
from orders.order_requests.accept_request import Decision, accept_request
from orders.order_requests.acceptance import (
    Acceptance,
    Options,
    acceptance_obstacle,
    plan_acceptance,
)
from orders.order_requests.records import request_of
from orders.refunds.refund_request_rules import RefundTotalsSnapshot
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.actions import Button
from orders.ui.forms.fields import AmountSnapshotField
from orders.ui.forms.refund_action import WITHOUT_LIMIT
from orders.ui.forms.request_actions import AcceptAddress, MessageForm, RequestAction
from orders.ui.viewer import Viewer

REFUND, VOID = Operation.Type.REFUND, Operation.Type.VOID
MAX_DIGITS = 17
CHOOSE = "Choose whether to deduct the amount."
RECEIVED = "received_"


class AcceptForm(MessageForm):
    """The options, and the amounts that the form showed."""

    deduct = forms.ChoiceField(
        label="Was that amount for these items?",
        choices=[("yes", "Yes"), ("no", "No")],
        error_messages={"required": CHOOSE},
    )
    restock = forms.BooleanField(label="Put the items back in stock", required=False)
    refund_shipping = forms.BooleanField(required=False)
    seen_action = forms.CharField(widget=forms.HiddenInput, required=False, max_length=10)
    seen_amount = AmountSnapshotField()
    seen_with_shipping = AmountSnapshotField()
    seen_refunded = AmountSnapshotField()
    seen_pending = AmountSnapshotField()
    seen_offline = AmountSnapshotField()

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        action: AcceptRequest = self.action
        is_new = action.request.status == OrderRequest.Status.PENDING
        has_stock = action.row.checkout.pricing is not None and action.plan.items is not None
        self.show_only_if("message", condition=is_new)
        self.show_only_if("restock", condition=has_stock and not action.is_resend)
        self.show_only_if("refund_shipping", condition=action.with_shipping > action.plan.amount)
        total = action.money(action.with_shipping)
        label = f"Refund the {shipping_label(action.row.checkout).lower()} too"
        self.fields["refund_shipping"].label = f"{label}: {total} in total"
        self.expected = units_to_return(action.request)
        has_several = is_new and action.plan.action != VOID and sum(self.expected.values()) > 1
        if has_several or action.plan.needs_choice:  # the total depends on other fields
            shipping = action.money(action.with_shipping - action.plan.amount)
            self.fields["refund_shipping"].label = f"{label}: {shipping}"
        names = {f"{RECEIVED}{item['index']}": item["index"] for item in action.request.line_items}
        for name, index in names.items():
            maximum = self.expected.get(index, 0)
            self.fields[name] = forms.IntegerField(
                label=line_name(action.row.line_items[index]),
                help_text=f"Units to refund, up to {maximum}",
                initial=maximum,
                min_value=0,
                max_value=maximum if has_several else None,
            )
            self.show_only_if(name, condition=has_several)
        self._offer_deduction(action.plan)
        # The choice can matter for fewer units, even if it does not for all of them.
        is_relevant = action.plan.needs_choice or (has_several and action.plan.doubtful > 0)
        self.fields["deduct"].required = action.plan.needs_choice
        self.show_only_if("deduct", condition=is_relevant and not action.get_violations())
        if action.request.withdrawal:
            label = f"Do not refund the {shipping_label(action.row.checkout).lower()}"
            self.fields["keep_shipping"] = forms.BooleanField(label=label, required=False)
            has_delivery = action.plan.action == REFUND and delivery_owed(action.request) > 0
            self.show_only_if("keep_shipping", condition=is_new and has_delivery)
        self.order_fields(
            [*names, "deduct", "restock", "refund_shipping", "keep_shipping", "message"]
        )

    def _offer_deduction(self, plan: Acceptance) -> None:
        self.fields["deduct"].widget.choices = [
            ("", "Choose"),
            ("yes", f"Yes, deduct it: refund {self.action.money(plan.if_deducted)}"),
            ("no", f"No: refund {self.action.money(plan.in_full)}"),
        ]

    def clean(self) -> None:
        values = self.cleaned_data
        counts = {
            int(name.removeprefix(RECEIVED)): count
            for name, count in values.items()
            if name.startswith(RECEIVED) and count is not None
        }
        received = {index: count for index, count in counts.items() if count}
        if counts and self.expected and not (received or self.errors):
            raise forms.ValidationError("If no item has arrived, decline the return instead.")
        values["received"] = [] if received == self.expected else [*map(list, received.items())]
        if not self.errors and (plan := self.action.adjusted_plan(values)):
            self._offer_deduction(plan)
            if plan.needs_choice and not values["deduct"]:
                self.add_error("deduct", CHOOSE)


def _options(form_data: dict[str, Any]) -> Options:
    return Options(
        restock=form_data["restock"],
        refund_shipping=form_data["refund_shipping"],
        deduct={"yes": True, "no": False}.get(form_data["deduct"]),
        received=dict(form_data["received"]),
        keeps_shipping=form_data.get("keep_shipping", False),
    )


class AcceptRequest(RequestAction):
    slug, route, form_class = "accept-order-request", "accept_request", AcceptForm
    latest: Operation | None
    plan: Acceptance
    with_shipping: int

    @classmethod
    def of(cls, viewer: Viewer, order: Order, request_id: str) -> RequestAction:
        is_address = request_of(order, request_id).type == OrderRequest.Type.ADDRESS
        return (AcceptAddress if is_address else cls)(viewer, order, request_id)

    def read(self) -> None:
        super().read()
        self.latest = latest_operations([self.request]).get(self.request.id)
        self.plan = plan_acceptance(self.request, Options(), earlier=self.latest)
        options = Options(refund_shipping=True)
        self.with_shipping = plan_acceptance(self.request, options, earlier=self.latest).amount

    def adjusted_plan(self, form_data: dict[str, Any]) -> Acceptance | None:
        """Return the plan for fewer units or a deduction, whose amount the button must confirm."""
        options = _options(form_data)
        if not (options.received or options.keeps_shipping or options.deduct is not None):
            return None
        return plan_acceptance(self.request, options, earlier=self.latest)

    @property
    def is_resend(self) -> bool:
        return self.latest is not None and self.latest.type == self.plan.action

    @property
    def title(self) -> str:
        return f"Accept {self.result.noun}"

    @property
    def is_destructive(self) -> bool:
        return bool(self.plan.action)

    def money(self, amount: int) -> str:
        return format_amount(amount, self.row.currency)

    def has_permission(self) -> bool:
        return (
            self.viewer.has_permission("orders.void_order")
            if self.plan.action == VOID
            else super().has_permission()
        )

    def get_violations(self) -> list[str]:
        return list(filter(None, [acceptance_obstacle(self.request, self.latest)]))

    def initial(self) -> dict[str, Any]:
        return {
            "restock": self.row.checkout.pricing is not None,
            "seen_action": self.plan.action,
            "seen_amount": self.plan.amount,
            "seen_with_shipping": self.with_shipping,
            "seen_refunded": self.row.amount_refunded,
            "seen_pending": self.row.amount_refund_pending,
            "seen_offline": self.row.amount_refunded_offline,
        }

    def notice(self) -> str:
        """Warn about refunds that may have been for the same items."""
        order = self.row
        if self.plan.doubtful:
            kind = (
                "refunded"
                if order.amount_captured >= order.amount_total
                else "refunded or not captured"
            )
            amount = self.money(account_of(order).amount_unassigned - self.plan.uncharged)
            return f"{amount} was {kind} without naming any items."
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
        can_vary = self.plan.needs_choice or sum(units_to_return(self.request).values()) > 1
        money = (
            f"{money}, less what you leave out below," if can_vary and not self.latest else money
        )
        sentences.append(
            f"{money} goes back to the original payment method. This cannot be undone."
        )
        has_goods = self.request.type == OrderRequest.Type.RETURN
        if self.request.withdrawal:
            has_goods = bool(units_to_send_back(self.request))
            if self.plan.items and self.plan.items.shipping:
                delivery = self.money(self.plan.items.shipping)
                sentences.append(f"It includes {delivery} for delivery, if you refund every item.")
        if has_goods and self.result.waiting_for == "merchant":
            sentences.append("The refund is sent now. To see the items first, approve the return.")
        return sentences

    def button(self, form: ActionForm) -> Button:
        """Use the displayed amounts, so that a resubmitted form's label still matches."""
        if form.is_valid() and (plan := self.adjusted_plan(form.cleaned_data)):
            if not is_open(self.request):
                return Button(label=form.data.get("says") or "Accept")
            outcome = f"and refund {self.money(plan.amount)}" if plan.action else "without a refund"
            return Button(label=f"Accept {outcome}")
        if self.plan.needs_choice and is_open(self.request):
            return Button(label="Continue")
        action, amount = form["seen_action"].value(), str(form["seen_amount"].value())
        if amount != str(form["seen_with_shipping"].value()):
            return Button(label="Accept and refund")
        if not (action and amount.isdecimal() and len(amount) < MAX_DIGITS):
            return Button(label="Accept")
        verb = "release" if action == VOID else "refund"
        return Button(label=f"Accept and {verb} {self.money(int(amount))}")

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        has_shipping = form_data["refund_shipping"]
        action = REFUND if has_shipping else form_data["seen_action"]
        amount = form_data["seen_with_shipping" if has_shipping else "seen_amount"]
        if plan := self.adjusted_plan(form_data):
            action, amount = plan.action, plan.amount
        decision = Decision(
            options=_options(form_data),
            message=form_data["message"],
            expected_action=action,
            expected_amount=amount,
            seen=RefundTotalsSnapshot(
                refunded=form_data["seen_refunded"],
                pending=form_data["seen_pending"],
                offline=form_data["seen_offline"],
            ),
            is_limited=not self.viewer.has_permission(WITHOUT_LIMIT),
        )
        try:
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
