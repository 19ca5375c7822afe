"""Idempotent forms that create, edit and delete catalogue entries."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import orjson
from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils import timezone
from django.utils.http import urlencode

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from orders.core.responses import success_response
from orders.errors import Invalid, NotFound
from orders.models import Merchant, Product, ShippingOption, TaxRate
from orders.pages.store.forms import EntryForm
from orders.pages.store.tabs import PERMISSION, SECTION, TABS
from orders.payments.retries.keys import Change, respond_once
from orders.stores.catalogue.entries import (
    Entry,
    create_entry,
    delete_entry,
    entry_type,
    update_entry,
)
from orders.stores.catalogue.stock_changes import StockChanged
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.actions import Action, Button, serve
from orders.ui.forms.claims import earlier_request, is_form_token
from orders.ui.pictures import with_pictures
from orders.ui.spending.actions import own_merchant
from orders.ui.spending.lists import PAGE_SIZE, find
from orders.ui.viewer import Viewer


@dataclass(frozen=True)
class EntryPages:
    """The form views of one kind of entry. `tab` is the URL name of its list."""

    model: type[Entry]
    form_class: type[EntryForm]
    tab: str

    @property
    def noun(self) -> str:
        return str(self.model._meta.verbose_name)

    def create(self, request: HttpRequest, viewer: Viewer) -> HttpResponse:
        return serve(request, SaveEntry(viewer, self, None))

    def edit(self, request: HttpRequest, viewer: Viewer, entry_id: str) -> HttpResponse:
        action = SaveEntry(viewer, self, self._find(viewer, entry_id))
        return with_pictures(serve)(request, action) if action.picture else serve(request, action)

    def delete(self, request: HttpRequest, viewer: Viewer, entry_id: str) -> HttpResponse:
        try:
            entry = self._find(viewer, entry_id)
        except NotFound:
            # A double click or the Back button returns to the form of an entry that is gone.
            form_token = request.POST.get("intent") or request.GET.get("intent", "")
            if not (
                is_form_token(form_token)
                and earlier_request(viewer, own_merchant(viewer).id, form_token)
            ):
                raise
            messages.info(request, f"The {self.noun} is deleted.")
            return redirect(viewer.url(self.tab))
        return serve(request, DeleteEntry(viewer, self, entry))

    def _find(self, viewer: Viewer, entry_id: str) -> Entry:
        rows: Any = self.model._default_manager.all()
        entry: Entry = find(viewer, rows, entry_id)
        return entry


class EntryAction(Action[Merchant]):
    """An action on the merchant's catalogue. `entry` is None when one is being created."""

    permission, section, template = PERMISSION, SECTION, "pages/store/entry_form.html"

    def __init__(self, viewer: Viewer, pages: EntryPages, entry: Entry | None) -> None:
        super().__init__(viewer, own_merchant(viewer))
        self.pages, self.entry = pages, entry

    @property
    def slug(self) -> str:
        raise NotImplementedError

    @property
    def route(self) -> str:  # type: ignore[override]
        return f"{self.slug}_{entry_type(self.pages.model)}"

    @property
    def back(self) -> str:
        return self.viewer.setup_url or self.viewer.url(self.pages.tab)

    @property
    def subject_label(self) -> str:
        return TABS[self.pages.tab]

    def write(self, values: dict[str, Any], claim: Claim) -> Entry:
        raise NotImplementedError

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        def change(key: ClaimedKey | None) -> Change:
            values = {name: value for name, value in form_data.items() if name != "intent"}
            entry = self.write(values, claim)
            return Change(
                response=success_response(
                    {"sku": entry.sku if isinstance(entry, Product) else None}
                )
            )

        return respond_once(claim, change, now=timezone.now())


class SaveEntry(EntryAction):
    @property
    def form_class(self) -> type[EntryForm]:  # type: ignore[override]
        return self.pages.form_class

    @property
    def slug(self) -> str:
        return "update" if self.entry else "create"

    @property
    def title(self) -> str:
        return f"Edit {self.entry}" if self.entry else f"New {self.pages.noun}"

    @property
    def delete_url(self) -> str:
        name = f"delete-{self.pages.tab}"
        return self.viewer.url(name, entry_id=str(self.entry.pk)) if self.entry else ""

    @property
    def picture(self) -> str:
        return self.entry.image_url if isinstance(self.entry, Product) else ""

    def initial(self) -> dict[str, Any]:
        form = self.form_class
        return form.values_of(self.entry) if self.entry else form.defaults(self.row)

    def button(self, form: ActionForm) -> Button:
        """Ask for confirmation if an amount is ambiguous."""
        assert isinstance(form, EntryForm)
        if amounts := form.ambiguous_amounts():
            return Button(
                label=f"Save with {' and '.join(amounts)}", explanation="Check the amount."
            )
        return Button(label="Save")

    def write(self, values: dict[str, Any], claim: Claim) -> Entry:
        actor, now, model = claim.actor, timezone.now(), self.pages.model
        if self.entry:
            stored, shown = self.form_class.values_of(self.entry), values.pop("shown", {})
            if changed := [name for name in shown if shown[name] != stored.get(name, "")]:
                raise _changed_meanwhile({name: stored.get(name, "") for name in changed})
            try:
                return update_entry(
                    self.entry, changes=values, actor=actor, now=now, claim=claim, is_edited=True
                )
            except StockChanged as error:
                stock = error.extra_fields["stock"]
                raise _changed_meanwhile({"stock": "" if stock is None else str(stock)}) from error
        return create_entry(
            model, merchant=self.row, values=values, actor=actor, now=now, claim=claim
        )

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        return f"The {self.pages.noun} is saved."

    def next_url(self, response: ActionResponse | str, claim: Claim) -> str:
        """Return the URL of the list page that contains the saved product."""
        assert isinstance(response, ActionResponse)
        sku = orjson.loads(response.body)["sku"]
        if sku and self.row.products.filter(sku__lt=sku)[PAGE_SIZE - 1 :].exists():
            before = self.row.products.filter(sku__lt=sku).latest("sku")
            return f"{self.back}?{urlencode({'after': before.sku})}"
        return self.back


def _changed_meanwhile(stored: dict[str, str]) -> Invalid:
    advice = "since you opened the form. Check your entry, and save again."
    errors = {
        name: [f"This has {f'changed to {text}' if text else 'been cleared'} {advice}"]
        for name, text in stored.items()
    }
    return Invalid("The entry has changed.", errors=errors, stored=stored)


class DeleteEntry(EntryAction):
    slug, is_destructive = "delete", True

    @property
    def title(self) -> str:
        return f"Delete {self.entry}"

    @property
    def submit_label(self) -> str:
        return f"Delete the {self.pages.noun}"

    def get_effects(self) -> list[str]:
        sentences = ["New and open checkouts can no longer use it. Existing orders do not change."]
        if isinstance(self.entry, Product):
            sentences.append("To stop selling it for a while, edit it and clear “For sale”.")
        if isinstance(self.entry, ShippingOption) and self.row.shipping_options.count() == 1:
            sentences.append("It is your last shipping option, so your shop stops delivering.")
        if isinstance(self.entry, TaxRate) and self.row.tax_rates.count() == 1:
            sentences.append("It is your last tax rate, so live sales of taxable products stop.")
        return sentences

    def write(self, values: dict[str, Any], claim: Claim) -> Entry:
        assert self.entry is not None
        delete_entry(self.entry, actor=claim.actor, now=timezone.now())
        return self.entry

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        return f"The {self.pages.noun} is deleted."
