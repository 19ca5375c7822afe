"""Action forms that change access for assistants, platforms and public settings."""

from __future__ import annotations

from typing import Any

from django import forms
from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils import timezone

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from orders.core.responses import success_response
from orders.errors import Invalid, NotFound, first_or_404
from orders.handlers.registry import label_of
from orders.merchants.lookup import find_merchant
from orders.models import AgentSettings, Merchant, Platform
from orders.pages.agents.forms import (
    AccessForm,
    PlatformForm,
    SettingsForm,
    profile_fields,
    text_field,
)
from orders.payments.retries.keys import Change, respond_once
from orders.platforms.agent_settings import LINKS, flat_values, set_agent_settings, switches_of
from orders.platforms.payment_settings import FIELDS
from orders.platforms.registration import remove_platform, set_platform
from orders.platforms.shop_profile import profile_of
from orders.ui.forms.actions import Action, serve
from orders.ui.forms.claims import earlier_request, is_form_token
from orders.ui.spending.actions import own_merchant
from orders.ui.viewer import Viewer

DELAY_NOTICE = "The change applies within 5 seconds."


class AgentsAction(Action[Merchant]):
    """An idempotent action, so a resubmitted form cannot undo a later change."""

    section, subject_label, submit_label = "settings", "Agent protocols", "Save"
    back_name = "agents"
    success_message = f"Saved. {DELAY_NOTICE}"

    def __init__(self, viewer: Viewer) -> None:
        super().__init__(viewer, own_merchant(viewer))

    def write(self, values: dict[str, Any], **context: Any) -> None:
        """Apply the form's values. `context` has `merchant_id`, `actor` and `now`."""
        raise NotImplementedError

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        now = timezone.now()

        def change(key: ClaimedKey | None) -> Change:
            values = {name: value for name, value in form_data.items() if name != "intent"}
            self.write(values, merchant_id=self.row.id, actor=claim.actor, now=now)
            return Change(response=success_response({}))

        return respond_once(claim, change, now=now)


class SettingsAction(AgentsAction):
    route, permission, form_class = "set_agent_settings", "orders.set_provider", SettingsForm

    def initial(self) -> dict[str, Any]:
        return flat_values(AgentSettings.of(self.row.id))

    def write(self, values: dict[str, Any], **context: Any) -> None:
        set_agent_settings(values=values, **context)


class SetLinks(SettingsAction):
    title, subject_label, back_name = "Legal links", "Settings", "settings"
    effects = ["Buyers see these links before they pay, and in emails and receipts."]

    def fields(self) -> dict[str, forms.Field]:
        return {name: text_field(f"{label} URL") for name, label in LINKS.items()}


class SetProfile(SettingsAction):
    title, subject_label, back_name = "Shop profile", "Settings", "settings"
    effects = ["Buyers' pages, emails and assistants use these settings. Anyone can read them."]

    def initial(self) -> dict[str, Any]:
        return profile_of(self.row)

    def fields(self) -> dict[str, forms.Field]:
        return profile_fields(self.row)


class SetPaymentSettings(SettingsAction):
    needs_password = True
    effects = ["Platforms use these values to create payment tokens. Anyone can read them."]

    def __init__(self, viewer: Viewer, handler: str) -> None:
        super().__init__(viewer)
        self.handler = handler

    @property
    def title(self) -> str:
        return f"Public {label_of(self.handler)} settings"

    def fields(self) -> dict[str, forms.Field]:
        return {
            f"{self.handler}.{field.name}": text_field(field.label, field.help)
            for field in FIELDS[self.handler]
        }


class SetAccess(AgentsAction):
    route, permission, form_class = "set_agent_access", "orders.change_apikey", AccessForm
    title = "Access for assistants"
    needs_password = True
    exemption_help = "You do not need it to turn something off."

    def initial(self) -> dict[str, Any]:
        return switches_of(self.row)

    def only_restricts(self, form_data: dict[str, Any]) -> bool:
        return all(is_on or not form_data.get(name) for name, is_on in self.initial().items())

    def write(self, values: dict[str, Any], **context: Any) -> None:
        set_agent_settings(values={}, switches=values, **context)


class SavePlatform(AgentsAction):
    """`platform` is None when one is being added."""

    route, permission, form_class = "set_platform", "orders.change_apikey", PlatformForm
    template = "pages/platform_form.html"
    needs_password = True
    exemption_help = "You do not need it to disable an existing platform."

    def __init__(self, viewer: Viewer, platform: Platform | None) -> None:
        super().__init__(viewer)
        self.platform = platform

    @property
    def title(self) -> str:
        return f"Edit {self.platform}" if self.platform else "Add a platform"

    def initial(self) -> dict[str, Any]:
        platform = self.platform or Platform()
        return {
            "profile_url": platform.profile_url,
            "authentication": platform.authentication,
            "accepts_risk": platform.accepts_anonymous and platform.is_enabled,
            "status": "enabled" if platform.is_enabled else "disabled",
        }

    def only_restricts(self, form_data: dict[str, Any]) -> bool:
        current = self.initial()
        values = current | form_data
        is_same = all(values[name] == current[name] for name in ("profile_url", "authentication"))
        return self.platform is not None and is_same and values["status"] == "disabled"

    def write(self, values: dict[str, Any], **context: Any) -> None:
        name = self.platform.name if self.platform else values["name"]
        platforms = find_merchant(self.row.id, lock=True).platforms
        if not self.platform and platforms.filter(name=name).exists():
            message = "A platform with this name already exists."
            raise Invalid(message, errors={"name": [message]})
        status = {"is_enabled": values["status"] == "enabled"} if "status" in values else {}
        set_platform(name=name, changes=values | status, **context)


class RemovePlatform(AgentsAction):
    route, permission = "remove_platform", "orders.change_apikey"
    submit_label, is_destructive = "Remove the platform", True
    needs_password = True
    effects = ["It then needs an API key for every request. Its keys, mandates and orders remain."]

    def __init__(self, viewer: Viewer, platform: Platform) -> None:
        super().__init__(viewer)
        self.platform = platform

    @property
    def title(self) -> str:
        return f"Remove {self.platform}"

    def notice(self) -> str:
        if self.platform.is_enabled:
            return ""
        return "This platform is disabled. If you remove it, its API keys work again."

    def write(self, values: dict[str, Any], **context: Any) -> None:
        remove_platform(name=self.platform.name, **context)

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        return f"The platform is removed. {DELAY_NOTICE}"


def access(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    return serve(request, SetAccess(viewer))


def links(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    return serve(request, SetLinks(viewer))


def profile(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    return serve(request, SetProfile(viewer))


def payment_settings(request: HttpRequest, viewer: Viewer, handler: str) -> HttpResponse:
    if handler not in FIELDS:
        raise NotFound("No such payment provider.")
    return serve(request, SetPaymentSettings(viewer, handler))


def add_platform(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    return serve(request, SavePlatform(viewer, None))


def edit_platform(request: HttpRequest, viewer: Viewer, platform_id: int) -> HttpResponse:
    return serve(request, SavePlatform(viewer, _find(viewer, platform_id)))


def delete_platform(request: HttpRequest, viewer: Viewer, platform_id: int) -> HttpResponse:
    try:
        platform = _find(viewer, platform_id)
    except NotFound:
        # A double click or the Back button returns to the form of a platform that is gone.
        form_token = request.POST.get("intent") or request.GET.get("intent", "")
        if not (
            is_form_token(form_token)
            and earlier_request(viewer, own_merchant(viewer).id, form_token)
        ):
            raise
        messages.info(request, "The platform is removed.")
        return redirect(viewer.url("agents"))
    return serve(request, RemovePlatform(viewer, platform))


def _find(viewer: Viewer, platform_id: int) -> Platform:
    return first_or_404(own_merchant(viewer).platforms.filter(id=platform_id), "No such platform.")
