"""Where somebody gets mails: their own address, which they set themselves."""

from __future__ import annotations

from typing import Any, cast

from django import forms
from django.contrib import messages
from django.contrib.auth.models import User
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils import timezone
from django.views.decorators.http import require_http_methods

from orders.merchants.users import set_email
from orders.people.forms.email_field import EmailField
from orders.people.viewer import Viewer


class EmailForm(forms.Form):
    email = EmailField(
        label="E-mail address",
        required=False,
        help_text="Leave it empty to get no mail.",
    )


@require_http_methods(["GET", "HEAD", "POST"])
def own_email(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    """Show the address; POST changes it."""
    user = cast("User", request.user)
    given: Any = request.POST if request.method == "POST" else None
    form = EmailForm(given, initial={"email": user.email})
    if form.is_valid():
        email = form.cleaned_data["email"]
        merchant_id = viewer.merchant.id if viewer.merchant else ""
        set_email(user, email, actor=viewer.actor, now=timezone.now(), merchant_id=merchant_id)
        done = f"Mails go to {email} from now on." if email else "You get no mail any more."
        messages.success(request, done)
        return redirect(viewer.address("email"))
    status = 422 if form.is_bound else 200
    return viewer.page(
        request, "people/email.html", {"form": form}, section="settings", status=status
    )
