"""Find user accounts by email address, and name them in the audit log."""

from __future__ import annotations

from functools import reduce
from operator import or_

from django.contrib.auth.models import User
from django.db.models import Q, QuerySet

from orders.base.actor_names import USER_SUFFIX
from orders.base.emails import spellings


def matches_email(field: str, email: str) -> Q:
    """Match an address in any case, with its domain in Unicode or Punycode."""
    return reduce(or_, (Q(**{f"{field}__iexact": spelling}) for spelling in spellings(email)))


def accounts_using(email: str) -> QuerySet[User]:
    """Return the active accounts that have the address as their email or username."""
    matches = matches_email("email", email) | matches_email("username", email)
    return User.objects.filter(matches, is_active=True)


def username_for(identifier: str, *, is_staff: bool) -> str:
    """Resolve a username or an email address to a username.

    A person can have a staff account and a merchant account with one address; `is_staff` says
    which to prefer. An address that several accounts share identifies none of them.
    """
    if "@" not in identifier:
        return identifier
    accounts = list(accounts_using(identifier))
    accounts = [user for user in accounts if user.is_staff == is_staff] or accounts
    if any(user.username == identifier for user in accounts):
        return identifier
    named = [user for user in accounts if user.username.lower() == identifier.lower()] or accounts
    # Unknown addresses also share one lockout across spellings, so a lockout reveals nothing.
    return named[0].username if len(named) == 1 else spellings(identifier)[0].lower()


def actor_for(user: User) -> str:
    """Return the user's name in the audit log."""
    return f"staff:{user.username}" if user.is_staff else f"merchant:{user.username}{USER_SUFFIX}"


def username_of(actor: str) -> str:
    """Return the username in an actor's name."""
    return actor.partition(":")[2].removesuffix(USER_SUFFIX)
