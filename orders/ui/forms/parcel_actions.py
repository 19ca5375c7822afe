"""The forms that correct one parcel and mark it as delivered."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import date, datetime, time
from typing import Any

from django import forms
from django.http import HttpRequest, HttpResponse
from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.accounting.shipments import parcel_names, shipments_of
from orders.base.order_items import Parcel
from orders.base.tracking_links import custom_link
from orders.errors import NotFound
from orders.fulfilment.update_shipping import shipping_version, update_shipping
from orders.models import Order
from orders.payments.effects.shipping_corrections import PARCEL_FIELDS
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.actions import serve
from orders.ui.forms.order_actions import OrderAction
from orders.ui.forms.parcel_form import ParcelForm, link_field
from orders.ui.viewer import Viewer


class DeliveryForm(ActionForm):
    delivered_on = forms.DateField(
        label="Delivery date", widget=forms.DateInput({"type": "date"}, format="%Y-%m-%d")
    )
    version = forms.CharField(widget=forms.HiddenInput, max_length=32)

    def clean_delivered_on(self) -> date | None:
        day: date | None = self.cleaned_data["delivered_on"]
        if day and day > self.action.day_of(timezone.now()):
            raise forms.ValidationError("The delivery cannot be in the future.")
        if day and day < self.action.day_of(self.action.row.created_at):
            raise forms.ValidationError("The delivery cannot be before the order was placed.")
        return day

    def body(self) -> dict[str, Any]:
        day = str(self.cleaned_data["delivered_on"])
        return super().body() | {"delivered_on": day, "position": self.action.position}


class TrackingForm(DeliveryForm, ParcelForm):
    tracking_url = link_field()
    field_order = ["carrier", "tracking_number", "tracking_is_correct", "tracking_url"]

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.fields["delivered_on"].required = False

    def stored_number(self) -> str | None:
        parcel: Parcel = self.action.parcel
        return parcel["tracking_number"]


class ParcelAction(OrderAction):
    """A change to the order's parcel at `position`, which is counted from 1."""

    route, permission = "update_shipping", "orders.ship_order"

    def __init__(self, viewer: Viewer, row: Order, position: int) -> None:
        super().__init__(viewer, row)
        if not 1 <= position <= len(shipments_of(row)):
            raise NotFound("No such parcel.")
        self.position = position

    @property
    def parcel(self) -> Parcel:
        return shipments_of(self.row)[self.position - 1]

    @property
    def delivered_on(self) -> date | None:
        at = self.parcel["delivered_at"]
        return self.day_of(datetime.fromisoformat(at)) if at else None

    def day_of(self, moment: datetime) -> date:
        return moment.astimezone(self.viewer.clock.zone).date()

    def get_violations(self) -> list[str]:
        return []

    def notice(self) -> str:
        return ""

    def summary_rows(self) -> list[tuple[str, Any]]:
        items = ", ".join(parcel_names(self.row, self.parcel))
        return [*self.identity(), (f"Parcel {self.position}", items)]

    def changes(self, form_data: dict[str, Any]) -> dict[str, Any]:
        """Store a date as noon, clamped between that day's shipment time and now."""
        day, shipped_at = form_data["delivered_on"], self.parcel["shipped_at"]
        if day is None:
            return {"delivered_at": None}
        if day == self.delivered_on:
            return {"delivered_at": datetime.fromisoformat(self.parcel["delivered_at"] or "")}
        earlier = [
            self.row.created_at,
            *([datetime.fromisoformat(shipped_at)] if shipped_at else []),
        ]
        noon = datetime.combine(day, time(12), self.viewer.clock.zone)
        at = max([noon, *(moment for moment in earlier if self.day_of(moment) == day)])
        return {"delivered_at": min(at, timezone.now())}

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        return update_shipping(
            claim=claim,
            changes={"shipment_id": self.parcel["id"], **self.changes(form_data)},
            expected_version=form_data["version"],
            now=timezone.now(),
        )


class MarkDelivered(ParcelAction):
    slug, title, submit_label = "delivered", "Mark delivered", "Mark delivered"
    form_class = DeliveryForm

    def initial(self) -> dict[str, Any]:
        day = self.delivered_on or self.day_of(timezone.now())
        return {"delivered_on": day, "version": shipping_version(self.row)}

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        return f"Parcel {self.position} is marked as delivered."


class EditTracking(ParcelAction):
    slug, title, submit_label = "tracking", "Edit tracking", "Save"
    form_class = TrackingForm

    def initial(self) -> dict[str, Any]:
        return {
            **self.parcel,
            "tracking_url": custom_link(self.parcel, self.row.shipping_address),
            "delivered_on": self.delivered_on,
            "version": shipping_version(self.row),
        }

    def changes(self, form_data: dict[str, Any]) -> dict[str, Any]:
        changes = super().changes(form_data) | {name: form_data[name] for name in PARCEL_FIELDS}
        if form_data["tracking_url"] != (custom_link(self.parcel, self.row.shipping_address) or ""):
            changes["tracking_url"] = form_data["tracking_url"]
        return changes

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        return f"Parcel {self.position} is updated."


PARCEL_ACTIONS: list[type[ParcelAction]] = [MarkDelivered, EditTracking]


@dataclass(frozen=True)
class ParcelView:
    action: type[ParcelAction]

    def __call__(
        self, request: HttpRequest, viewer: Viewer, order_id: str, position: int
    ) -> HttpResponse:
        return serve(request, self.action(viewer, viewer.order(order_id), position))
