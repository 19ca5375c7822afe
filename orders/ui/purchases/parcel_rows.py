"""The Parcels section of an order's page."""

from __future__ import annotations

from datetime import datetime
from typing import Any

from orders.accounting.replacements import parcel_note, resendable_units
from orders.accounting.shipments import is_pickup, parcel_names, shipments_of
from orders.models import Order
from orders.ui.forms.parcel_actions import ParcelAction
from orders.ui.viewer import Viewer


def parcel_rows(viewer: Viewer, order: Order | None) -> list[dict[str, Any]]:
    """Return each parcel with its items' names, and its dates in the viewer's time zone."""
    if order is None:
        return []
    return [
        {
            **parcel,
            "position": str(position),
            "names": parcel_names(order, parcel),
            "shipped_on": _day(parcel["shipped_at"], viewer),
            "delivered_on": _day(parcel["delivered_at"], viewer),
            "note": parcel_note(order, parcel),
            "is_pickup": is_pickup(order, parcel),
            "can_resend": not order.is_excluded and bool(resendable_units(order, parcel)),
            "may_edit": viewer.has_permission(ParcelAction.permission),
        }
        for position, parcel in enumerate(shipments_of(order), start=1)
    ]


def _day(time: str | None, viewer: Viewer) -> str:
    if time is None:
        return ""
    local = datetime.fromisoformat(time).astimezone(viewer.clock.zone)
    return f"{local.day} {local:%b %Y}"
