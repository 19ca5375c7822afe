"""The form that ships all or some of an order's items."""

from __future__ import annotations

from typing import Any

from django import forms
from django.utils import timezone
from django.utils.functional import cached_property

from idempotency.responses import ActionResponse, Claim
from orders.accounting.line_items import line_name
from orders.accounting.order_units import Units, digital_lines, units_of
from orders.accounting.owed_units import is_only_owed, owed_units
from orders.accounting.shipments import is_pickup, paid_option, shipped_label
from orders.accounting.shipping_holds import HOLDS, NOT_OVERRIDABLE, Code, Hold
from orders.accounting.store_lines import named_lines
from orders.anomalies.current_holds import holds_of
from orders.base.digests import digest_of
from orders.fulfilment.parcel_contents import NOTHING_LEFT, left_to_ship
from orders.fulfilment.ship_order import ship_order
from orders.models import Order
from orders.ui.forms.fields import AmountSnapshotField
from orders.ui.forms.order_actions import OrderAction
from orders.ui.forms.parcel_form import ParcelForm, link_field
from orders.ui.purchases.advice import adapt_advice

QUANTITY = "quantity_{}"
MAX_QUANTITY = 1_000_000
# Each hold's checkbox. The names are part of the form's fingerprint.
CHECKBOXES = {code: f"despite_{code}" for code in Code if code not in NOT_OVERRIDABLE} | {
    Code.DISPUTED: "despite_dispute",
    Code.REFUND_PENDING: "despite_refund",
    Code.CAPTURE_FAILED: "despite_failed_capture",
    Code.CANCELLATION_REQUESTED: "despite_cancellation",
    Code.LIKELY_DUPLICATE: "despite_duplicate",
}
FINGERPRINTED = (Code.DISPUTED, Code.REFUND_PENDING, Code.FRAUD_WARNING, Code.CAPTURE_FAILED)
_HIDDEN = forms.BooleanField(required=False, widget=forms.HiddenInput)


def units_version(order: Order) -> str:
    """Return a digest of the unshipped quantities."""
    counts = [(line.unshipped, line.to_ship) for line in units_of(order)]
    return digest_of(counts, length=32)


def _quantity_field(order: Order, units: Units) -> forms.IntegerField:
    """Its limit is checked under the order's lock, so that a repeated form is still valid."""
    owed = owed_units(order).get(units.index, 0)
    verb = "collect" if is_pickup(order) else "ship"
    notes = [f"{units.to_ship - owed} of {units.ordered} left to {verb}."]
    if owed:
        notes.append(f"{owed} with a failed refund.")
    if held := units.unshipped - units.to_ship:
        notes.append(f"{held} being refunded.")
    if units.index in digital_lines(order):
        notes.append("This item needs no parcel.")
    return forms.IntegerField(
        label=line_name(named_lines(order)[units.index]),
        help_text=" ".join(notes),
        min_value=0,
        max_value=MAX_QUANTITY,
        widget=forms.NumberInput({"inputmode": "numeric"}),
    )


def hold_checkbox(hold: Hold) -> forms.BooleanField:
    error = f"Do not ship: {hold.message[0].lower()}{hold.message[1:]}"
    return forms.BooleanField(
        label=f"Ship despite the {hold.noun}", error_messages={"required": error}
    )


class ShipForm(ParcelForm):
    """The parcel, and a checkbox for each reason not to ship."""

    tracking_url = link_field()
    # Always in the form, so that sending it again has the same fingerprint.
    despite_dispute = despite_refund = despite_failed_capture = _HIDDEN
    despite_fraud_warning = despite_duplicate = _HIDDEN
    seen_disputed = AmountSnapshotField()
    seen_units = forms.CharField(widget=forms.HiddenInput, max_length=32)

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        order = self.action.row
        lines, held = units_of(order), {hold.code for hold in self.action.holds}
        # These concern some units only, and the others ship without an override.
        optional = {
            Code.REFUND_PENDING: any(line.to_ship < line.unshipped for line in lines),
            Code.REFUND_FAILED: bool(owed_units(order)),
        }
        for code, name in CHECKBOXES.items():
            if code in held or optional.get(code):
                self.fields[name] = hold_checkbox(HOLDS[code])
                self.fields[name].required = code in held
        names = [QUANTITY.format(line.index) for line in lines]
        for name, line in zip(names, lines, strict=True):
            self.fields[name] = _quantity_field(order, line)
            self.fields[name].widget.attrs["max"] = line.unshipped
            self.show_only_if(name, condition=bool(line.unshipped))
        self.order_fields(names)

    def body(self) -> dict[str, Any]:
        """Omit the checkboxes that come and go. 0.6.0 gives the form the same fingerprint."""
        body = super().body()
        for code in CHECKBOXES.keys() - FINGERPRINTED:
            body.pop(CHECKBOXES[code], None)
        for name in ("despite_failed_capture", "tracking_url"):
            if not body[name]:
                del body[name]
        return body


class Ship(OrderAction):
    """Mark items as shipped."""

    slug, route, permission = "ship", "ship_order", "orders.ship_order"
    form_class = ShipForm
    effects = ["You cannot undo this, but you can edit the tracking later."]

    @property
    def title(self) -> str:
        return "Mark collected" if is_pickup(self.row) else "Ship"

    @property
    def submit_label(self) -> str:
        return f"Mark as {shipped_label(self.row)}"

    @cached_property
    def holds(self) -> list[Hold]:
        return holds_of(self.row)

    def summary_rows(self) -> list[tuple[str, Any]]:
        rows = [*super().summary_rows(), *self.shipping_rows()]
        option = paid_option(self.row.checkout)
        # `shipping_rows` names a pickup.
        return [*rows, ("Shipping option", option)] if option and not option.pickup else rows

    def get_violations(self) -> list[str]:
        violations = super().get_violations()
        if violations or left_to_ship(self.row, despite_refund=True):
            return violations
        return [NOTHING_LEFT]

    def initial(self) -> dict[str, Any]:
        """Default to all remaining units, and store the displayed state."""
        order = self.row
        left = left_to_ship(
            order, despite_refund=order.is_being_refunded, with_owed=is_only_owed(order)
        )
        quantities = {QUANTITY.format(i): left.get(i, 0) for i in range(len(order.line_items))}
        snapshot = {"seen_disputed": order.amount_disputed, "seen_units": units_version(order)}
        return quantities | snapshot

    def notice(self) -> str:
        return adapt_advice(" ".join(map(str, self.holds)), self.viewer)

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        counts = (form_data[QUANTITY.format(index)] for index in range(len(self.row.line_items)))
        del self.holds  # an error shows the form again, with fresh holds
        return ship_order(
            claim=claim,
            carrier=form_data["carrier"] or None,
            tracking_number=form_data["tracking_number"] or None,
            tracking_url=form_data["tracking_url"] or None,
            quantities={index: count for index, count in enumerate(counts) if count},
            is_unchanged=lambda order: units_version(order) == form_data["seen_units"],
            expected_amount_disputed=form_data["seen_disputed"],
            despite_holds=[code for code, name in CHECKBOXES.items() if form_data.get(name)],
            is_by_user=True,
            now=timezone.now(),
        )

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        self.row.refresh_from_db()
        if self.row.status == Order.Status.SHIPPED:
            return f"The order is {shipped_label(self.row)}."
        return f"The parcel is {shipped_label(self.row)}. The order stays open for the other items."
