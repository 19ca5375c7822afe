"""Refund or cancel an order, or request approval if the amount exceeds the user's limit."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property, partial
from typing import Any, ClassVar

from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.accounting.order_account import account_of
from orders.accounting.order_units import parcels_of, units_of
from orders.accounting.shipped_refunds import CHECK_PARCELS, has_shipped_despite_refund
from orders.accounting.store_changes import amount_unpaid
from orders.base.bank_methods import BANK_METHODS
from orders.base.order_items import money_off, price_of
from orders.core.messages.wording import provider_name
from orders.core.pending import amounts_unfunded
from orders.core.purchase_status.warnings import top_up_warning
from orders.core.rules.item_rules import HAS_SHIPPED, ItemChoice, plan_item_refund, total_of
from orders.core.rules.request_rules import is_open
from orders.core.rules.transitions import action_violations
from orders.currencies import decimal_text, format_amount
from orders.errors import ServiceError
from orders.models import Order
from orders.order_requests.acceptance import Options, plan_acceptance
from orders.payments.effects.refunded_items import replaced_by
from orders.refunds.assign_amount import remove_free_items
from orders.refunds.refund_command import RefundCommand, RefundPlan, plan_refund
from orders.refunds.request_refund import refund_or_request
from orders.refunds.support_limit import left_within_limit
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.actions import Button
from orders.ui.forms.item_fields import initial_items
from orders.ui.forms.order_actions import OrderAction
from orders.ui.forms.refund_form import (
    CALCULATE,
    RefundForm,
    asking,
    command_of,
    explain,
    initial_totals,
)

WITHOUT_LIMIT = "orders.refund_order_without_limit"
REFUND, REQUEST_REFUND = "Refund", "Ask finance to refund"


class Refund(OrderAction):
    """Refund items, shipping or an amount. The total and its tax are shown before it is sent."""

    slug, route, permission = "refund", "refund_order", "orders.refund_order"
    form_class: ClassVar[type[ActionForm]] = RefundForm
    template, phrase, returns_payment = "people/refund.html", "refund", True
    _key = ""

    @property
    def title(self) -> str:
        """The title depends on whether the viewer can refund without approval."""
        if self.row.is_free:
            return "Take off items"
        return REFUND if self.alone else REQUEST_REFUND

    @property
    def links(self) -> dict[str, str]:
        """The URLs of this form's other uses, by their label."""
        slugs = {"Fill in everything that is left": RefundEverything.slug}
        if self.viewer.has_permission(WITHOUT_LIMIT) and not self.row.is_free:
            slugs["Record a refund paid another way"] = "paid-another-way"
        urls = ((label, slug) for label, slug in slugs.items() if slug != self.slug)
        return {label: self.viewer.url(slug, order_id=self.row.id) for label, slug in urls}

    @property
    def is_destructive(self) -> bool:
        """Whether the form can send a refund immediately."""
        return self.alone > 0

    @property
    def alone(self) -> int:
        """The amount that the viewer can refund without approval, in minor units."""
        refundable = self.row.amount_refundable
        if self.viewer.has_permission(WITHOUT_LIMIT):
            return refundable
        return min(left_within_limit(self.row), refundable)

    def get_violations(self) -> list[str]:
        order = self.row
        violations = action_violations(order, Refund.slug)
        if order.is_free:
            return [] if any(line.refundable for line in units_of(order)) else violations
        return [] if violations and account_of(order).has_free_units else violations

    def initial(self) -> dict[str, Any]:
        return initial_totals(self.row) | self.prefill()

    def prefill(self) -> dict[str, Any]:
        """Return what is owed after failed refunds, or else the items of the buyer's request."""
        order = self.row
        if owed := self.owed:
            return self._failed_items(owed) or {"extra": decimal_text(owed, order.currency)}
        return initial_items(order, items) if (items := self._requested_items) else {}

    @cached_property
    def _requested_items(self) -> ItemChoice | None:
        requests = filter(is_open, self.row.requests.order_by("id"))
        return next(filter(None, (plan_acceptance(r, Options()).items for r in requests)), None)

    def _failed_items(self, owed: int) -> dict[str, Any]:
        """Return the items of the refund that failed, if they are known, with its total."""
        order, items = self.row, replaced_by(owed, self.row)
        if items is None or items.covers:
            return {}
        entry = plan_item_refund(order, items, is_made=True)
        values = initial_items(order, items)
        values["restock"] = entry.get("restocks_unshipped", items.restock)
        values["restock_returned"] = items.restock and any(items.returned.values())
        if extra := owed - price_of(entry) - sum(money_off(entry).values()):
            name, amount = ("extra", extra) if extra > 0 else ("amount", owed)
            values[name] = decimal_text(amount, order.currency)
        return values

    def notice(self) -> str:
        """Warn against repeating a refund that was paid another way, or whose items shipped."""
        notice = f"{_time_limit_notice(self.row)} {super().notice()}".strip()
        if has_shipped_despite_refund(self.row) and self.owed:
            notice = f"{CHECK_PARCELS} {notice}".strip()
        if unpaid := amount_unpaid(self.row):
            notice = (
                f"The store shows {format_amount(unpaid, self.row.currency)} as taken off, but it"
                " has not been paid. A refund by amount, or of the same items, counts towards it."
                f" To refund more, settle that first. {notice}"
            ).strip()
        if not self.row.amount_refunded_offline:
            return notice
        money = format_amount(self.row.amount_refunded_offline, self.row.currency)
        return (
            f"The buyer was already paid {money} another way. A refund"
            f" made here is in addition to that. {notice}"
        ).strip()

    def summary_rows(self) -> list[tuple[str, Any]]:
        """Add the refundable amount."""
        left = format_amount(self.row.amount_refundable, self.row.currency)
        return [*super().summary_rows(), ("Refundable", left)]

    def get_effects(self) -> list[str]:
        """Explain the refund's effects and the viewer's limit."""
        if self.row.is_free:
            return ["These items will not ship."]
        return [self._limit_notice(), *self._prefill_notices()]

    def _limit_notice(self) -> str:
        if self.viewer.has_permission(WITHOUT_LIMIT):
            return "The refund goes to the original payment method. It cannot be undone."
        if not self.alone:
            return "Finance must approve this refund before it is sent."
        allowance = format_amount(self.alone, self.row.currency)
        return (
            f"You can refund up to {allowance} yourself."
            " A larger refund needs approval from finance."
        )

    def _prefill_notices(self) -> Iterator[str]:
        order = self.row
        if not (owed := self.owed):
            if self._requested_items:
                yield "The buyer's open request is filled in. Clear any item that they keep."
            return
        yield (
            f"An extra amount counts towards the {format_amount(owed, order.currency)} that the"
            " buyer is owed after a failed refund. For something else, choose its items."
        )
        if unassigned := account_of(order).amount_unassigned:
            yield (
                f"An earlier {format_amount(unassigned, order.currency)} without items may"
                " have been counted too. Assign it first."
            )

    def command(self, form_data: dict[str, Any]) -> RefundCommand:
        is_limited = not self.viewer.has_permission(WITHOUT_LIMIT)
        return replace(command_of(self.row, form_data), is_limited=is_limited)

    def button(self, form: ActionForm) -> Button:
        """Return a button with the total, which the user must have seen before it is sent."""
        assert isinstance(form, RefundForm)
        if (values := form.current_values()) is None:
            return Button(label=CALCULATE)
        command = replace(self.command(values), snapshot=None)
        if command.moves_no_money(self.row):
            return Button(label="Take off the order", explanation="These items were free.")
        try:
            plan = plan_refund(self.row, command)
        except ServiceError as error:
            return Button(label=CALCULATE, explanation=error.detail)
        return Button(label=self.label_for(plan.amount), explanation=partial(self._explain, plan))

    def _explain(self, plan: RefundPlan) -> str:
        items = plan.items or replaced_by(plan.amount, self.row)
        return " ".join([explain(self.row, plan.amount, items), *plan.warnings.values()])

    def label_for(self, amount: int) -> str:
        verb = REQUEST_REFUND if amount > self.alone else REFUND
        return f"{verb} {format_amount(amount, self.row.currency)}"

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse | str:
        """Send the refund, or create a refund request if it needs approval."""
        command, self._key = self.command(form_data), claim.key
        if command.items and command.moves_no_money(self.row):
            remove_free_items(claim=claim, items=command.items, now=timezone.now())
            return f"{command.items.describe(self.row)} taken off the order."
        with asking():
            result = refund_or_request(command, claim=claim, now=timezone.now())
        if isinstance(result, ActionResponse):
            return result
        return (
            f"You have asked finance to refund {format_amount(result.amount, result.currency)}."
            " The refund is sent after they approve it."
        )

    def money(self, form_data: dict[str, Any]) -> str:
        """Return the amount that was sent, also if the form was sent before."""
        refund = self._key and self.row.operations.filter(idempotency_key=self._key).first()
        amount = refund.amount if refund else form_data.get("amount") or 0
        return format_amount(amount, self.row.currency)

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        return f"{self.money(form_data)} refunded. Banks take 5 to 10 days to show it."

    def pending_message(self, form_data: dict[str, Any]) -> str:
        """Report a refund that awaits the bank or the merchant's balance."""
        if unfunded := amounts_unfunded([self.row.id])[self.row.id]:
            money = format_amount(unfunded, self.row.currency)
            return top_up_warning(provider_name(self.row.payment_handler), money)
        return f"The refund of {self.money(form_data)} is on its way; banks take 5 to 10 days."

    def get_unknown_message(self, form_data: dict[str, Any]) -> str:
        return (
            f"{self.money(form_data)} may have been refunded; it is being checked. Do not refund it"
            " again."
        )


def _time_limit_notice(order: Order) -> str:
    days = (timezone.now() - order.created_at).days
    if all(days < method.refund_days for method in BANK_METHODS.values()):
        return ""
    charge = order.operations.filter(reference=order.payment_reference, type="charge").first()
    if not (charge and (bank := charge.bank_method) and days >= bank.refund_days):
        return ""
    return (
        f"{bank.name} payments can usually be refunded for only {bank.refund_days} days. If this"
        " refund is refused, pay the buyer another way and record that."
    )


class RefundEverything(Refund):
    slug = "refund-all"
    _requested_items = None

    def prefill(self) -> dict[str, Any]:
        order, everything = self.row, ItemChoice()
        extra = order.amount_refundable - total_of(order, everything)
        values = {"extra": decimal_text(extra, order.currency)} if extra > 0 else {}
        return initial_items(order, everything) | values


class CancelOrder(RefundEverything):
    """Refund all that is left of an order that has not shipped."""

    slug, title, links = "cancel-order", "Cancel order", {}

    def get_violations(self) -> list[str]:
        if self.row.status == Order.Status.REFUNDED:
            return ["The order is already cancelled and refunded."]
        if parcels_of(self.row):
            return [HAS_SHIPPED]
        return (
            super().get_violations() if self.row.is_free else action_violations(self.row, "refund")
        )

    def label_for(self, amount: int) -> str:
        if amount == self.alone == self.row.amount_refundable:
            return f"Cancel order and refund {format_amount(amount, self.row.currency)}"
        return super().label_for(amount)
