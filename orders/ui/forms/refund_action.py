"""The form that refunds an order, or requests approval if the amount exceeds the user's limit."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Any, ClassVar

from django import forms
from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.accounting.order_account import account_of
from orders.accounting.refunds_owed import amounts_owed
from orders.accounting.shipped_refunds import CHECK_PARCELS, has_shipped_despite_refund
from orders.accounting.store_changes import amount_unpaid
from orders.core.messages.wording import provider_name
from orders.core.pending import amounts_unfunded
from orders.core.purchase_status.warnings import top_up_warning
from orders.core.rules.item_rules import ItemChoice, amounts_left
from orders.core.rules.transitions import action_violations
from orders.currencies import (
    InvalidAmount,
    decimal_text,
    format_amount,
    read_amount,
)
from orders.models import Order
from orders.refunds.refund_by_user import AboveLimit, left_within_limit, refund_by_user
from orders.refunds.refund_request_rules import RefundTotalsSnapshot
from orders.refunds.request_refund import request_refund
from orders.ui.forms.action_forms import ActionForm, AmountForm
from orders.ui.forms.actions import Button
from orders.ui.forms.fields import AmountSnapshotField, amount_on_button
from orders.ui.forms.order_actions import OrderAction

WITHOUT_LIMIT = "orders.refund_order_without_limit"
REFUND, REQUEST_REFUND = "Refund", "Ask finance to refund"
NO_RESTOCK = "A refund by amount does not restock. For that, refund by item or cancel the order."


def has_stock(order: Order) -> bool:
    """Whether the order's items came from the catalogue or a connected store."""
    return order.checkout.pricing is not None or hasattr(order, "store_order")


class RefundReasonForm(ActionForm):
    """The refund's reason, and the refunded amounts at the time the form was shown."""

    reason = forms.CharField(
        max_length=500,
        widget=forms.TextInput({"autocomplete": "off"}),
        help_text="Shown in the order's history. The payment provider may also see it.",
    )
    seen_refunded = AmountSnapshotField()
    seen_pending = AmountSnapshotField()
    seen_offline = AmountSnapshotField()

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        if self.is_bound and "seen_offline" not in self.data:  # a form of an earlier release
            del self.fields["seen_offline"]
        if not self.action.viewer.is_staff:
            self.fields["reason"].required = False
            self.fields["reason"].label = "Reason (optional)"


class RefundForm(RefundReasonForm, AmountForm):
    field_order = ("amount",)

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        if has_stock(self.action.row):
            amount = self.fields["amount"]
            amount.help_text = f"{amount.help_text} {NO_RESTOCK}".strip()


class Refund(OrderAction):
    """Refund all or part of the remaining captured amount."""

    slug, route, permission = "refund", "refund_order", "orders.refund_order"
    form_class: ClassVar[type[ActionForm]] = RefundForm
    template = "people/refund.html"

    @property
    def has_items_left(self) -> bool:
        """Whether any items or shipping can still be refunded by item."""
        return any(amounts_left(self.row))

    @property
    def title(self) -> str:
        """The title depends on whether the viewer can refund without approval."""
        return REFUND if self.alone else REQUEST_REFUND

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
        return action_violations(self.row, Refund.slug)

    def initial(self) -> dict[str, Any]:
        """Default to the amount owed after failed refunds, or else the refundable amount.

        Also store the displayed amounts, to detect concurrent refunds.
        """
        refundable = self.row.amount_refundable
        amount = min(amounts_owed([self.row.id])[self.row.id], refundable) or refundable
        return {
            "amount": decimal_text(amount, self.row.currency),
            "seen_refunded": self.row.amount_refunded,
            "seen_pending": self.row.amount_refund_pending,
            "seen_offline": self.row.amount_refunded_offline,
        }

    def notice(self) -> str:
        """Warn against repeating a refund that was paid another way, or whose items shipped."""
        notice = super().notice()
        if has_shipped_despite_refund(self.row) and amounts_owed([self.row.id])[self.row.id]:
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
        return [self._limit_notice(), *(self._owed_notices() if self.slug == Refund.slug else ())]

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

    def _owed_notices(self) -> Iterator[str]:
        order = self.row
        if not (owed := amounts_owed([order.id])[order.id]):
            return
        yield (
            f"It counts towards the {format_amount(owed, order.currency)} that the buyer is owed"
            " after a failed refund. For something else, refund another amount and assign it."
        )
        if unassigned := account_of(order).amount_unassigned:
            yield (
                f"An earlier {format_amount(unassigned, order.currency)} names no items, and may"
                " have been counted too. Assign it first."
            )

    def button(self, form: ActionForm) -> Button:
        """Return a button whose label includes the entered amount.

        An ambiguous amount, such as 12.345, is reformatted and must be confirmed.
        """
        raw_input, currency = str(form["amount"].value() or "").strip(), self.row.currency
        shown, pattern = amount_on_button(raw_input, currency), f"{{}} {currency.upper()}"
        limit = self.alone
        if self.viewer.has_permission(WITHOUT_LIMIT) or limit in (0, self.row.amount_refundable):
            verb = REFUND if limit or self.viewer.has_permission(WITHOUT_LIMIT) else REQUEST_REFUND
            return Button(label=f"{verb} {shown}", field="amount", pattern=f"{verb} {pattern}")
        verb = REFUND
        with suppress(InvalidAmount):
            verb = REQUEST_REFUND if read_amount(raw_input, currency) > limit else REFUND
        return Button(
            label=f"{verb} {shown}",
            field="amount",
            pattern=f"{REFUND} {pattern}",
            limit=decimal_text(limit, currency),
            pattern_above=f"{REQUEST_REFUND} {pattern}",
            any_amount=f"Refund, or ask finance if above {format_amount(limit, currency)}",
            is_ambiguous=shown != pattern.format(raw_input),
        )

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse | str:
        """Send the refund, or create a refund request if it needs approval."""
        snapshot = RefundTotalsSnapshot(
            refunded=form_data["seen_refunded"],
            pending=form_data["seen_pending"],
            offline=form_data.get("seen_offline", 0),
        )
        try:
            return refund_by_user(
                claim=claim,
                amount=form_data.get("amount"),
                items=self.items(form_data),
                reason=form_data["reason"],
                snapshot=snapshot,
                limited=not self.viewer.has_permission(WITHOUT_LIMIT),
                now=timezone.now(),
            )
        except AboveLimit:
            request_refund(
                claim=claim,
                amount=form_data.get("amount"),
                items=self.items(form_data),
                reason=form_data["reason"],
                snapshot=snapshot,
                now=timezone.now(),
            )
        return (
            f"You have asked finance to refund {self.money(form_data)}. The refund is sent after"
            " they approve it."
        )

    def items(self, form_data: dict[str, Any]) -> ItemChoice | None:
        """Return the items to refund, or None for a refund by amount."""
        return None

    def money(self, form_data: dict[str, Any]) -> str:
        """Return the formatted refund amount."""
        return format_amount(form_data["amount"], self.row.currency)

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
