"""The second sign-in step: verify an authenticator code or a recovery code."""

from __future__ import annotations

import re
from datetime import datetime, timedelta
from typing import Any

import structlog
from django import forms
from django.contrib.auth import get_backends, login
from django.contrib.auth.models import User
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.shortcuts import redirect, resolve_url
from django.utils import timezone
from django.views.generic import FormView
from django_otp import devices_for_user, user_has_device, verify_token
from django_otp import login as show_factor
from django_otp.models import Device
from django_otp.plugins.otp_totp.models import TOTPDevice

from orders.base.typed_text import plain_digits

log = structlog.get_logger(__name__)

PENDING_SESSION_KEY = "held_for_second_factor"
# After this timeout, the user must enter their password again.
TIMEOUT = timedelta(minutes=5)
SIX_DIGITS = re.compile(r"\d{6}")
INVALID_CODE = "Incorrect code. Each code works once and expires after 30 seconds."


def is_set_up(user: User) -> bool:
    """Whether the user has a confirmed second factor."""
    return user_has_device(user)


def is_satisfied(user: Any) -> bool:
    """Whether the user has verified a second factor in this session, or has none."""
    return bool(user.is_verified() or not is_set_up(user))


def store_pending_sign_in(request: HttpRequest, user: User, *, then: str, now: datetime) -> None:
    """Store the password-verified user and their next URL, without signing them in."""
    request.session.cycle_key()
    request.session[PENDING_SESSION_KEY] = {
        "user": user.pk,
        "then": then,
        "at": now.isoformat(),
        "auth_hash": user.get_session_auth_hash(),
    }


def pending_sign_in(request: HttpRequest, *, now: datetime) -> tuple[User, str] | None:
    """Return the user and next URL of an unexpired pending sign-in."""
    pending = request.session.get(PENDING_SESSION_KEY)
    if pending is None or now - datetime.fromisoformat(pending["at"]) > TIMEOUT:
        return None
    user = User.objects.filter(pk=pending["user"], is_active=True).first()
    # A password that was changed or reset since then no longer counts.
    if user is None or pending.get("auth_hash") != user.get_session_auth_hash():
        return None
    return user, pending["then"]


def match_device(user: User, code: str) -> Device | None:
    """Consume a code and return its device. Wrong codes throttle later attempts."""
    token = plain_digits(code).replace(" ", "").replace("-", "").lower()
    is_totp = bool(SIX_DIGITS.fullmatch(token))
    for device in devices_for_user(user):
        if isinstance(device, TOTPDevice) is is_totp:
            verified_device = verify_token(user, device.persistent_id, token)
            if verified_device is not None:
                return verified_device
    return None


def seconds_to_wait(user: User, *, now: datetime) -> int:
    """Return the remaining throttle delay after wrong codes."""
    waits = [0]
    for device in devices_for_user(user):
        allowed, details = device.verify_is_allowed()
        if not allowed and details and "locked_until" in details:
            waits.append(int((details["locked_until"] - now).total_seconds()) + 1)
    return max(waits)


class CodeForm(forms.Form):
    """An authenticator code or a recovery code."""

    code = forms.CharField(
        label="Code",
        max_length=40,
        help_text="Enter the 6-digit code from your authenticator app, or a recovery code.",
        widget=forms.TextInput(
            attrs={"autocomplete": "one-time-code", "autofocus": True, "spellcheck": "false"}
        ),
    )


class SecondFactorView(FormView):  # type: ignore[type-arg]
    """Ask for a code after the password was verified, and sign the user in.

    Subclasses set the template and `first_step`, the URL name of their sign-in page.
    """

    form_class = CodeForm
    first_step = ""

    def dispatch(self, request: HttpRequest, *args: Any, **kwargs: Any) -> Any:
        """Redirect to the password form if no sign-in is pending."""
        pending = pending_sign_in(request, now=timezone.now())
        if pending is None:
            return redirect(self.first_step)
        self.user, self.then = pending
        return super().dispatch(request, *args, **kwargs)

    def form_valid(self, form: CodeForm) -> HttpResponse:
        """Sign in if the code is valid, or show an error."""
        wait = seconds_to_wait(self.user, now=timezone.now())
        device = None if wait else match_device(self.user, form.cleaned_data["code"])
        if device is None:
            log.warning("second_factor_refused", waits=bool(wait))
            form.add_error(
                "code",
                f"Too many incorrect codes. Wait {wait} s, then try again."
                if wait
                else INVALID_CODE,
            )
            return self.form_invalid(form)
        next_url = self.then
        del self.request.session[PENDING_SESSION_KEY]
        sign_in(self.request, self.user)
        show_factor(self.request, device)
        return HttpResponseRedirect(resolve_url(next_url))

    def render_to_response(self, context: dict[str, Any], **kwargs: Any) -> HttpResponse:
        """Disable caching."""
        response = super().render_to_response(context, **kwargs)
        response.headers["Cache-Control"] = "no-store, private"
        return response


def sign_in(request: HttpRequest, user: User) -> None:
    """Start a session with the last backend; the lockout backend before it loads no users."""
    backend = type(get_backends()[-1])
    login(request, user, backend=f"{backend.__module__}.{backend.__qualname__}")
