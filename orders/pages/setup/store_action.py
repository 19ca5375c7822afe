"""Connect a store, or switch to the built-in catalogue."""

from __future__ import annotations

from typing import Any

from django import forms
from django.utils import timezone
from django.utils.text import capfirst

from idempotency.responses import Claim
from orders.models import Merchant
from orders.pages.store.tabs import SECTION
from orders.stores.connect import CATALOGUE, option_names, set_store, store_kinds
from orders.stores.registry import connector_class
from orders.stores.transport import time_limit
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.actions import Action
from orders.ui.forms.credentials_action import RETYPE
from orders.ui.viewer import Viewer

PERMISSION = "orders.change_store"
CHECK_TIMEOUT = 60  # seconds, for all requests of the check
INSTRUCTIONS = {
    CATALOGUE: "Agents will get products and prices from the catalogue that you keep in Sarvex.",
    "woocommerce": "In WordPress, open WooCommerce > Settings > Advanced > REST API and add a key"
    " with Read/Write permissions. The store URL is the Site Address under Settings > General."
    " Permalinks must not be set to Plain.",
    "http": "Add Sarvex's store endpoint to your shop system, and enter its URL and signing secret."
    " The secret is whsec_ followed by at least 24 random bytes in base64.",
}


def store_choices() -> list[tuple[str, str]]:
    """Return the kind and label of each remote store."""
    return [(kind, connector_class(kind).label) for kind in store_kinds() if kind != CATALOGUE]


class StoreForm(ActionForm):
    """A store's settings. Stored secrets are never reused, since the URL can change."""

    action: ConnectStore

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        for name in option_names(self.action.kind):
            if name == "url":
                widget = forms.TextInput({"inputmode": "url", "spellcheck": "false"})
                self.fields[name] = forms.CharField(
                    label="Store URL", widget=widget, help_text="Such as https://shop.example."
                )
            else:
                self.fields[name] = forms.CharField(
                    label=capfirst(name.replace("_", " ")),
                    widget=forms.PasswordInput({"autocomplete": "new-password"}),
                    help_text=RETYPE if self.data.get(name) else "",
                )
        if self.action.current:
            self.fields["moved"] = forms.BooleanField(
                label="My store has moved to this URL",
                required=False,
                help_text="Existing orders then sync at the new URL. Leave this off for a different"
                " store.",
            )

    def body(self) -> dict[str, Any]:
        """Keep the secrets out of the request's fingerprint."""
        return {}


class ConnectStore(Action[Merchant]):
    """Check a store's settings, and make it the merchant's store."""

    route, permission, section, subject_label = "set_store", PERMISSION, SECTION, "Store"
    form_class = StoreForm
    needs_password = True
    back_name = "store"

    def __init__(self, viewer: Viewer, row: Merchant, kind: str) -> None:
        super().__init__(viewer, row)
        self.kind, self.label = kind, dict(store_choices()).get(kind, "")
        self.current = row.store if row.store and row.store.kind == kind else None
        self.warnings: list[str] = []

    @property
    def title(self) -> str:
        return "Use the built-in catalogue" if self.kind == CATALOGUE else f"Connect {self.label}"

    @property
    def submit_label(self) -> str:
        return "Use the catalogue" if self.kind == CATALOGUE else "Check and save"

    def instructions(self) -> list[str]:
        return [INSTRUCTIONS[self.kind]] if self.kind in INSTRUCTIONS else []

    def get_effects(self) -> list[str]:
        sentences = self.instructions()
        if self.kind != CATALOGUE:
            sentences.append("Sarvex checks the connection and stores the secrets encrypted.")
        if self.row.store and not self.current:
            url = self.row.store.public_url
            sentences.append(f"This replaces the store at {url}. Its existing orders still sync.")
        return sentences

    def initial(self) -> dict[str, Any]:
        """A URL's query string may hold a token, so such a URL is entered again."""
        is_public = self.current and self.current.url == self.current.public_url
        return {"url": self.current.url} if self.current and is_public else {}

    def perform(self, form_data: dict[str, Any], claim: Claim) -> str:
        options = {name: form_data[name] for name in option_names(self.kind)}
        return self.connect(options, moved=form_data.get("moved", False))

    def connect(self, options: dict[str, str], *, moved: bool) -> str:
        """Set the store and `warnings`, and return the success message. Raises `Invalid`."""
        with time_limit(CHECK_TIMEOUT):
            self.warnings = set_store(
                merchant_id=self.row.id,
                kind=self.kind,
                options=options,
                moved=moved,
                actor=self.viewer.actor,
                now=timezone.now(),
            )
        if self.kind == CATALOGUE:
            return "You now use the built-in catalogue."
        return f"{self.label} is connected."
