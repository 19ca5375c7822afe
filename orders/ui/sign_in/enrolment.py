"""Enable or disable two-factor authentication, or renew recovery codes. Each needs the password."""

from __future__ import annotations

from base64 import b32encode
from dataclasses import dataclass
from typing import Any

import segno
import structlog
from django import forms
from django.contrib.auth.models import User
from django.db import transaction
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.utils import timezone
from django.utils.safestring import SafeString, mark_safe
from django.views import View
from django_otp import login as show_factor
from django_otp.plugins.otp_static.models import StaticDevice, StaticToken
from django_otp.plugins.otp_totp.models import TOTPDevice

from orders.base.typed_text import plain_digits
from orders.merchants.users import recovery_codes_replaced, second_factor_changed
from orders.ui.sign_in import second_factor
from orders.ui.sign_in.confirm_password import check_password, is_confirmed
from orders.ui.sign_in.second_factor import INVALID_CODE, CodeForm, match_device, seconds_to_wait

log = structlog.get_logger(__name__)

RECOVERY_CODES = 10  # enough to sign in until a lost phone is replaced


class PasswordForm(forms.Form):
    """Confirm the password, so that an unattended session cannot make the change."""

    password = forms.CharField(
        label="Current password",
        strip=False,
        max_length=4096,
        widget=forms.PasswordInput(attrs={"autocomplete": "current-password"}),
    )

    def __init__(self, *args: Any, request: HttpRequest, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.request = request

    def clean_password(self) -> str:
        """Check the user's password. Failures count towards the sign-in lockout."""
        check_password(self.request, "password")
        return str(self.cleaned_data["password"])


@dataclass(frozen=True, slots=True, kw_only=True)
class Secret:
    """An authenticator's secret, as a QR code and as text."""

    picture: SafeString
    text: str


def secret_of(device: TOTPDevice) -> Secret:
    """Format the device's secret, which is shown only during setup."""
    svg = segno.make(device.config_url, error="m").svg_inline(
        scale=5, border=4, dark="#000", light="#fff", title="QR code for your authenticator app"
    )
    encoded = b32encode(device.bin_key).decode().rstrip("=")
    groups = " ".join(encoded[at : at + 4] for at in range(0, len(encoded), 4))
    # The SVG is generated from the device's random key, and contains no user input.
    return Secret(picture=mark_safe(svg), text=groups)  # noqa: S308


@transaction.atomic
def begin(user: User) -> None:
    """Create a device, which stays inactive until the user confirms it with a code."""
    TOTPDevice.objects.filter(user=user, confirmed=False).delete()
    TOTPDevice.objects.create(user=user, confirmed=False, name="authenticator")


@transaction.atomic
def new_recovery_codes(user: User) -> list[str]:
    """Replace the user's single-use recovery codes, and return the new ones."""
    StaticDevice.objects.filter(user=user).delete()
    device = StaticDevice.objects.create(user=user, confirmed=True, name="recovery codes")
    codes = [StaticToken.random_token() + StaticToken.random_token() for _ in range(RECOVERY_CODES)]
    StaticToken.objects.bulk_create(StaticToken(device=device, token=code) for code in codes)
    return codes


@transaction.atomic
def remove_devices(user: User) -> None:
    """Delete the user's authenticator and recovery codes."""
    TOTPDevice.objects.filter(user=user).delete()
    StaticDevice.objects.filter(user=user).delete()


class Enrolment(View):
    """The signed-in user's two-factor settings page. GET changes nothing.

    Subclasses set `template_name` and their URL name in `url_name`, and supply the layout's
    context.
    """

    template_name = ""
    url_name = ""
    actor_format = ""  # the actor name in the audit log, with {} for the username

    def layout_context(self, request: HttpRequest) -> dict[str, Any]:
        """Return the context of the base template."""
        return {}

    def actor(self, user: User) -> str:
        """Return the user's actor name for the audit log."""
        return self.actor_format.format(user.get_username())

    def get(self, request: HttpRequest) -> HttpResponse:
        """Show the current status and the available actions."""
        return self.shown(request)

    def post(self, request: HttpRequest) -> HttpResponse:
        """Dispatch on the submitted button."""
        actions = {
            "begin": self.begin,
            "confirm": self.confirm,
            "renew": self.renew,
            "give-up": self.give_up,
        }
        action = actions.get(request.POST.get("step", ""))
        return self.shown(request) if action is None else action(request)

    def begin(self, request: HttpRequest) -> HttpResponse:
        """Start setup, unless the user already has a second factor."""
        form = PasswordForm(request.POST, request=request)
        if not form.is_valid() or second_factor.is_set_up(_user(request)):
            return self.shown(request, password_form=form)
        begin(_user(request))
        return redirect(self.url_name)

    def confirm(self, request: HttpRequest) -> HttpResponse:
        """Activate the device if the code is valid, and show the recovery codes."""
        user, form = _user(request), CodeForm(request.POST)
        device = TOTPDevice.objects.filter(user=user, confirmed=False).first()
        if device is None:
            return redirect(self.url_name)
        if not form.is_valid():
            return self.shown(request, code_form=form)
        if not device.verify_token(plain_digits(form.cleaned_data["code"]).replace(" ", "")):
            form.add_error("code", INVALID_CODE)
            return self.shown(request, code_form=form)
        device.confirmed = True
        with transaction.atomic():
            device.save(update_fields=["confirmed"])
            second_factor_changed(self.actor(user), now=timezone.now(), to="set up")
        show_factor(request, device)
        log.info("second_factor_set_up", user=user.pk)
        return self.shown(request, codes=new_recovery_codes(user))

    def renew(self, request: HttpRequest) -> HttpResponse:
        """Replace the recovery codes, and show the new ones."""
        form = PasswordForm(request.POST, request=request)
        if not form.is_valid() or not second_factor.is_set_up(_user(request)):
            return self.shown(request, password_form=form)
        with transaction.atomic():
            codes = new_recovery_codes(_user(request))
            recovery_codes_replaced(self.actor(_user(request)), now=timezone.now())
        return self.shown(request, codes=codes)

    def give_up(self, request: HttpRequest) -> HttpResponse:
        """Turn the second factor off. This needs the password and a code."""
        user, form = _user(request), CodeForm(request.POST)
        wait = seconds_to_wait(user, now=timezone.now())
        if not is_confirmed(request, form):
            return self.shown(request, code_form=form)
        if wait or match_device(user, form.cleaned_data["code"]) is None:
            form.add_error("code", f"Wait {wait} s, then try again." if wait else INVALID_CODE)
            return self.shown(request, code_form=form)
        with transaction.atomic():
            remove_devices(user)
            second_factor_changed(self.actor(user), now=timezone.now(), to="given up")
        log.warning("second_factor_given_up", user=user.pk)
        return redirect(self.url_name)

    def shown(
        self,
        request: HttpRequest,
        *,
        codes: list[str] | None = None,
        password_form: PasswordForm | None = None,
        code_form: CodeForm | None = None,
    ) -> HttpResponse:
        """Render the page. `codes` are shown only in this response."""
        user = _user(request)
        unconfirmed = TOTPDevice.objects.filter(user=user, confirmed=False).first()
        set_up = second_factor.is_set_up(user)
        left = StaticToken.objects.filter(device__user=user).count() if set_up else 0
        response = render(
            request,
            self.template_name,
            {
                **self.layout_context(request),
                "set_up": set_up,
                "secret": secret_of(unconfirmed) if unconfirmed and not set_up else None,
                "codes": codes,
                "codes_left": left,
                "password_form": password_form or PasswordForm(request=request),
                "code_form": code_form or CodeForm(),
            },
        )
        response.headers["Cache-Control"] = "no-store, private"
        return response


def _user(request: HttpRequest) -> User:
    user = request.user
    assert isinstance(user, User), "the page requires a signed-in user"
    return user
