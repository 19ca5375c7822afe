"""Change the user's email address. It controls password resets, so it needs the password."""

from __future__ import annotations

from typing import Any, cast

from django.contrib import messages
from django.contrib.auth.models import User
from django.core.exceptions import ValidationError
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils import timezone
from django.views.decorators.http import require_http_methods

from orders.merchants.accounts import accounts_using
from orders.merchants.users import set_email
from orders.ui.forms.email_field import EmailField
from orders.ui.sign_in.enrolment import PasswordForm
from orders.ui.viewer import Viewer


class EmailForm(PasswordForm):
    email = EmailField(
        label="Email",
        required=False,
        help_text="Without one, you get no notifications and cannot reset your password.",
    )
    field_order = ["email", "password"]

    def clean(self) -> None:
        """Reject an address that another account signs in with, once the password is right."""
        user, email = cast("User", self.request.user), self.cleaned_data.get("email")
        if self.errors or not email or email == user.email:
            return
        if accounts_using(email).filter(is_staff=user.is_staff).exclude(pk=user.pk).exists():
            raise ValidationError({"email": "Another account already uses this email."})


@require_http_methods(["GET", "HEAD", "POST"])
def own_email(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    """Show the address; POST changes it."""
    user = cast("User", request.user)
    submitted: Any = request.POST if request.method == "POST" else None
    form = EmailForm(submitted, request=request, initial={"email": user.email})
    if form.is_valid():
        email = form.cleaned_data["email"]
        merchant_id = viewer.merchant.id if viewer.merchant else ""
        set_email(user, email, actor=viewer.actor, now=timezone.now(), merchant_id=merchant_id)
        message = f"Your email is now {email}." if email else "Your email was removed."
        messages.success(request, message)
        return redirect(viewer.url("email"))
    status = 422 if form.is_bound else 200
    return viewer.page(
        request, "people/email.html", {"form": form}, section="settings", status=status
    )
