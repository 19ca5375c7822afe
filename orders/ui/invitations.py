"""Invitation forms and lists, shared by the Team page and the back office."""

from __future__ import annotations

from typing import Any

from django import forms
from django.contrib import messages
from django.core.exceptions import BadRequest
from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils import timezone

from orders.errors import Invalid
from orders.merchants.accounts import username_of
from orders.merchants.invitations import (
    Invitee,
    IssuedInvitation,
    resend_invitation,
    revoke_invitation,
)
from orders.models import Invitation, Mail, Member, Merchant
from orders.ui.forms.claims import is_form_token, new_form_token, validate_form_token
from orders.ui.forms.email_field import EmailField
from orders.ui.sign_in.confirm_password import password_prompt
from orders.ui.times import Clock
from orders.ui.viewer import Viewer

# Long enough for a double click, as with a new API key.
REPLAY_SECONDS = 60
DELIVERY_PROBLEMS: dict[str, str] = {
    Mail.Status.REFUSED: "Email failed",
    Mail.Status.UNKNOWN: "Email may not have been sent",
}


class InviteForm(forms.Form):
    """Invite a manager, unless a subclass asks for the role."""

    email = EmailField(label="Email")
    intent = forms.CharField(
        widget=forms.HiddenInput, validators=[validate_form_token], initial=new_form_token
    )

    def invitee(self) -> Invitee:
        values = self.cleaned_data
        role = values.get("role", Member.Role.MANAGER)
        return Invitee(email=values["email"], role=role, form_token=values["intent"])


def pending_invitations(merchant: Merchant, clock: Clock) -> list[dict[str, Any]]:
    """Return the rows of `people/invitations.html`, newest first."""
    now = timezone.now()
    pending = list(merchant.invitations.filter(status=Invitation.Status.PENDING).order_by("-id"))
    mails = Mail.objects.filter(id__in=[invitation.mail_id for invitation in pending])
    delivery = dict(mails.values_list("id", "status"))
    return [
        {
            "id": invitation.id,
            "email": invitation.email,
            "role": invitation.get_role_display(),
            "invited_by": username_of(invitation.invited_by),
            "expires": clock.brief(invitation.expires_at),
            "problem": DELIVERY_PROBLEMS.get(delivery.get(invitation.mail_id, ""), "")
            if invitation.is_usable(now)
            else "Expired",
            "intent": new_form_token(),
        }
        for invitation in pending
    ]


def issued_response(
    request: HttpRequest, viewer: Viewer, issued: IssuedInvitation, *, back: str
) -> HttpResponse:
    """Confirm that the invitation was emailed, or show its link once."""
    invitation, now = issued.invitation, timezone.now()
    age = (now - invitation.created_at).total_seconds()
    if not invitation.is_usable(now) or age > REPLAY_SECONDS:
        messages.info(request, "This form was already submitted. No new invitation was created.")
    elif invitation.mail_id:
        messages.success(request, f"Invitation sent to {invitation.email}.")
    else:
        context = {
            "title": "Share this invitation link",
            "invitation": invitation,
            "url": issued.url,
            "is_path": issued.url.startswith("/"),
            "expires": viewer.clock.brief(invitation.expires_at),
            "back": back,
        }
        return viewer.page(request, "people/invitation_link.html", context, section="team")
    return redirect(back)


def update_invitation(
    request: HttpRequest, viewer: Viewer, merchant: Merchant, *, back: str
) -> HttpResponse:
    """Resend or revoke the invitation that the submitted row names."""
    action, form_token, pk = (
        request.POST.get(name, "") for name in ("action", "intent", "invitation")
    )
    if action not in {"resend", "revoke"} or not is_form_token(form_token):
        raise BadRequest("not an invitation form")
    try:
        invitation = merchant.invitations.get(pk=pk)
    except (Invitation.DoesNotExist, ValueError) as error:
        raise Http404 from error
    now = timezone.now()
    try:
        if action == "resend":
            effect = f"{invitation.email} gets a new link to join as a {invitation.role}."
            if prompt := password_prompt(
                request, viewer, title="Resend the invitation", effect=effect, back=back
            ):
                return prompt
            issued = resend_invitation(
                invitation, form_token=form_token, actor=viewer.actor, now=now
            )
            return issued_response(request, viewer, issued, back=back)
        revoke_invitation(invitation, actor=viewer.actor, now=now)
        messages.success(request, f"Invitation to {invitation.email} revoked.")
    except Invalid as error:
        messages.error(request, error.detail)
    return redirect(back)
