"""Action forms that capture, void and confirm an order, using the same functions as the API."""

from __future__ import annotations

from typing import Any, ClassVar

from django import forms
from django.utils import timezone
from django.utils.functional import cached_property

from idempotency.responses import ActionResponse, Claim
from orders.accounting.order_units import has_shipped, parcels_of
from orders.accounting.refunds_owed import amounts_owed
from orders.anomalies.extra_payments import DoubleCharge, double_charge_of, extra_order
from orders.core.messages.destinations import destinations
from orders.core.messages.wording import (
    provider_name,
)
from orders.core.money import is_settling, money_position
from orders.core.purchase_status.warnings import fraud_warning
from orders.core.rules.transitions import action_violations
from orders.currencies import decimal_text, format_amount
from orders.fulfilment.capture_order import amount_in_store, capture_order, why_less_is_owed
from orders.fulfilment.confirm_order import confirm_order
from orders.fulfilment.void_order import void_order
from orders.models import Order
from orders.ui.forms.action_forms import ActionForm, AmountForm
from orders.ui.forms.actions import Action, Button
from orders.ui.forms.fields import amount_on_button

# The staff groups that have each restricted permission.
STAFF_GROUPS = {
    "orders.refund_order": "Support and finance",
    "orders.confirm_order": "Support and finance",
    "orders.ship_order": "Support and finance",
    "orders.send_receipt": "Support and finance",
    "orders.capture_order": "Finance",
    "orders.void_order": "Finance",
    "orders.refund_order_without_limit": "Finance",
}
CHECKING = "A capture or void of this payment is in progress. Wait for its result."


class OrderAction(Action[Order]):
    """An action on an order, offered when the order's preconditions allow it."""

    section = "orders"
    slug: str
    # Replaces `verb` in "A manager can … this" where the verb does not fit.
    phrase: str = ""
    returns_payment: ClassVar[bool] = False  # if so, its form points out a double charge

    @property
    def back(self) -> str:
        return self.viewer.url("purchase", purchase_id=self.row.id)

    @property
    def subject_label(self) -> str:
        return f"Order {self.row.name}"

    @property
    def allowed_roles(self) -> str:
        """The roles that have permission, capitalised to start a sentence."""
        return STAFF_GROUPS[self.permission] if self.viewer.is_staff else "A manager"

    def warning(self) -> str:
        """Return a warning that does not block the action."""
        return ""

    def notice(self) -> str:
        """Return the order's fraud warning."""
        order = self.row
        return order.fraud_warning and fraud_warning(
            order.fraud_warning, provider_name(order.payment_handler)
        )

    @cached_property
    def double_charge(self) -> DoubleCharge | None:
        """The payment or other order that the user may have meant instead."""
        order = self.row
        if not self.returns_payment:
            return None
        if (payment := double_charge_of(order)) or (other := extra_order(order)) == order:
            return payment
        if parcels_of(other):
            return None  # both have shipped
        reason = "has not shipped" if parcels_of(order) else "is newer"
        slug = "refund-all" if other.amount_captured else "void"
        return DoubleCharge(
            other.payment_reference,
            f"The buyer may have ordered twice. If so, the extra order is {other.name},"
            f" which {reason}. Return its payment instead.",
            f"{'Refund' if other.amount_captured else 'Void'} order {other.name}",
            self.viewer.url(slug, order_id=other.id),
        )

    @property
    def owed(self) -> int:
        """The amount that the buyer is owed after failed refunds."""
        return amounts_owed([self.row.id])[self.row.id]

    def get_violations(self) -> list[str]:
        """Return the preconditions that the order fails."""
        if self.slug in ("capture", "void") and is_settling(self.row):
            return [CHECKING]
        return action_violations(self.row, self.slug)

    def identity(self) -> list[tuple[str, Any]]:
        order = self.row
        return [
            ("Order", order.name),
            *([("Merchant", order.merchant_id)] if self.viewer.is_staff else []),
            ("Buyer", order.buyer.get("name") or order.buyer.get("email") or "–"),
        ]

    def shipping_rows(self) -> list[tuple[str, Any]]:
        order = self.row
        addresses = destinations(order.checkout.pricing, order.shipping_address)
        rows = [
            *((heading, ", ".join(lines)) for heading, lines in addresses.items()),
            ("Shipped with", " ".join(filter(None, [order.carrier, order.tracking_number]))),
        ]
        return [(label, value) for label, value in rows if value]

    def summary_rows(self) -> list[tuple[str, Any]]:
        """Return the order's identifying details and amounts."""
        order, money = self.row, money_position(self.row)
        amounts = [
            ("Being checked" if money.is_settling else "Authorised", money.authorised),
            ("Captured", money.captured),
            ("Released", money.released),
            ("Refunded", money.refunded),
            ("Pending refunds", money.held_by_open_refunds - money.unfunded),
            ("Delayed refunds", money.unfunded),
            ("Refunds being checked", money.held_by_unknown_refunds),
            ("Disputed", money.disputed),
        ]
        return [
            *self.identity(),
            *([("Mode", "Test")] if order.livemode is False and self.viewer.marks_tests else []),
            ("Total", format_amount(order.amount_total, order.currency)),
            *(
                (label, format_amount(amount, order.currency))
                for label, amount in amounts
                if amount
            ),
        ]


class CaptureForm(AmountForm):
    def clean_amount(self) -> int:
        amount = super().clean_amount()
        if amount < self.action.row.amount_total and not self.action.may_release:
            raise forms.ValidationError(
                f"Only a manager can capture less than {self.action.money}."
            )
        return amount


class Capture(OrderAction):
    """Capture the authorised amount, or a part of it."""

    slug, route, permission = "capture", "capture_order", "orders.capture_order"
    title, template = "Capture", "people/capture.html"
    form_class: ClassVar[type[ActionForm]] = CaptureForm

    @property
    def may_release(self) -> bool:
        """Whether the user may capture partially. Shippers may not: it releases the remainder."""
        return self.viewer.is_staff or self.viewer.has_permission(Void.permission)

    @property
    def money(self) -> str:
        """The full authorised amount."""
        return format_amount(self.row.amount_total, self.row.currency)

    def get_violations(self) -> list[str]:
        reason = "" if self.may_release else why_less_is_owed(self.row)
        return super().get_violations() or ([f"{reason} A manager must capture."] if reason else [])

    def initial(self) -> dict[str, Any]:
        amount = amount_in_store(self.row)
        return {"amount": decimal_text(amount or self.row.amount_total, self.row.currency)}

    def amount(self, form_data: dict[str, Any]) -> int:
        return int(form_data["amount"])

    def button(self, form: ActionForm) -> Button:
        raw_input, currency = str(form["amount"].value() or "").strip(), self.row.currency
        label = f"Capture {amount_on_button(raw_input, currency)}"
        return Button(label=label, field="amount", pattern=f"Capture {{}} {currency.upper()}")

    def get_effects(self) -> list[str]:
        effect = (
            "is confirmed" if self.row.stock_available else "waits until its items are in stock"
        )
        effect = "has already shipped" if has_shipped(self.row) else effect
        return [
            *filter(None, [why_less_is_owed(self.row)]),
            f"The buyer pays this amount, and the order {effect}.",
            f"If you capture less than {self.money}, the rest is released permanently."
            if self.may_release
            else "Only a manager can capture a smaller amount.",
        ]

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        amount = form_data["amount"] if self.may_release else None
        return capture_order(claim=claim, amount=amount, now=timezone.now())

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        amount = self.amount(form_data)
        remainder = self.row.amount_total - amount
        released = f", {format_amount(remainder, self.row.currency)} released" if remainder else ""
        return f"{format_amount(amount, self.row.currency)} captured{released}."

    def get_unknown_message(self, form_data: dict[str, Any]) -> str:
        money = format_amount(self.amount(form_data), self.row.currency)
        return f"{money} may have been captured; it is being checked. Do not ship yet."


class Void(OrderAction):
    """Release the authorisation."""

    slug, route, permission = "void", "void_order", "orders.void_order"
    title, is_destructive, returns_payment = "Void", True, True

    def get_effects(self) -> list[str]:
        shipped = ["Items have shipped, and you will not be paid for them."]
        effects = ["The buyer is not charged. A cancelled order cannot be reopened."]
        return shipped + effects if self.row.parcels else effects

    @property
    def money(self) -> str:
        """The full authorised amount."""
        return format_amount(self.row.amount_total, self.row.currency)

    @property
    def submit_label(self) -> str:
        return f"Release {self.money} and cancel the order"

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        return void_order(claim=claim, now=timezone.now())

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        return f"{self.money} released, and the order is cancelled."

    def get_unknown_message(self, form_data: dict[str, Any]) -> str:
        return f"{self.money} may have been released; it is being checked. Do not ship."


class ConfirmForm(ActionForm):
    in_stock = forms.BooleanField(
        label="The items are in stock",
        error_messages={"required": "Confirm the order only when its items are in stock."},
    )

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.show_only_if("in_stock", condition=not self.action.row.stock_available)


class Confirm(OrderAction):
    """Confirm the order so that it can ship."""

    slug, route, permission = "confirm", "confirm_order", "orders.confirm_order"
    title, submit_label = "Confirm", "Confirm order"
    form_class = ConfirmForm
    effects = ["You can ship the order once it is confirmed. The buyer is not charged again."]
    success_message = "The order is confirmed."

    def get_violations(self) -> list[str]:
        """Return the failed preconditions, except for stock, which the form asks about."""
        in_stock = self.row.stock_available
        self.row.stock_available = True
        try:
            return super().get_violations()
        finally:
            self.row.stock_available = in_stock

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        """Keep the stock availability that the merchant reported, unless the user corrects it."""
        in_stock = True if form_data["in_stock"] else None
        return confirm_order(claim=claim, stock_available=in_stock, now=timezone.now())
