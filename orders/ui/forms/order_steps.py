"""What may be done to an order: the same verbs as the API's, asked for by a person."""

from __future__ import annotations

from typing import Any

from django import forms
from django.utils import timezone
from django.utils.functional import cached_property

from idempotency.responses import Answer, Claim
from orders.anomalies.likely_duplicates import unresolved_duplicates
from orders.checkouts.delivery import destinations
from orders.core.money import is_settling, money_position
from orders.core.purchase_status.warnings import duplicate_warning, fraud_warning
from orders.core.rules.order_rules import WAITING_DISPUTE, has_waiting_dispute
from orders.core.rules.transitions import obstacles
from orders.core.wording import (
    BEING_REFUNDED,
    difference,
    provider_name,
    refund_that_waits,
)
from orders.currencies import decimal_text, format_amount
from orders.fulfilment.capture_order import capture_order
from orders.fulfilment.confirm_order import confirm_order
from orders.fulfilment.ship_order import ship_order
from orders.fulfilment.void_order import void_order
from orders.models import Order
from orders.ui.forms.fields import SeenAmount, amount_on_button
from orders.ui.forms.parcel_form import ParcelForm
from orders.ui.forms.step_forms import AmountForm, StepForm
from orders.ui.forms.steps import Button, Step

# Who of the back office may do what others may not.
WHO_OF_STAFF = {
    "orders.refund_order": "Support and finance",
    "orders.confirm_order": "Support and finance",
    "orders.ship_order": "Support and finance",
    "orders.send_receipt": "Support and finance",
    "orders.capture_order": "Finance",
    "orders.void_order": "Finance",
}
CHECKING = "A capture or void of this payment is in progress. Wait for its result."


class OrderStep(Step[Order]):
    """A step of an order, offered when the order's own rules allow it."""

    section = "orders"
    verb: str
    # What one does to "this", in a sentence about who may; the verb, unless it is no such word.
    phrase: str = ""

    @property
    def back(self) -> str:
        """The purchase's page in the viewer's face."""
        return self.viewer.address("purchase", purchase_id=self.row.id)

    @property
    def about(self) -> str:
        """The merchant's own number, or ours."""
        return f"Order {self.row.merchant_order_id or self.row.id}"

    @property
    def who(self) -> str:
        """Who may do it, as a sentence begins."""
        return WHO_OF_STAFF[self.permission] if self.viewer.is_staff else "A manager"

    def warning(self) -> str:
        """Return what speaks against it although it is possible."""
        return ""

    def notice(self) -> str:
        """Return the order's fraud warning."""
        order = self.row
        return order.fraud_warning and fraud_warning(
            order.fraud_warning, provider_name(order.payment_handler)
        )

    def obstacles(self) -> list[str]:
        """Return what the order's rules have against it."""
        if self.verb in ("capture", "void") and is_settling(self.row):
            return [CHECKING]
        return obstacles(self.row, self.verb)

    def identity(self) -> list[tuple[str, Any]]:
        order = self.row
        return [
            ("Order", order.merchant_order_id or order.id),
            *([("Merchant", order.merchant_id)] if self.viewer.is_staff else []),
            ("Buyer", order.buyer.get("name") or order.buyer.get("email") or "–"),
        ]

    def shipping_facts(self) -> list[tuple[str, Any]]:
        order = self.row
        places = destinations(order.checkout.pricing, order.shipping_address)
        facts = [
            *((heading, ", ".join(lines)) for heading, lines in places.items()),
            ("Shipped with", " ".join(filter(None, [order.carrier, order.tracking_number]))),
        ]
        return [(label, value) for label, value in facts if value]

    def facts(self) -> list[tuple[str, Any]]:
        """Return which order it is, and where its money is."""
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
            *([("Mode", "Test")] if order.livemode is False else []),
            ("Total", format_amount(order.amount_total, order.currency)),
            *(
                (words, format_amount(amount, order.currency))
                for words, amount in amounts
                if amount
            ),
        ]


class CaptureForm(AmountForm):
    """Forms from before 0.3.0 have no `amount` and capture everything. A blank one is an error."""

    def __init__(self, *args: Any, **named: Any) -> None:
        super().__init__(*args, **named)
        if self.is_bound and "amount" not in self.data:
            del self.fields["amount"]

    def clean_amount(self) -> int:
        amount = super().clean_amount()
        if amount < self.step.row.amount_total and not self.step.may_release:
            raise forms.ValidationError(f"Only a manager can capture less than {self.step.money}.")
        return amount


class Capture(OrderStep):
    """Capture the authorised amount, or a part of it."""

    verb, route, permission = "capture", "capture_order", "orders.capture_order"
    title, form_class = "Capture", CaptureForm

    @property
    def may_release(self) -> bool:
        """Whether the user may capture a part. That gives up the rest, which shippers may not."""
        return self.viewer.is_staff or self.viewer.may(Void.permission)

    @property
    def money(self) -> str:
        """All that is reserved."""
        return format_amount(self.row.amount_total, self.row.currency)

    def initial(self) -> dict[str, Any]:
        return {"amount": decimal_text(self.row.amount_total, self.row.currency)}

    def button(self, form: StepForm) -> Button:
        if "amount" not in form.fields:
            return Button(words=f"Capture {self.money}")
        typed, currency = str(form["amount"].value() or "").strip(), self.row.currency
        words = f"Capture {amount_on_button(typed, currency)}"
        return Button(words=words, field="amount", pattern=f"Capture {{}} {currency.upper()}")

    def sentences(self) -> list[str]:
        """Say what follows."""
        then = "is confirmed" if self.row.stock_available else "waits until its items are in stock"
        return [
            f"The buyer pays this amount, and the order {then}.",
            f"If you capture less than {self.money}, the rest is released permanently."
            if self.may_release
            else "Only a manager can capture a smaller amount.",
        ]

    def do(self, form_data: dict[str, Any], claim: Claim) -> Answer:
        return capture_order(claim=claim, amount=form_data.get("amount"), now=timezone.now())

    def done(self, form_data: dict[str, Any]) -> str:
        """Say what was captured and what was released."""
        amount = form_data.get("amount", self.row.amount_total)
        rest = self.row.amount_total - amount
        released = f", {format_amount(rest, self.row.currency)} released" if rest else ""
        return f"{format_amount(amount, self.row.currency)} captured{released}."

    def unknown(self, form_data: dict[str, Any]) -> str:
        """Say that it may have been taken."""
        money = format_amount(form_data.get("amount", self.row.amount_total), self.row.currency)
        return f"{money} may have been captured; it is being checked. Do not ship yet."


class Void(OrderStep):
    """Release the reserved money."""

    verb, route, permission = "void", "void_order", "orders.void_order"
    title, is_grave = "Void", True

    @property
    def money(self) -> str:
        """All that is reserved."""
        return format_amount(self.row.amount_total, self.row.currency)

    @property
    def button_words(self) -> str:
        return f"Release {self.money} and cancel the order"

    def sentences(self) -> list[str]:
        """Say what follows."""
        return ["The buyer is not charged. A cancelled order cannot be reopened."]

    def do(self, form_data: dict[str, Any], claim: Claim) -> Answer:
        return void_order(claim=claim, now=timezone.now())

    def done(self, form_data: dict[str, Any]) -> str:
        """Say what was released."""
        return f"{self.money} released, and the order is cancelled."

    def unknown(self, form_data: dict[str, Any]) -> str:
        """Say that it may have been released."""
        return f"{self.money} may have been released; it is being checked. Do not ship."


class ConfirmForm(StepForm):
    """Whether goods that were missing are there."""

    in_stock = forms.BooleanField(
        label="The items are in stock",
        error_messages={"required": "Confirm the order only when its items are in stock."},
    )

    def __init__(self, *args: Any, **named: Any) -> None:
        super().__init__(*args, **named)
        self.ask_only_if("in_stock", is_asked=not self.step.row.stock_available)


class Confirm(OrderStep):
    """Stand by the order."""

    verb, route, permission = "confirm", "confirm_order", "orders.confirm_order"
    title, button_words = "Confirm", "Confirm order"
    form_class = ConfirmForm

    def obstacles(self) -> list[str]:
        """Return what is in the way besides missing goods, of which the form asks."""
        in_stock = self.row.stock_available
        self.row.stock_available = True
        try:
            return super().obstacles()
        finally:
            self.row.stock_available = in_stock

    def sentences(self) -> list[str]:
        """Say what follows."""
        return ["You can ship the order once it is confirmed. The buyer is not charged again."]

    def do(self, form_data: dict[str, Any], claim: Claim) -> Answer:
        """Confirm it; what the merchant's server says of the goods stands unless corrected."""
        in_stock = True if form_data["in_stock"] else None
        return confirm_order(claim=claim, stock_available=in_stock, now=timezone.now())

    def done(self, form_data: dict[str, Any]) -> str:
        return "The order is confirmed."


class ShipForm(ParcelForm):
    """The parcel, and a checkbox for each reason not to ship."""

    despite_dispute = forms.BooleanField(
        label="Ship despite the dispute",
        error_messages={"required": "Do not ship: the buyer's bank disputes this payment."},
    )
    despite_refund = forms.BooleanField(
        label="Ship despite the pending refund",
        error_messages={"required": "Do not ship: this order is being refunded."},
    )
    despite_failed_capture = forms.BooleanField(
        label="Ship although the order is not paid",
        error_messages={"required": "Do not ship: the capture failed, so the order is not paid."},
    )
    despite_fraud_warning = forms.BooleanField(
        label="Ship despite the fraud warning",
        error_messages={"required": "This payment has a fraud warning. Check it before you ship."},
    )
    despite_duplicate = forms.BooleanField(
        label="Ship despite the possible duplicate",
        error_messages={"required": "This order may be a duplicate. Check it before you ship."},
    )
    seen_disputed = SeenAmount()

    def __init__(self, *args: Any, **named: Any) -> None:
        super().__init__(*args, **named)
        order = self.step.row
        is_disputed = order.must_not_ship or self.step.awaits_dispute
        self.ask_only_if("despite_dispute", is_asked=is_disputed)
        self.ask_only_if("despite_refund", is_asked=order.is_being_refunded)
        self.ask_only_if("despite_failed_capture", is_asked=order.capture_failed)
        is_held = bool(order.fraud_warning) and order.status in Order.UNSHIPPED
        self.ask_only_if("despite_fraud_warning", is_asked=is_held)
        self.ask_only_if("despite_duplicate", is_asked=bool(self.step.duplicate_notice))
        self.fields["seen_disputed"].required = False

    def body(self) -> dict[str, Any]:
        """Keep the fingerprint of forms that were sent before these checkboxes existed."""
        body = super().body()
        del body["despite_duplicate"]
        if not body["despite_failed_capture"]:
            del body["despite_failed_capture"]
        return body

    def clean_seen_disputed(self) -> int:
        """Forms of version 0.1.0 lack this field; they showed no dispute."""
        return self.cleaned_data["seen_disputed"] or 0


class Ship(OrderStep):
    """Say that the goods are on their way."""

    verb, route, permission = "ship", "ship_order", "orders.ship_order"
    title, button_words = "Ship", "Mark as shipped"
    form_class = ShipForm

    @cached_property
    def awaits_dispute(self) -> bool:
        """Whether an unshipped order has a dispute that only a webhook shows so far."""
        return self.row.status in Order.UNSHIPPED and has_waiting_dispute(self.row)

    @cached_property
    def duplicate_notice(self) -> str:
        """Name the likely duplicates of an order that has yet to ship."""
        order = self.row
        if order.status not in Order.UNSHIPPED:
            return ""
        others = unresolved_duplicates([order]).get(order.id)
        return duplicate_warning(others) if others else ""

    def facts(self) -> list[tuple[str, Any]]:
        return [*super().facts(), *self.shipping_facts()]

    def initial(self) -> dict[str, Any]:
        """Keep what was seen."""
        return {"seen_disputed": self.row.amount_disputed}

    def warning(self) -> str:
        """Return why the goods had better not be sent."""
        order = self.row
        if order.capture_failed:
            return (
                f"Do not ship: {provider_name(order.payment_handler)} failed the capture after"
                " reporting it as successful, so the order is not paid."
            )
        if order.must_not_ship:
            money = format_amount(order.amount_disputed, order.currency)
            return (
                f"The buyer's bank disputes this payment and has withdrawn {money}. If you ship,"
                " you may lose both the items and the payment."
            )
        if self.awaits_dispute:
            return WAITING_DISPUTE
        if order.is_being_refunded:
            return BEING_REFUNDED
        return difference(order) if order.provider_differs else refund_that_waits(order)

    def sentences(self) -> list[str]:
        """Say what follows, or what speaks against it."""
        if self.row.capture_failed:
            return []
        return [self.warning() or "You cannot undo this, but you can edit the tracking later."]

    def notice(self) -> str:
        """Highlight a failed capture and likely duplicates as well."""
        failed_capture = self.warning() if self.row.capture_failed else ""
        return " ".join(filter(None, [failed_capture, super().notice(), self.duplicate_notice]))

    def do(self, form_data: dict[str, Any], claim: Claim) -> Answer:
        return ship_order(
            claim=claim,
            carrier=form_data["carrier"] or None,
            tracking_number=form_data["tracking_number"] or None,
            expected_amount_disputed=form_data["seen_disputed"],
            despite_refund=form_data["despite_refund"],
            despite_dispute=form_data["despite_dispute"],
            despite_failed_capture=form_data["despite_failed_capture"],
            now=timezone.now(),
        )

    def done(self, form_data: dict[str, Any]) -> str:
        return "The order is shipped."
