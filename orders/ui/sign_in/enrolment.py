"""Set up a second factor, renew its recovery codes, or give it up; only with the password."""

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

from orders.merchants.users import recovery_codes_replaced, second_factor_changed
from orders.ui.sign_in import second_factor
from orders.ui.sign_in.confirm_password import check_password, is_confirmed
from orders.ui.sign_in.second_factor import WRONG, CodeForm, fitting_device, seconds_to_wait

log = structlog.get_logger(__name__)

RECOVERY_CODES = 10  # enough for a lost telephone and the journey to whoever can help


class PasswordForm(forms.Form):
    """The password once more, so that an open desk is not enough."""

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
        """Demand the password of who is signed in; wrong ones are counted as at the sign-in."""
        check_password(self.request, "password")
        return str(self.cleaned_data["password"])


@dataclass(frozen=True, slots=True, kw_only=True)
class Secret:
    """What an authenticator is to be given: as a picture, and to be typed."""

    picture: SafeString
    text: str


def secret_of(device: TOTPDevice) -> Secret:
    """Return the device's secret as it is shown, once, while it is being set up."""
    drawn = segno.make(device.config_url, error="m").svg_inline(
        scale=5, border=4, dark="#000", light="#fff", title="QR code for your authenticator app"
    )
    spelt = b32encode(device.bin_key).decode().rstrip("=")
    groups = " ".join(spelt[at : at + 4] for at in range(0, len(spelt), 4))
    # Drawn from the device's own random key; nothing in it was typed by anybody.
    return Secret(picture=mark_safe(drawn), text=groups)  # noqa: S308


@transaction.atomic
def begin(user: User) -> None:
    """Make a secret that counts for nothing until a code of it has been shown."""
    TOTPDevice.objects.filter(user=user, confirmed=False).delete()
    TOTPDevice.objects.create(user=user, confirmed=False, name="authenticator")


@transaction.atomic
def new_recovery_codes(user: User) -> list[str]:
    """Replace the user's recovery codes, and return the new ones; each is good once."""
    StaticDevice.objects.filter(user=user).delete()
    device = StaticDevice.objects.create(user=user, confirmed=True, name="recovery codes")
    codes = [StaticToken.random_token() + StaticToken.random_token() for _ in range(RECOVERY_CODES)]
    StaticToken.objects.bulk_create(StaticToken(device=device, token=code) for code in codes)
    return codes


@transaction.atomic
def give_up(user: User) -> None:
    """Take away the second factor and its recovery codes."""
    TOTPDevice.objects.filter(user=user).delete()
    StaticDevice.objects.filter(user=user).delete()


class Enrolment(View):
    """One page for who is signed in: set up, confirm, renew, give up. GET changes nothing.

    A subclass names its template and itself, and gives the template what its frame needs.
    """

    template_name = ""
    itself = ""
    actors = ""  # how the trail names who is signed in, with {} for the user's name

    def frame(self, request: HttpRequest) -> dict[str, Any]:
        """Return what the page's frame needs to know."""
        return {}

    def actor(self, user: User) -> str:
        """Return how the trail names the user."""
        return self.actors.format(user.get_username())

    def get(self, request: HttpRequest) -> HttpResponse:
        """Show how things stand, and what can be done."""
        return self.shown(request)

    def post(self, request: HttpRequest) -> HttpResponse:
        """Do what the pressed button says."""
        steps = {
            "begin": self.begin,
            "confirm": self.confirm,
            "renew": self.renew,
            "give-up": self.give_up,
        }
        step = steps.get(request.POST.get("step", ""))
        return self.shown(request) if step is None else step(request)

    def begin(self, request: HttpRequest) -> HttpResponse:
        """Make a secret, for who has none."""
        form = PasswordForm(request.POST, request=request)
        if not form.is_valid() or second_factor.is_set_up(_user(request)):
            return self.shown(request, password_form=form)
        begin(_user(request))
        return redirect(self.itself)

    def confirm(self, request: HttpRequest) -> HttpResponse:
        """Let the secret count once a code of it was shown, and show the recovery codes."""
        user, form = _user(request), CodeForm(request.POST)
        device = TOTPDevice.objects.filter(user=user, confirmed=False).first()
        if device is None:
            return redirect(self.itself)
        if not form.is_valid():
            return self.shown(request, code_form=form)
        if not device.verify_token(form.cleaned_data["code"].replace(" ", "")):
            form.add_error("code", WRONG)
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
        if wait or fitting_device(user, form.cleaned_data["code"]) is None:
            form.add_error("code", f"Wait {wait} s, then try again." if wait else WRONG)
            return self.shown(request, code_form=form)
        with transaction.atomic():
            give_up(user)
            second_factor_changed(self.actor(user), now=timezone.now(), to="given up")
        log.warning("second_factor_given_up", user=user.pk)
        return redirect(self.itself)

    def shown(
        self,
        request: HttpRequest,
        *,
        codes: list[str] | None = None,
        password_form: PasswordForm | None = None,
        code_form: CodeForm | None = None,
    ) -> HttpResponse:
        """Return the page; `codes` are shown this once."""
        user = _user(request)
        unconfirmed = TOTPDevice.objects.filter(user=user, confirmed=False).first()
        set_up = second_factor.is_set_up(user)
        left = StaticToken.objects.filter(device__user=user).count() if set_up else 0
        response = render(
            request,
            self.template_name,
            {
                **self.frame(request),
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
    assert isinstance(user, User), "the page is for who is signed in"
    return user
