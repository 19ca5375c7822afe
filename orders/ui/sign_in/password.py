"""Sign in with a password, or change it."""

from __future__ import annotations

from threading import BoundedSemaphore
from typing import Any

from django.conf import settings
from django.contrib.auth.forms import AuthenticationForm, PasswordChangeForm
from django.contrib.auth.models import User
from django.contrib.auth.views import LoginView
from django.core.exceptions import ValidationError
from django.http import HttpRequest, HttpResponse
from django.shortcuts import resolve_url
from django.utils import timezone

from orders.merchants.accounts import username_for
from orders.ui.sign_in import second_factor
from orders.ui.sign_in.confirm_password import check_password
from orders.ui.sign_in.lockout import is_locked_out

MAX_USERNAME_LENGTH = User._meta.get_field("username").max_length or 0
MAX_EMAIL_LENGTH = 254
NO_STORE = "no-store, private"
TOO_MANY_REQUESTS = 429
SIGNED_OUT = "You are signed out."
INVALID_LOGIN = "Incorrect email, username or password."
BUSY = "Too many people are signing in right now. Try again in a minute."

# Passwords are checked one at a time, and each waiting request holds a web server thread.
_waiting = BoundedSemaphore(16)


class SignInForm(AuthenticationForm):
    """The sign-in form, with the same error for all invalid credentials.

    After too many failures, the error states how long to wait, even for unknown usernames.
    """

    error_messages = {"invalid_login": INVALID_LOGIN, "inactive": INVALID_LOGIN}
    is_for_staff = False

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        field = self.fields["username"]
        field.label, field.widget.attrs["maxlength"] = "Email or username", MAX_EMAIL_LENGTH

    def clean_username(self) -> str:
        """Resolve an email address, so that it shares its account's count of failures."""
        return username_for(self.cleaned_data["username"], is_staff=self.is_for_staff)

    def clean(self) -> dict[str, Any]:
        """Check the credentials, unless too many sign-ins are queued.

        An overlong username matches no account, and would not fit in the lockout table.
        """
        if len(self.cleaned_data.get("username", "")) > MAX_USERNAME_LENGTH:
            raise self.get_invalid_login_error()
        if not _waiting.acquire(blocking=False):
            raise ValidationError(BUSY, code="busy")
        try:
            return super().clean()
        finally:
            _waiting.release()

    def get_invalid_login_error(self) -> ValidationError:
        """Return the error for invalid credentials or a lockout."""
        if self.request is not None and is_locked_out(self.request):
            minutes = max(1, round(settings.AXES_COOLOFF_TIME.total_seconds() / 60))
            return ValidationError(
                f"Too many failed sign-in attempts. Wait {minutes}"
                f" minute{'s' if minutes > 1 else ''}, then try again.",
                code="locked_out",
            )
        return super().get_invalid_login_error()


class ChangePasswordForm(PasswordChangeForm):
    """Count a wrong old password towards the lockout, to prevent unlimited guessing."""

    def __init__(self, *args: Any, request: HttpRequest, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.request = request

    def clean_old_password(self) -> str:
        check_password(self.request, "old_password")
        return str(self.cleaned_data["old_password"])


class SignInView(LoginView):
    """Sign a user in with a password, or redirect to the second factor.

    Subclasses set the template, the next page and `second_step`, the URL name of the code form. A
    user with a second factor is not signed in until it is verified.
    """

    form_class = SignInForm
    redirect_authenticated_user = True
    second_step = ""

    def form_valid(self, form: AuthenticationForm) -> HttpResponse:
        """Sign in, unless a second factor must be verified first."""
        user = form.get_user()
        if not second_factor.is_set_up(user):
            return super().form_valid(form)
        second_factor.store_pending_sign_in(
            self.request, user, then=self.get_success_url(), now=timezone.now()
        )
        return _redirect_to(self.second_step)

    def form_invalid(self, form: AuthenticationForm) -> HttpResponse:
        """Show the form again, with status 429 during a lockout."""
        response = super().form_invalid(form)
        if is_locked_out(self.request):
            response.status_code = TOO_MANY_REQUESTS
            response.headers["Retry-After"] = str(int(settings.AXES_COOLOFF_TIME.total_seconds()))
        return response

    def render_to_response(self, context: dict[str, Any], **kwargs: Any) -> HttpResponse:
        """Disable caching, because the page contains a CSRF token."""
        response = super().render_to_response(context, **kwargs)
        response.headers["Cache-Control"] = NO_STORE
        return response


def _redirect_to(name: str) -> HttpResponse:
    return HttpResponse(status=302, headers={"Location": resolve_url(name)})
