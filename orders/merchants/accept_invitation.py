"""Turn an invitation into a member's account."""

from __future__ import annotations

from datetime import datetime
from itertools import count

from django.contrib.auth.models import User
from django.db import IntegrityError, transaction
from django.utils.text import slugify

from orders.merchants.accounts import accounts_using, actor_for
from orders.merchants.invitations import audit, revoke_pending
from orders.merchants.lookup import find_merchant
from orders.merchants.team_lock import active_managers
from orders.merchants.users import is_valid_username
from orders.models import Invitation, Member


class CannotAccept(Exception):
    """The invitation is no longer usable, or its address has an account."""


def has_account(invitation: Invitation) -> bool:
    """Whether the address already signs in to a merchant. A staff account is separate."""
    return accounts_using(invitation.email).filter(is_staff=False).exists()


def is_superseded(invitation: Invitation) -> bool:
    """Whether staff sent it and the merchant has got a manager since, perhaps from a command."""
    is_from_staff = invitation.invited_by.startswith("staff:")
    return is_from_staff and active_managers(invitation.merchant_id).exists()


def new_account(invitation: Invitation) -> User:
    """Return the unsaved account for an invitation, named by its address if possible.

    Usernames are never reused, so a removed user returns as, say, `ann-2`.
    """
    username = User.normalize_username(invitation.email.lower())
    stem = slugify(username.rpartition("@")[0])[:64] or "user"
    numbers = count(2)
    while not is_valid_username(username) or User.objects.filter(username=username).exists():
        username = f"{stem}-{next(numbers)}"
    return User(username=username, email=invitation.email)


@transaction.atomic(durable=True)
def accept_invitation(invitation: Invitation, user: User, *, now: datetime) -> None:
    """Save `user`, whose password is already hashed, as a member. Raises `CannotAccept`."""
    find_merchant(invitation.merchant_id, lock=True)
    invitation.refresh_from_db(from_queryset=Invitation.objects.select_for_update())
    if not invitation.is_usable(now) or has_account(invitation) or is_superseded(invitation):
        raise CannotAccept
    try:
        user.save(force_insert=True)
    except IntegrityError as error:  # another merchant's invitation was accepted meanwhile
        raise CannotAccept from error
    Member.objects.create(user=user, merchant_id=invitation.merchant_id, role=invitation.role)
    invitation.status = Invitation.Status.ACCEPTED
    invitation.save(update_fields=["status"])
    audit(invitation, "accept_invitation", actor=actor_for(user), now=now)
    if invitation.role == Member.Role.MANAGER:
        # From now on only managers add users, so staff's other links must stop working.
        staff_invitations = invitation.merchant.invitations.filter(invited_by__startswith="staff:")
        revoke_pending(staff_invitations, actor=actor_for(user), now=now)
