"""Ask a signed-in user for their password before a change that redirects money or grants access.

The password is not a field of the form that it confirms, so it cannot reach the form's cleaned data
or fingerprint. `people/password_field.html` renders the input.
"""

from __future__ import annotations

from django import forms
from django.contrib.auth import authenticate
from django.core.exceptions import ValidationError
from django.http import HttpRequest, HttpResponse
from django.views.decorators.debug import sensitive_variables

from orders.ui.sign_in.lockout import is_locked_out
from orders.ui.viewer import Viewer

FIELD = "current_password"


@sensitive_variables()
def check_password(request: HttpRequest, name: str) -> None:
    """Raise `ValidationError` unless the POST parameter `name` is the user's password.

    A wrong password counts towards the sign-in lockout. A missing one does not.
    """
    request.sensitive_post_parameters = "__ALL__"  # type: ignore[attr-defined]
    if not (password := request.POST.get(name)):
        raise ValidationError("Enter your password to confirm this change.")
    if authenticate(request, username=request.user.get_username(), password=password) is None:
        if is_locked_out(request):
            raise ValidationError("Too many failed attempts. Try again later.")
        raise ValidationError("Incorrect password.")


def is_confirmed(request: HttpRequest, form: forms.BaseForm) -> bool:
    """Whether the form is valid and came with the user's password. If not, it has the errors."""
    if not form.is_valid():
        return False
    try:
        check_password(request, FIELD)
    except ValidationError as error:
        form.errors[FIELD] = form.error_class(error.messages)
        return False
    return True


def password_prompt(
    request: HttpRequest, viewer: Viewer, *, title: str, effect: str, back: str
) -> HttpResponse | None:
    """Return a page that confirms a one-button action, or None once the password is right.

    The page repeats the POST parameters, so they must not be secret.
    """
    form = forms.Form(request.POST if FIELD in request.POST else None)
    if is_confirmed(request, form):
        return None
    hidden = [
        pair for pair in request.POST.items() if pair[0] not in (FIELD, "csrfmiddlewaretoken")
    ]
    context = {"title": title, "effect": effect, "back": back, "form": form, "hidden": hidden}
    status = 422 if form.is_bound else 200
    return viewer.page(request, "people/password_prompt.html", context, status=status)
