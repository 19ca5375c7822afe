"""Shared code for the pages behind invitation and password reset links.

Their URLs hold a secret. Django's reset view moves it into the session and redirects, but that
would store it in the database, and a `SameSite=Strict` cookie does not survive a redirect that
began in webmail. These pages keep it in the URL and out of the `Referer` header instead.
"""

from __future__ import annotations

from typing import Any

from django.contrib.auth.forms import SetPasswordForm
from django.contrib.auth.models import User
from django.http import HttpRequest, HttpResponse
from django.shortcuts import render

from orders.ui.viewer import NO_STORE

# With `no-referrer`, browsers send `Origin: null`, which fails the CSRF check.
REFERRER_POLICY = "strict-origin"


def password_form(request: HttpRequest, user: User, *, label: str) -> SetPasswordForm[User]:
    """Return Django's form for choosing a password, bound if it was submitted."""
    form = SetPasswordForm(user, request.POST if request.method == "POST" else None)
    first, second = form.fields["new_password1"], form.fields["new_password2"]
    first.label, first.help_text = label, "Use at least 8 characters, and avoid common passwords."
    second.label, second.help_text = "Confirm password", ""
    return form


def token_page(
    request: HttpRequest, template: str, context: dict[str, Any], *, status: int = 200
) -> HttpResponse:
    context = {**context, "referrer_policy": REFERRER_POLICY}
    response = render(request, f"pages/{template}", context, status=status)
    response.headers["Cache-Control"] = NO_STORE
    response.headers["Referrer-Policy"] = REFERRER_POLICY
    return response
