"""Password reset pages, for members and staff alike."""

from __future__ import annotations

from django import forms
from django.contrib import messages
from django.contrib.auth import logout
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils import timezone
from django.views.decorators.http import require_http_methods

from orders.base.client_address import rate_limit_ip
from orders.mails.account_mails import can_mail_links
from orders.merchants.password_reset import (
    RATE_WINDOW,
    InvalidResetLink,
    TooManyRequests,
    request_password_reset,
    reset_password,
    user_for_token,
)
from orders.pages.token_pages import password_form, token_page
from orders.ui.forms.email_field import EmailField


class ResetForm(forms.Form):
    email = EmailField(label="Email")

    def __init__(self, request: HttpRequest) -> None:
        super().__init__(request.POST if request.method == "POST" else None)
        self.fields["email"].widget.attrs |= {"autocomplete": "email", "autofocus": True}


@require_http_methods(["GET", "HEAD", "POST"])
def forgot_password(request: HttpRequest) -> HttpResponse:
    """Ask for an email address, and respond the same whether or not it has an account."""
    form = ResetForm(request)
    context = {"form": form, "is_available": can_mail_links(), "is_staff": "staff" in request.GET}
    if not (context["is_available"] and form.is_valid()):
        status = 422 if form.errors else 200
        return token_page(request, "forgot_password.html", context, status=status)
    email = form.cleaned_data["email"]
    try:
        request_password_reset(
            email=email, ip_address=rate_limit_ip(request) or "", now=timezone.now()
        )
    except TooManyRequests:
        form.add_error("email", "Too many reset requests. Check your inbox, or try in an hour.")
        response = token_page(request, "forgot_password.html", context, status=429)
        response.headers["Retry-After"] = str(int(RATE_WINDOW.total_seconds()))
        return response
    return token_page(request, "forgot_password.html", {**context, "sent_to": email})


@require_http_methods(["GET", "HEAD", "POST"])
def new_password(request: HttpRequest) -> HttpResponse:
    """Set a new password. The user then signs in as usual, with their second factor."""
    token = request.GET.get("token", "")
    user = user_for_token(token)
    if user is None:
        return _invalid_link(request)
    form = password_form(request, user, label="New password")
    if not form.is_valid():
        context = {"form": form, "account": user}
        return token_page(
            request, "new_password.html", context, status=422 if form.is_bound else 200
        )
    try:
        reset_password(form.save(commit=False), token=token, now=timezone.now())
    except InvalidResetLink:
        return _invalid_link(request)
    logout(request)
    messages.success(request, "Your password has been reset. Sign in with your new password.")
    return redirect("admin:login" if user.is_staff else "pages:sign-in")


def _invalid_link(request: HttpRequest) -> HttpResponse:
    context = {
        "heading": "This reset link is no longer valid",
        "advice": "A link works once and expires after one hour. If you have just set a new"
        " password, sign in with it.",
        "offers_reset": True,
    }
    return token_page(request, "link_problem.html", context, status=410)
