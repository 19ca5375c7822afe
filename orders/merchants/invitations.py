"""Send and revoke invitations to a merchant's team."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta
from hashlib import sha256

from django.db import transaction
from django.db.models import QuerySet
from django.urls import reverse
from django.utils.crypto import salted_hmac

from audit.record import record
from orders.core.audit_entries import change_entry
from orders.core.revocation_log import Kind, log_revocation, serial_key
from orders.errors import Invalid
from orders.mails.account_mails import can_mail_links, queue_invitation
from orders.mails.security_notices import notify_managers
from orders.mails.write import link
from orders.merchants.accounts import accounts_using, matches_email, username_of
from orders.merchants.team_lock import active_managers, lock_team
from orders.models import Invitation, Merchant

VALID_FOR = timedelta(days=7)
# Limits how much mail one merchant can send to addresses of its choosing.
MAX_PER_DAY = 100

Status = Invitation.Status


@dataclass(frozen=True, slots=True, kw_only=True)
class Invitee:
    """A submitted invitation form. `form_token` is random, and the same on a resubmission."""

    email: str
    role: str
    form_token: str

    def token(self, merchant_id: str, actor: str) -> str:
        """Derive the token, so that a resubmission can show the link without it being stored."""
        seed = "\n".join([merchant_id, actor, self.email, self.role, self.form_token])
        return salted_hmac("sarvex.invitation", seed, algorithm="sha256").hexdigest()


@dataclass(frozen=True, slots=True)
class IssuedInvitation:
    """An invitation with its link, which is only a path if `SARVEX_URL` is not set."""

    invitation: Invitation
    url: str


def find_invitation(token: str) -> Invitation | None:
    """Return the invitation that has the token, in any status."""
    return Invitation.objects.select_related("merchant").filter(token_hash=_hash(token)).first()


def issued_before(merchant_id: str, invitee: Invitee, *, actor: str) -> IssuedInvitation | None:
    """Return the result of an earlier submission of the same form."""
    token = invitee.token(merchant_id, actor)
    invitation = find_invitation(token)
    return IssuedInvitation(invitation, _url(token)) if invitation else None


@transaction.atomic(durable=True)
def invite(*, merchant_id: str, invitee: Invitee, actor: str, now: datetime) -> IssuedInvitation:
    """Invite a user, replacing any pending invitation to their address.

    The link is emailed if mail is configured. Submitting the same form again changes nothing.

    Raises:
        Invalid: the user is already a member, or the actor cannot invite now.
    """
    merchant = lock_team(merchant_id, actor=actor)
    if issued := issued_before(merchant_id, invitee, actor=actor):
        return issued
    return issue(merchant, invitee, actor=actor, now=now)


@transaction.atomic(durable=True)
def resend_invitation(
    invitation: Invitation, *, form_token: str, actor: str, now: datetime
) -> IssuedInvitation:
    """Replace a pending or expired invitation with a new link. Raises `Invalid`."""
    merchant = lock_team(invitation.merchant_id, actor=actor)
    invitee = Invitee(email=invitation.email, role=invitation.role, form_token=form_token)
    if issued := issued_before(merchant.id, invitee, actor=actor):
        return issued
    invitation.refresh_from_db()
    if invitation.status != Status.PENDING:
        raise Invalid(f"The invitation to {invitation.email} was already {invitation.status}.")
    return issue(merchant, invitee, actor=actor, now=now)


def issue(merchant: Merchant, invitee: Invitee, *, actor: str, now: datetime) -> IssuedInvitation:
    """Create an invitation in the caller's transaction, which has locked the merchant."""
    is_staff = actor.startswith("staff:")
    # Otherwise staff could make themselves a manager of any merchant.
    if is_staff and active_managers(merchant.id).exists():
        raise Invalid(f"{merchant.name} has a manager, who can invite others from the Team page.")
    if accounts_using(invitee.email).filter(membership__merchant=merchant).exists():
        raise Invalid(f"{invitee.email} is already a member of this team.")
    if merchant.invitations.filter(created_at__gt=now - timedelta(days=1)).count() >= MAX_PER_DAY:
        raise Invalid(f"You can send up to {MAX_PER_DAY} invitations a day. Try again tomorrow.")
    pending = merchant.invitations.filter(status=Status.PENDING)
    replaced = pending.filter(matches_email("email", invitee.email)).update(status=Status.REPLACED)
    token = invitee.token(merchant.id, actor)
    invitation = Invitation(
        merchant=merchant,
        email=invitee.email,
        role=invitee.role,
        token_hash=_hash(token),
        invited_by=actor,
        created_at=now,
        expires_at=now + VALID_FOR,
    )
    if can_mail_links():
        inviter = "A Sarvex administrator" if is_staff else username_of(actor)
        invitation.mail_id = queue_invitation(invitation, url=_url(token), inviter=inviter)
    invitation.save()
    audit(invitation, "resend_invitation" if replaced else "invite_member", actor=actor, now=now)
    change = f"invited {invitee.email} to join as a {invitee.role}"
    notify_managers(merchant.id, change, actor=actor, now=now)
    return IssuedInvitation(invitation, _url(token))


@transaction.atomic(durable=True)
def revoke_invitation(invitation: Invitation, *, actor: str, now: datetime) -> None:
    """Stop an invitation's link from working. Revoking it again changes nothing.

    Raises:
        Invalid: it was accepted, or replaced by one that still needs revoking.
    """
    lock_team(invitation.merchant_id, actor=actor)
    invitation.refresh_from_db()
    if invitation.status in {Status.ACCEPTED, Status.REPLACED}:
        raise Invalid(f"The invitation to {invitation.email} was already {invitation.status}.")
    revoke_pending(Invitation.objects.filter(id=invitation.id), actor=actor, now=now)


def revoke_pending(invitations: QuerySet[Invitation], *, actor: str, now: datetime) -> None:
    """Revoke the pending invitations, in the caller's transaction."""
    for invitation in invitations.select_for_update().filter(status=Status.PENDING).order_by("id"):
        invitation.status = Status.REVOKED
        invitation.save(update_fields=["status"])
        audit(invitation, "revoke_invitation", actor=actor, now=now)


def audit(invitation: Invitation, action: str, *, actor: str, now: datetime) -> None:
    facts = {"invitation": invitation.id, "email": invitation.email, "role": invitation.role}
    record(
        [
            change_entry(
                action, actor=actor, now=now, facts=facts, merchant_id=invitation.merchant_id
            )
        ]
    )
    if invitation.status != Status.PENDING:
        key = serial_key(invitation)
        log_revocation(Kind.END_INVITATION, invitation.merchant_id, invitation=key)


def _hash(token: str) -> str:
    return sha256(token.encode()).hexdigest()


def _url(token: str) -> str:
    # The log filter masks a parameter of this name, should a mail server quote the link.
    path = f"{reverse('pages:invitation')}?token={token}"
    return link(path) or path
