"""Where the merchant's days begin and end, and one's own password."""

from __future__ import annotations

from typing import Any
from zoneinfo import available_timezones

from django import forms
from django.contrib import messages
from django.contrib.auth import update_session_auth_hash
from django.contrib.auth.forms import PasswordChangeForm
from django.core.exceptions import BadRequest
from django.db import transaction
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils import timezone
from django.views.decorators.http import require_http_methods, require_POST, require_safe

from orders.handlers.registry import configured_handlers, label_of
from orders.merchants.set_merchant import set_merchant
from orders.merchants.users import hold_account, password_changed
from orders.models import Member
from orders.pages.members import actor_of, for_managers, for_members
from orders.pages.rendering import page


def _zones() -> list[tuple[str, str]]:
    """Return the places of the IANA database; its old names and abbreviations are left out."""
    named = {name for name in available_timezones() if "/" in name and not name.startswith("Etc/")}
    return [(name, name) for name in ["UTC", *sorted(named)]]


class TimeZoneForm(forms.Form):
    time_zone = forms.ChoiceField(
        label="Time zone",
        choices=_zones,
        help_text="Days in lists, totals and filters begin and end there, and times are shown in"
        " it, summer time included. What programs are told stays in UTC.",
    )


@require_safe
@for_members
def settings(request: HttpRequest, member: Member) -> HttpResponse:
    """Show what is set."""
    form = TimeZoneForm(initial={"time_zone": member.merchant.time_zone})
    return _settings_page(request, member, form)


def _settings_page(
    request: HttpRequest, member: Member, form: TimeZoneForm, *, status: int = 200
) -> HttpResponse:
    context = {"form": form, "providers": [*map(label_of, configured_handlers(member.merchant_id))]}
    return page(request, member, "settings.html", context, section="settings", status=status)


@require_POST
@for_managers
def change_time_zone(request: HttpRequest, member: Member) -> HttpResponse:
    """Set the merchant's time zone."""
    form = TimeZoneForm(request.POST)
    if not form.is_valid():
        return _settings_page(request, member, form, status=400)
    chosen = form.cleaned_data["time_zone"]
    set_merchant(
        merchant_id=member.merchant_id,
        changes={"time_zone": chosen},
        actor=actor_of(member),
        now=timezone.now(),
    )
    messages.success(request, f"Times are told in {chosen} from now on.")
    return redirect("pages:settings")


@require_POST
@for_managers
def change_confirmations(request: HttpRequest, member: Member) -> HttpResponse:
    """Set whether API requests that widen spending need a manager's approval."""
    choice = request.POST.get("confirmations")
    if choice not in ("required", "optional"):
        raise BadRequest("not a choice of this form")
    set_merchant(
        merchant_id=member.merchant_id,
        changes={"confirmations": choice},
        actor=actor_of(member),
        now=timezone.now(),
    )
    messages.success(request, f"Approvals are now {choice}.")
    return redirect("pages:settings")


@require_http_methods(["GET", "HEAD", "POST"])
@for_members
def password(request: HttpRequest, member: Member) -> HttpResponse:
    """Change one's own password; every other sign-in of the same person ends with it."""
    given: Any = request.POST if request.method == "POST" else None
    form = PasswordChangeForm(member.user, given)
    form.fields["old_password"].widget.attrs.pop("autofocus", None)
    if form.is_bound and form.is_valid():
        with transaction.atomic():
            hold_account(member.user)
            update_session_auth_hash(request, form.save())
            password_changed(actor_of(member), now=timezone.now(), merchant_id=member.merchant_id)
        messages.success(request, "Your password is changed.")
        return redirect("pages:settings")
    status = 400 if form.is_bound else 200
    return page(request, member, "password.html", {"form": form}, section="settings", status=status)
