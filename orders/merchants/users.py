"""User accounts of merchants' members and back-office staff."""

from __future__ import annotations

import secrets
from datetime import datetime

from django.contrib.auth.models import Group, Permission, User
from django.contrib.auth.password_validation import validate_password
from django.core.exceptions import ValidationError
from django.db import transaction
from django.utils import timezone

from audit.record import record
from orders.base.actor_names import has_invisible_chars
from orders.base.emails import validate_email
from orders.core.audit_entries import change_entry
from orders.core.revocation_log import Kind, log_for_user
from orders.mails.security_notices import notify_managers
from orders.merchants.accounts import username_of
from orders.merchants.lookup import NoSuchMerchant
from orders.models import Member, Merchant

USERNAME_RULES = "a username must be 1 to 150 characters: letters, digits and any of @ . + - _"
COMMAND = "system:command"
STAFF_GROUPS = ["support", "finance", "auditor"]


class UsernameTaken(Exception):
    """Another user has this username."""


class UsernameUnusable(Exception):
    """The username is invalid."""


def create_member(
    *, merchant_id: str, username: str, password: str, role: str, email: str = ""
) -> str:
    """Create a user with access to one merchant's order pages, and return the password.

    Raises:
        NoSuchMerchant, UsernameTaken, UsernameUnusable
        ValidationError: the password is too weak, or `email` is invalid.
    """
    merchant = Merchant.objects.filter(id=merchant_id).first()
    if merchant is None:
        raise NoSuchMerchant(f"merchant {merchant_id} does not exist")
    user, password = _new_user(username, password, email, is_staff=False)
    with transaction.atomic(durable=True):
        user.save()
        change = f"added {user.username} to the team as a {role}"
        notify_managers(merchant_id, change, actor=COMMAND, now=timezone.now())
        Member.objects.create(user=user, merchant=merchant, role=role)
        _audit_creation(
            "create_member", {"username": user.username, "role": role}, merchant_id=merchant_id
        )
    return password


def create_staff(
    *, username: str, password: str, group: str, email: str = "", may_set_provider: bool = False
) -> str:
    """Create a back-office user in a staff group, and return the password.

    Raises:
        UsernameTaken, UsernameUnusable
        ValidationError: the password is too weak, or `email` is invalid.
    """
    user, password = _new_user(username, password, email, is_staff=True)
    with transaction.atomic(durable=True):
        user.save()
        user.groups.add(Group.objects.get_or_create(name=group)[0])
        facts = {"username": user.username, "group": group}
        if may_set_provider:
            user.user_permissions.add(Permission.objects.get(codename="set_provider"))
            facts["permission"] = "set_provider"
        _audit_creation("create_staff", facts)
    return password


def is_valid_username(username: str) -> bool:
    try:
        User._meta.get_field("username").clean(username, None)
    except ValidationError:
        return False
    return not has_invisible_chars(username)


def lock_account(user: User) -> None:
    """Lock an account and refresh `is_active` before saving its password.

    Saving writes the whole row, so a stale value could reopen an account that was just closed.
    """
    user.refresh_from_db(fields=["is_active"], from_queryset=User.objects.select_for_update())


def password_changed(actor: str, *, now: datetime, merchant_id: str = "") -> None:
    """Audit a user's change of their own password, and send the security notice."""
    record(
        [change_entry("change_password", actor=actor, now=now, facts={}, merchant_id=merchant_id)]
    )
    _notify_account(username_of(actor), "changed their password", actor=actor, now=now)


def set_email(user: User, email: str, *, actor: str, now: datetime, merchant_id: str = "") -> None:
    """Set a user's email address, or remove it with "". Raises `ValidationError` if invalid."""
    if email == user.email:
        return
    if email:
        validate_email(email)
    with transaction.atomic(durable=True):
        address = f"the email address of {user.username}"
        change = f"changed {address} to {email}" if email else f"removed {address}"
        _notify_account(user.username, change, actor=actor, now=now)  # at the old address
        User.objects.filter(pk=user.pk).update(email=email)
        log_for_user(Kind.END_EMAIL, user)
        facts = {"email": "set" if email else "removed"}
        record(
            [change_entry("set_email", actor=actor, now=now, facts=facts, merchant_id=merchant_id)]
        )


def second_factor_changed(actor: str, *, now: datetime, to: str) -> None:
    """Audit a user's change of their second factor. `to` is `set up` or `given up`."""
    record(
        [change_entry("change_second_factor", actor=actor, now=now, facts={"second_factor": to})]
    )
    log_for_user(Kind.END_SECOND_FACTOR, User.objects.get(username=username_of(actor)))
    change = f"turned {'on' if to == 'set up' else 'off'} their two-factor authentication"
    _notify_account(username_of(actor), change, actor=actor, now=now)


def recovery_codes_replaced(actor: str, *, now: datetime) -> None:
    log_for_user(Kind.END_RECOVERY_CODES, User.objects.get(username=username_of(actor)))
    _notify_account(username_of(actor), "generated new recovery codes", actor=actor, now=now)


def _notify_account(username: str, change: str, *, actor: str, now: datetime) -> None:
    """Email the account's owner and, for a member, the merchant's managers."""
    accounts = User.objects.filter(username=username)
    for email, merchant_id in accounts.values_list("email", "membership__merchant"):
        notify_managers(merchant_id or "", change, actor=actor, now=now, copy_to=email)


def _audit_creation(mutation_type: str, facts: dict[str, str], *, merchant_id: str = "") -> None:
    """Attribute the entry to the management command, whose operator is unknown."""
    entry = change_entry(
        mutation_type,
        actor=COMMAND,
        now=timezone.now(),
        facts=facts,
        merchant_id=merchant_id,
    )
    record([entry])


def _new_user(username: str, password: str, email: str, *, is_staff: bool) -> tuple[User, str]:
    """Return an unsaved user and the password.

    Password hashing is deliberately slow, so call this outside a transaction.
    """
    # Normalise as the sign-in form does, or a full-width username could never sign in.
    username = User.normalize_username(username)
    user = User(username=username, email=email, is_staff=is_staff)
    if not is_valid_username(username):
        raise UsernameUnusable(USERNAME_RULES)
    if User.objects.filter(username=username).exists():
        raise UsernameTaken(f"user {username} already exists")
    if email:
        validate_email(email)
    new_password = password or secrets.token_urlsafe(16)
    validate_password(new_password, user)
    user.set_password(new_password)
    return user, new_password
