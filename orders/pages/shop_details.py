"""The form for a shop's address, language, time zone and legal links."""

from __future__ import annotations

from typing import Any

from django import forms
from django.http import HttpRequest, HttpResponse

from orders.merchants.set_merchant import set_merchant
from orders.pages.agents.actions import SetLinks
from orders.pages.agents.forms import profile_fields
from orders.pages.settings import TimeZoneForm
from orders.ui.forms.actions import serve
from orders.ui.forms.mail_settings import ReceiptsForm
from orders.ui.viewer import Viewer

COLUMNS = ("seller_address", "tax_number", "support_email", "time_zone")


class SetDetails(SetLinks):
    title, route, success_message = "Shop details", "set_shop_details", "Shop details saved."
    effects = ["Buyers see these details and links before they pay, or in emails and receipts."]

    def initial(self) -> dict[str, Any]:
        stored = {name: getattr(self.row, name) for name in (*COLUMNS, "locale")}
        return super().initial() | stored | {"time_zone": self.row.chosen_time_zone}

    def fields(self) -> dict[str, forms.Field]:
        known = ReceiptsForm().fields | TimeZoneForm().fields | profile_fields(self.row)
        return {name: known[name] for name in (*COLUMNS, "locale")} | super().fields()

    def write(self, values: dict[str, Any], **context: Any) -> None:
        super().write({name: values[name] for name in values if name not in COLUMNS}, **context)
        stored = self.initial()
        changed = [name for name in COLUMNS if values.get(name, stored[name]) != stored[name]]
        set_merchant(changes={name: values[name] for name in changed}, **context)


def shop_details(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    return serve(request, SetDetails(viewer))
