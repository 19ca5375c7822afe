"""The invitation page. Accepting requires POST, so that mail scanners cannot consume the link."""

from __future__ import annotations

from django.contrib import messages
from django.contrib.auth import logout
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils import timezone
from django.views.decorators.http import require_http_methods

from orders.merchants.accept_invitation import (
    CannotAccept,
    accept_invitation,
    has_account,
    is_superseded,
    new_account,
)
from orders.merchants.invitations import find_invitation
from orders.models import Invitation
from orders.pages.token_pages import password_form, token_page
from orders.ui.sign_in.second_factor import sign_in

NEW_INVITATION_HINT = "Ask the person who invited you to send a new one."
# The status code, heading and advice for each reason that a link cannot be used.
PROBLEMS: dict[str, tuple[int, str, str]] = {
    "unknown": (
        404,
        "This invitation link is not valid",
        f"Check that you copied the whole link. {NEW_INVITATION_HINT}",
    ),
    "expired": (410, "This invitation has expired", NEW_INVITATION_HINT),
    Invitation.Status.REVOKED: (410, "This invitation was revoked", NEW_INVITATION_HINT),
    Invitation.Status.REPLACED: (
        410,
        "This invitation was replaced",
        "A newer invitation was issued for your email address. Use the most recent link.",
    ),
    Invitation.Status.ACCEPTED: (
        410,
        "This invitation has already been accepted",
        "Sign in with your email and the password that you chose.",
    ),
    "has_account": (
        409,
        "This email already has an account",
        (
            "An account belongs to one merchant. To join this team as well, ask the person who"
            " invited you to use a different email address."
        ),
    ),
}


@require_http_methods(["GET", "HEAD", "POST"])
def invitation_page(request: HttpRequest) -> HttpResponse:
    """Ask for a password, create the account and sign it in."""
    invitation = find_invitation(request.GET.get("token", ""))
    if invitation is None:
        return _problem_page(request, "unknown")
    if problem := _problem_with(invitation):
        return _problem_page(request, problem)
    if "sign_out" in request.POST:
        logout(request)
        return redirect(request.get_full_path())
    if request.user.is_authenticated:
        status = 409 if request.method == "POST" else 200
        return token_page(request, "invitation.html", {"invitation": invitation}, status=status)
    form = password_form(request, new_account(invitation), label="Password")
    if not form.is_valid():
        context = {"invitation": invitation, "form": form}
        return token_page(request, "invitation.html", context, status=422 if form.is_bound else 200)
    user = form.save(commit=False)  # hashes the password before any lock is taken
    try:
        accept_invitation(invitation, user, now=timezone.now())
    except CannotAccept:
        return _problem_page(request, _problem_with(invitation) or "has_account")
    sign_in(request, user)
    messages.success(request, f"Welcome to {invitation.merchant.name}.")
    is_first_manager = invitation.invited_by.startswith("staff:")
    return redirect("pages:setup" if is_first_manager else "pages:purchases")


def _problem_with(invitation: Invitation) -> str:
    if invitation.status != Invitation.Status.PENDING:
        return invitation.status
    if not invitation.is_usable(timezone.now()):
        return "expired"
    if is_superseded(invitation):
        return Invitation.Status.REVOKED
    return "has_account" if has_account(invitation) else ""


def _problem_page(request: HttpRequest, problem: str) -> HttpResponse:
    status, heading, advice = PROBLEMS[problem]
    context = {"heading": heading, "advice": advice}
    return token_page(request, "link_problem.html", context, status=status)
