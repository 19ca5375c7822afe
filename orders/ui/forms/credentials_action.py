"""The form for a merchant's provider credentials, built from the handler's schema."""

from __future__ import annotations

import re
from functools import partial
from typing import Any

from django import forms
from django.core.exceptions import ValidationError
from django.http import Http404
from django.utils import timezone
from django.views.decorators.debug import sensitive_variables

from idempotency.responses import Claim
from orders.errors import Invalid
from orders.handlers.base import CredentialsRefused
from orders.handlers.credentials import CredentialField
from orders.handlers.registry import label_of
from orders.merchants.credential_change import Accounts, ConcurrentKeyChange, NeedsConfirmation
from orders.merchants.credentials import readable_values, schemas
from orders.merchants.providers import webhook_url
from orders.merchants.set_provider import set_provider, warnings_of
from orders.models import Merchant, ProviderCredential
from orders.platforms.page_keys import (
    PAGE_KEY,
    kept_key_warnings,
    page_key_field,
    set_page_key,
    stored_page_key,
)
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.actions import Action
from orders.ui.forms.edit_forms import EditActionForm
from orders.ui.viewer import Viewer

PERMISSION = "orders.set_provider"
RETYPE = "Enter it again: secrets are never sent back to the browser."


class CredentialsForm(EditActionForm):
    """The fields of a handler's schema, which also validates them. Secrets are never rendered."""

    action: CredentialsAction
    # The secrets of a rejected form. Left empty now, they would silently keep their old values.
    entered = forms.CharField(required=False, widget=forms.HiddenInput)

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        secrets = {field.name for field in self.action.fields if field.secret}
        entered = secrets & set(self.data.get("entered", "").split())
        to_retype = entered | {name for name in secrets if self.data.get(name)}
        for field in self.action.fields:
            self.fields[field.name] = self._field(
                field, required=field.name in entered, must_retype=field.name in to_retype
            )
        if key_field := self.action.key_field:
            self.fields[PAGE_KEY] = self._field(key_field, required=False, must_retype=False)
        self.fields["confirmed"] = forms.BooleanField(
            label="Save the credentials despite this warning", required=False
        )
        self.show_only_if("confirmed", condition=bool(self.data.get("confirmed")))
        if self.is_bound:
            self.data = {**dict(self.data.items()), "entered": " ".join(sorted(to_retype))}

    def is_prefilled(self, name: str) -> bool:
        return name in (PAGE_KEY, *(field.name for field in self.action.fields if not field.secret))

    def _field(self, field: CredentialField, *, required: bool, must_retype: bool) -> forms.Field:
        widget: forms.Widget = forms.TextInput({"autocomplete": "off", "spellcheck": "false"})
        note = ""
        if field.secret:
            widget = forms.PasswordInput({"autocomplete": "new-password"})
            is_stored = field.name in self.action.stored.sealed
            note = RETYPE if must_retype else "Leave empty to keep it." if is_stored else ""
        elif field.choices:
            widget = forms.Select(choices=[("", "–"), *((name, name) for name in field.choices)])
        return forms.CharField(
            label=field.label if field.required else f"{field.label} (optional)",
            required=required,
            widget=widget,
            help_text=f"{field.help} {note}".strip(),
        )

    def clean(self) -> dict[str, Any] | None:
        """Reject a malformed public key without rendering it: it may be a secret."""
        if key_field := self.action.key_field:
            try:
                key = key_field.clean(self.data.get(PAGE_KEY, self.action.stored_key))
                self.cleaned_data[PAGE_KEY] = key
            except ValueError as error:
                self.add_error(PAGE_KEY, str(error))
                self.data = {**self.data, PAGE_KEY: self.action.stored_key}
        return super().clean()

    def sections(self) -> dict[str, list[forms.BoundField]]:
        """Split the fields at the webhook's secret, which follows the webhook's instructions."""
        fields = [self[field.name] for field in self.action.fields]
        names, secret = [field.name for field in fields], self.action.schema.webhook.secret_field
        split = names.index(secret) if secret in names else len(names)
        return {
            "first": fields[:split] + ([self[PAGE_KEY]] if self.action.key_field else []),
            "webhook": fields[split : split + 1],
            "other": fields[split + 1 :],
        }

    def body(self) -> dict[str, Any]:
        """Keep the values out of the request's fingerprint."""
        return {}

    def with_errors(self, error: Invalid) -> ActionForm:
        """Offer the confirmation only together with its warning."""
        if isinstance(error, Unconfirmed):
            self.fields["confirmed"].widget = forms.CheckboxInput()
        return super().with_errors(error)


class Unconfirmed(Invalid):
    """The credentials are saved only if the user confirms the warning."""


class CredentialsAction(Action[Merchant]):
    """Check and store one handler's credentials. Raises `Http404` for a handler without any."""

    route, permission = "set_provider", PERMISSION
    submit_label = "Check and save"
    form_class = CredentialsForm
    template = "people/credentials.html"
    needs_password = True

    def __init__(self, viewer: Viewer, row: Merchant, handler: str) -> None:
        super().__init__(viewer, row)
        if handler not in schemas():
            raise Http404
        self.handler, self.label, self.schema = handler, label_of(handler), schemas()[handler]
        self.fields = [f for f in self.schema.fields if viewer.is_staff or not f.is_staff_only]
        self.stored = ProviderCredential.of(row, handler)
        self.key_field, self.stored_key = page_key_field(handler), stored_page_key(row.id, handler)

    @property
    def title(self) -> str:
        return f"{self.label} credentials"

    @property
    def webhook_url(self) -> str:
        return webhook_url(self.row.id, self.handler)

    def get_violations(self) -> list[str]:
        missing = [
            field.label
            for field in self.schema.fields
            if field.required and field not in self.fields and field.name not in self.stored.sealed
        ]
        if not missing:
            return []
        names = ", ".join(missing)
        return [f"Ask a Sarvex administrator to connect {self.label}: only staff can set {names}."]

    @sensitive_variables()
    def initial(self) -> dict[str, Any]:
        """Fill in the stored values that are not secret."""
        values = readable_values(self.stored)
        shown = {field.name: values.get(field.name) for field in self.fields if not field.secret}
        return {PAGE_KEY: self.stored_key, **shown}

    def perform(self, form_data: dict[str, Any], claim: Claim) -> str:
        if violations := self.get_violations():
            raise Invalid(violations[0])
        edited = [field for field in self.fields if field.name in form_data]
        names = [field.name for field in edited if form_data[field.name] or not field.secret]
        try:
            accounts = set_provider(
                merchant_id=self.row.id,
                handler=self.handler,
                values={name: form_data[name] for name in names},
                update=True,
                confirmed=form_data["confirmed"],
                after_store=partial(self._save_key, form_data, claim.actor),
                actor=claim.actor,
                now=timezone.now(),
            )
        except ValidationError as error:
            errors = {
                name: [self._with_labels(problem) for problem in problems]
                for name, problems in error.message_dict.items()
            }
            raise Invalid("The credentials are not valid.", errors=errors) from None
        except NeedsConfirmation as unconfirmed:
            warning = " ".join(warnings_of(unconfirmed, self.handler))
            raise Unconfirmed(self._with_labels(warning)) from None
        except (CredentialsRefused, ConcurrentKeyChange) as error:
            message = self._with_labels(str(error).rstrip("."))
            raise Invalid(f"{message[:1].upper()}{message[1:]}.") from None
        saved = f"The {self.label} credentials are saved. Account: {accounts.next or 'unknown'}."
        warnings = [*accounts.key_check.problems, *self._stale_secret_warning(accounts, names)]
        warnings += kept_key_warnings(
            self.row.id, self.handler, accounts, previous_key=self.stored_key
        )
        return " ".join([saved, *map(self._with_labels, warnings)])

    def _save_key(self, form_data: dict[str, Any], actor: str) -> None:
        if self.key_field and PAGE_KEY in form_data:
            set_page_key(
                merchant_id=self.row.id,
                handler=self.handler,
                key=form_data[PAGE_KEY],
                actor=actor,
                now=timezone.now(),
            )

    def _stale_secret_warning(self, accounts: Accounts, changed: list[str]) -> list[str]:
        """Going live usually needs a new webhook, whose secret is easily forgotten."""
        name = self.schema.webhook.secret_field
        is_kept = name in self.stored.sealed and name not in changed
        if is_kept and accounts.present not in ("", accounts.next):
            return [f"Add the webhook URL to this account too, and replace the {name}."]
        return []

    def _with_labels(self, message: str) -> str:
        """Replace the field names that `set_provider` users know with the form's labels."""
        labels = {field.name: f"“{field.label}”" for field in self.schema.fields}
        return re.sub(r"\b[a-z]+(_[a-z]+)+\b", lambda name: labels.get(name[0], name[0]), message)
