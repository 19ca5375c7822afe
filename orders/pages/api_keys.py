"""List API keys and create one, which is shown once."""

from __future__ import annotations

from datetime import datetime, timedelta

from django import forms
from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils import timezone
from django.views.decorators.http import require_POST, require_safe

from orders.merchants.mandate_requirement import NotAnAgent
from orders.merchants.merchants import (
    NameReserved,
    create_api_key,
)
from orders.models import ApiKey, Member
from orders.pages.permissions import actor_of, for_managers, for_members
from orders.pages.rendering import page
from orders.ui.forms.claims import new_form_token, validate_form_token
from orders.ui.sign_in.confirm_password import is_confirmed
from orders.ui.times import Clock

# A resubmitted form shows its key again for this long, which covers only a double click.
REPLAY_WINDOW = timedelta(minutes=1)

ROLE_LABELS = {
    ApiKey.Role.AGENT: "Agent: makes purchases, reads its own orders",
    ApiKey.Role.MERCHANT: "Merchant: full access, including refunds",
    ApiKey.Role.OPERATOR: "Operator: read-only access",
}


class KeyForm(forms.Form):
    """The role and name of a new API key."""

    role = forms.ChoiceField(
        label="Role",
        choices=[("", "Choose a role"), *((r.value, w) for r, w in ROLE_LABELS.items())],
    )
    name = forms.CharField(
        max_length=100,
        required=False,
        help_text="Such as the name of the agent or server. Keys with the same name and role count"
        " as one client, so reuse the name when you replace a key.",
    )
    requires_mandate = forms.BooleanField(
        label="Require a mandate",
        required=False,
        help_text="The agent can pay only under a mandate. This applies to all agent keys"
        " with the same name.",
    )
    intent = forms.CharField(widget=forms.HiddenInput, validators=[validate_form_token])


@require_safe
@for_members
def keys(request: HttpRequest, member: Member) -> HttpResponse:
    """List the merchant's keys. Managers also see the form to create one."""
    return _list_page(request, member, KeyForm(initial={"intent": new_form_token()}))


def _list_page(
    request: HttpRequest, member: Member, form: KeyForm, *, status: int = 200
) -> HttpResponse:
    clock = Clock.of(member.merchant.time_zone)
    rows = ApiKey.objects.filter(merchant_id=member.merchant_id).order_by("-created_at", "-id")

    def format_time(moment: datetime | None) -> str:
        return clock.brief(moment) if moment else ""

    listed = [
        {
            "id": key.id,
            "prefix": key.prefix,
            "actor": key.actor,
            "is_agent": key.role == ApiKey.Role.AGENT,
            "can_sign": key.role != ApiKey.Role.STORE,
            "requires_mandate": key.requires_mandate,
            "requires_signature": key.requires_signature,
            "created": format_time(key.created_at),
            "used": format_time(key.last_used_at),
            "revoked": format_time(key.revoked_at),
        }
        for key in rows.defer("hash")
    ]
    context = {
        "valid": [key for key in listed if not key["revoked"]],
        "revoked": [key for key in listed if key["revoked"]],
        "form": form,
    }
    return page(request, member, "keys.html", context, section="keys", status=status)


@require_POST
@for_managers
def create(request: HttpRequest, member: Member) -> HttpResponse:
    """Create a key and show it once."""
    form, now = KeyForm(request.POST), timezone.now()
    if not is_confirmed(request, form):
        return _list_page(request, member, form, status=400)
    values = form.cleaned_data
    try:
        secret, key = create_api_key(
            merchant_id=member.merchant_id,
            role=values["role"],
            name=values["name"].strip(),
            actor=actor_of(member),
            now=now,
            form_token=f"{member.merchant_id}:{values['intent']}:{values['role']}",
            requires_mandate=values["requires_mandate"],
        )
    except NotAnAgent:
        form.add_error("requires_mandate", "Only an agent key can require a mandate.")
        return _list_page(request, member, form, status=400)
    except NameReserved as error:
        form.add_error("name", f"Choose another name: {error}.")
        return _list_page(request, member, form, status=400)
    if key.revoked_at is not None or now - key.created_at > REPLAY_WINDOW:
        messages.info(request, f"This form already created the key {key.prefix}.")
        return redirect("pages:keys")
    context = {"whole": secret, "key": key}
    return page(request, member, "key_created.html", context, section="keys")
