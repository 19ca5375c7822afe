"""Choose which of a store's custom order statuses count as shipped, and whether that captures."""

from __future__ import annotations

from typing import Any

from django import forms
from django.http import HttpRequest, HttpResponse
from django.utils import timezone
from django.utils.functional import cached_property

from idempotency.responses import Claim
from orders.errors import Invalid
from orders.models import Merchant
from orders.pages.setup.store_action import PERMISSION
from orders.pages.store.tabs import SECTION
from orders.stores.base import CustomStatuses, StoreError
from orders.stores.registry import connector_for
from orders.stores.shipped_statuses import set_shipped_statuses
from orders.stores.transport import time_limit
from orders.ui.forms.actions import Action, serve
from orders.ui.forms.edit_forms import EditActionForm
from orders.ui.snapshots import writes_on_get
from orders.ui.spending.actions import own_merchant
from orders.ui.viewer import Viewer

TIMEOUT = 10.0  # seconds


class StatusesForm(EditActionForm):
    action: ChooseShippedStatuses
    captures = forms.BooleanField(
        label="Capture an authorised payment when the store ships the whole order", required=False
    )
    shown_statuses = forms.CharField(widget=forms.HiddenInput, required=False)

    def is_prefilled(self, name: str) -> bool:
        return name == "captures"

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        names, _ = self.action.listing
        self.fields["statuses"] = forms.MultipleChoiceField(
            label="Statuses that mean the whole order has shipped",
            choices=list(names.items()),
            widget=forms.CheckboxSelectMultiple,
            required=False,
        )


class ChooseShippedStatuses(Action[Merchant]):
    route, permission, section, subject_label = "set_shipped_statuses", PERMISSION, SECTION, "Store"
    title, submit_label, back_name = "Shipped statuses", "Save", "store"
    form_class = StatusesForm
    template = "pages/store/statuses.html"
    effects = (
        (
            "Sarvex marks an order as shipped when your store sets it to Completed, or to a common"
            " custom status such as Shipped or Delivered."
        ),
        "The settings also apply to orders that already have such a status. That cannot be undone.",
    )

    @cached_property
    def listing(self) -> tuple[dict[str, str], str]:
        """The statuses' names by key, or why they are unknown."""
        if self.row.store is None:
            return {}, "No store is connected."
        names: dict[str, str] = {}
        try:
            connector = connector_for(self.row.store)
            if isinstance(connector, CustomStatuses):
                with time_limit(TIMEOUT):
                    names = connector.list_custom_statuses()
        except StoreError as error:
            return {}, f"The store's statuses could not be read. {error}"
        return names, ""

    def get_violations(self) -> list[str]:
        _, problem = self.listing
        return [problem] if problem else []

    def initial(self) -> dict[str, Any]:
        if (store := self.row.store) is None:
            return {}
        shown = " ".join(statuses := store.shipped_statuses or [])
        return {"statuses": statuses, "shown_statuses": shown, "captures": store.captures_shipped}

    def perform(self, form_data: dict[str, Any], claim: Claim) -> str:
        if self.get_violations() or self.row.store is None:
            raise Invalid(" ".join(self.get_violations()))
        store, ticked = self.row.store, set(form_data["statuses"])
        shown = set(form_data["shown_statuses"].split())
        set_shipped_statuses(
            store,
            set(store.shipped_statuses or ()) - (shown - ticked) | (ticked - shown),
            captures=form_data.get("captures", store.captures_shipped),
            actor=claim.actor,
            now=timezone.now(),
        )
        return "The settings are saved."


@writes_on_get
def choose_shipped_statuses(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    return serve(request, ChooseShippedStatuses(viewer, own_merchant(viewer)))
